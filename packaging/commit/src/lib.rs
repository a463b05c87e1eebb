//! The commit that a program is built from.
//!
//! This is a macro, so that a new commit rebuilds only the `main.rs` that calls it. A build script would rebuild the
//! library of its package too, and all that depends on it.

use std::path::Path;
use std::process::Command;

use proc_macro::TokenStream;

/// The short hash of the commit, as an `Option<&str>`. A source archive has none: set `CORDON_COMMIT` there.
#[proc_macro]
pub fn current(_: TokenStream) -> TokenStream {
    let given = r#"option_env!("CORDON_COMMIT")"#;
    let code = match from_git() {
        Some(found) => format!("{given}.or(Some({found}))"),
        None => given.to_owned(),
    };
    code.parse().expect("the code is a valid expression")
}

/// An expression for the commit of the checkout.
fn from_git() -> Option<String> {
    // This is the calling program's folder. Checkouts that share a target folder also share the built macro.
    let root = Path::new(&std::env::var_os("CARGO_MANIFEST_DIR")?).join("..");
    // An archive may be unpacked inside another repository, whose commit says nothing about Cordon.
    if std::env::var_os("CORDON_COMMIT").is_some() || !root.join(".git").exists() {
        return None;
    }
    let commit = rev_parse(&root, &["--short=8", "HEAD"])?;
    // The log of HEAD grows with every commit and checkout, and Cargo watches included files. No byte of it is linked.
    let log = root.join(rev_parse(&root, &["--git-path", "logs/HEAD"])?);
    Some(match log.to_str().filter(|_| log.exists()) {
        Some(log) => format!("{{ const _: &[u8] = include_bytes!({log:?}); {commit:?} }}"),
        None => format!("{commit:?}"),
    })
}

fn rev_parse(root: &Path, arguments: &[&str]) -> Option<String> {
    let mut git = Command::new("git");
    let output = git
        .current_dir(root)
        .arg("rev-parse")
        .args(arguments)
        .output()
        .ok()?;
    let text = String::from_utf8(output.stdout).ok()?;
    output.status.success().then(|| text.trim().to_owned())
}
