//! The version that tells builds apart: `0.3.0+1a2b3c4d`, or `0.3.0+1a2b3c4d.unoptimised`.

use std::sync::OnceLock;

const UNOPTIMISED: &str = "unoptimised";

static VERSION: OnceLock<String> = OnceLock::new();

/// Names the commit of this program. Only `main` knows it, so that a new commit rebuilds no library.
///
/// # Panics
/// If the version was already set or read.
pub fn set_commit(commit: Option<&str>) {
    VERSION
        .set(describe(commit))
        .expect("`main` sets the commit before all else");
}

/// The version of this program.
pub fn version() -> &'static str {
    VERSION.get_or_init(|| describe(None))
}

/// Whether a program of this version was built without optimisation.
pub fn is_unoptimised(version: &str) -> bool {
    version.ends_with(UNOPTIMISED)
}

fn describe(commit: Option<&str>) -> String {
    let release = env!("CARGO_PKG_VERSION");
    let build = Vec::from_iter(
        commit
            .into_iter()
            .chain(cfg!(debug_assertions).then_some(UNOPTIMISED)),
    );
    match build.is_empty() {
        true => release.to_owned(),
        false => format!("{release}+{}", build.join(".")),
    }
}
