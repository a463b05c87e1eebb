//! The matches of a container join those of its host.
//!
//! Checks see a container as a system of its own. [`adopt`] then words each match as the host must see it.

use catalogue::container::{Described, root_of};
use catalogue::findings::{Match, Removal, Severity};

use crate::applications::file_of;
use crate::{digest, short};

/// After a match of this check, cutting the container off is not enough.
const ESCAPE_CHECK: &str = "container-escape";

/// Whether a match says something in a container. `is_of_image`: a file is as the image has it.
///
/// Images have accounts with shells, files that belong to their application, and settings that are mounted over `/etc`.
pub fn counts(found: &Match, is_of_image: impl Fn(&str) -> bool) -> bool {
    let is_sign = found.only_if.is_none();
    match found.table.as_str() {
        _ if is_sign && found.severity == Severity::High => true,
        "mounts" => false,
        // Each replica has its own address in `/etc/hosts`.
        "network" => is_sign,
        "ssh_keys" | "package_changes" => true,
        _ => !file_of(found).is_some_and(is_of_image),
    }
}

/// Gives a match its container. Its paths then lead into that container, and no remedy can hit the host instead.
pub fn adopt(mut found: Match, container: &Described) -> Match {
    let (name, root) = (&container.name, root_of(&container.name));
    found.place = short(&match found.table.as_str() {
        "containers" => format!("container {name}"),
        "processes" | "sockets" => found.place,
        _ if found.place.starts_with('/') => format!("{root}{}", found.place),
        _ => format!("{} in {name}", found.place),
    });
    for link in &mut found.links {
        *link = short(&match link.split_once(':') {
            Some(("file", path)) => format!("file:{root}{path}"),
            Some(("pid", _)) => continue,
            _ => format!("container:{name}:{link}"),
        });
    }
    // The application needs a file of its image, also if that was changed.
    let is_added = found.provenance.as_deref() == Some("unowned");
    found.remedies.retain(|remedy| {
        remedy.action == Removal::Kill
            || (remedy.action == Removal::Quarantine && is_added && remedy.path_base64.is_none())
    });
    for path in found
        .remedies
        .iter_mut()
        .filter_map(|remedy| remedy.path.as_mut())
    {
        path.insert_str(0, &root);
    }
    (found.on_host, found.reinstall, found.package) = (None, None, None);
    if found.table != "containers" && found.check != ESCAPE_CHECK {
        found.advice = None;
    }
    found.digest = digest(&format!("{} {}", container.workload(), found.digest));
    found.container = Some(container.clone());
    found
}

/// The command that cuts a container off, quoted for a shell.
pub fn isolate_command(host: &str, found: &Match) -> Option<String> {
    let container = found.container.as_ref()?;
    Some(match container.pod() {
        _ if found.check == ESCAPE_CHECK => values::escape::shell(["cordon", "isolate", host]),
        Some((namespace, pod)) => values::escape::shell(["cordon", "isolate", &format!("{namespace}/{pod}")]),
        None => values::escape::shell(["cordon", "isolate", host, "--container", &container.name]),
    })
}

/// The replicas that run one image are compared with each other, as hosts of one kind are.
pub(crate) fn kind_of(container: &Described) -> String {
    digest(&format!(
        "container {} {} {}",
        container.workload(),
        container.image,
        container.image_id
    ))
}

/// The place of a match, the same in all replicas.
pub(crate) fn place_within(found: &Match) -> &str {
    let root = found.container.as_ref().map(|container| root_of(&container.name));
    root.and_then(|root| found.place.strip_prefix(&root))
        .unwrap_or(&found.place)
}
