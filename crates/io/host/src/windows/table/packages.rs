//! The table `packages`: the programs that Windows lists as installed.

use catalogue::table::packages::Package;

use super::{Query, Rows, Stop};
use crate::owners::profiles;
use crate::windows::registry::Key;

pub(super) fn read(query: &Query<'_>, rows: &mut Rows<'_, Package>) -> Result<(), Stop> {
    // Packages of npm and Python are not looked for.
    query
        .paths
        .iter()
        .for_each(|path| rows.missing(path, "unsupported"));
    for kind in ["npm", "python"]
        .into_iter()
        .filter(|kind| query.equals.contains_key("kind") && query.wants("kind", *kind))
    {
        rows.gap(format!("kind {kind}"), "unsupported");
    }
    let mut hives = vec!["HKLM".to_owned()];
    hives.extend(
        profiles(rows.gaps())
            .iter()
            .filter_map(|profile| profile.hive(rows.gaps())),
    );
    for hive in hives {
        for software in ["Software", r"Software\WOW6432Node"] {
            for key in Key::children(
                &format!(r"{hive}\{software}\Microsoft\Windows\CurrentVersion\Uninstall"),
                rows.gaps(),
            ) {
                let Some(name) = key.text("DisplayName") else {
                    continue;
                };
                rows.push(Package {
                    kind: "program",
                    name,
                    version: key.text("DisplayVersion").unwrap_or_default(),
                    vendor: key.text("Publisher"),
                    installed_ms: Some(key.changed_ms),
                    path: key.path,
                    ..Package::default()
                })?;
            }
        }
    }
    Ok(())
}
