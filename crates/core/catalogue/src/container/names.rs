//! How people name containers: as they do in `kubectl` and `docker`.

use serde::{Deserialize, Serialize};

/// The most containers that one host reports.
pub const REPORTED_MAX: usize = 500;
/// The longest name: a namespace, a pod and a container, each as long as Kubernetes allows.
pub const NAME_CHARS_MAX: usize = 381;
/// The folder beneath which actions reach the files of containers.
pub const FOLDER: &str = "/proc/containers";

/// The names that `kubectl` takes for each kind of owner. The first is the one that Cordon prints.
const OWNER_KINDS: [&[&str]; 4] = [
    &["deployment", "deployments", "deployment.apps", "deploy"],
    &["statefulset", "statefulsets", "statefulset.apps", "sts"],
    &["daemonset", "daemonsets", "daemonset.apps", "ds"],
    &["job", "jobs", "job.batch"],
];
const POD_KIND: [&str; 3] = ["pod", "pods", "po"];
/// A shorter word, such as `db` or `cafe`, is more likely a name than the start of an id.
const ID_CHARS_MIN: usize = 6;

/// What the cluster knows about a running container. Its host reports it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Summary {
    /// The first 12 characters of its id.
    pub id: String,
    /// Its name, which in Kubernetes is unique only within its pod.
    pub name: String,
    /// `NAMESPACE/NAME`. Empty outside of Kubernetes.
    pub pod: String,
    /// The controller of its pod, such as `deployment/web`.
    pub owner: String,
    /// It or its pod has the label `criticality=critical`.
    pub is_critical: bool,
    /// It uses the network of its host.
    pub has_host_network: bool,
    /// Its rights or its mounts let it change its firewall, or reach its host.
    pub is_privileged: bool,
}

impl Summary {
    /// The name that means this container alone on its host: `NAMESPACE/POD/CONTAINER`, or its own name.
    pub fn full_name(&self) -> String {
        match (self.pod.as_str(), self.name.as_str()) {
            (_, "") => self.id.clone(),
            ("", name) => name.to_owned(),
            (pod, name) => format!("{pod}/{name}"),
        }
    }

    /// The name of what an isolation cuts off. The containers of a pod share one network.
    pub fn pod_or_name(&self) -> String {
        if self.pod.is_empty() {
            self.full_name()
        } else {
            self.pod.clone()
        }
    }

    /// The namespace of its pod. Empty outside of Kubernetes.
    pub fn namespace(&self) -> &str {
        self.pod.split('/').next().unwrap_or_default()
    }

    /// Whether a name means this container, its pod or its workload. docs/guides/containers.md lists the forms.
    pub fn is_called(&self, name: &str) -> bool {
        let is_own = |word: &str| word == self.name || self.has_id(word);
        let parts = Vec::from_iter(name.split('/'));
        let Some((namespace, pod)) = self.pod.split_once('/') else {
            return matches!(parts[..], [word] | ["container", word] if !word.is_empty() && is_own(word));
        };
        let is_of = |kind: &str, word: &str| {
            (POD_KIND.contains(&kind) && word == pod) || self.is_owned_by(kind, word)
        };
        match parts[..] {
            [word] => word == pod || self.has_id(word) || word == path_name(&self.full_name()),
            ["container", word] if is_own(word) => true,
            [first, word] => name == self.pod || is_of(first, word),
            [first, kind, word] => {
                first == namespace && ((kind == pod && word == self.name) || is_of(kind, word))
            }
            _ => false,
        }
    }

    /// Whether a name means its whole workload, and so may mean several pods on purpose.
    pub fn is_of_workload(&self, name: &str) -> bool {
        let mut parts = name.rsplit('/');
        parts
            .next()
            .zip(parts.next())
            .is_some_and(|(word, kind)| self.is_owned_by(kind, word))
    }

    fn is_owned_by(&self, kind: &str, name: &str) -> bool {
        let names = OWNER_KINDS.iter().find(|names| names.contains(&kind));
        names.is_some_and(|names| self.owner.split_once('/') == Some((names[0], name)))
    }

    fn has_id(&self, word: &str) -> bool {
        let is_id = word.len() >= ID_CHARS_MIN && word.bytes().all(|byte| byte.is_ascii_hexdigit());
        word == self.id || (is_id && self.id.starts_with(values::first_chars(word, 12)))
    }
}

/// The path under which actions reach the files of the container with this [full name](Summary::full_name).
pub fn root_of(full_name: &str) -> String {
    format!("{FOLDER}/{}", path_name(full_name))
}

/// No name in Kubernetes has an underscore.
fn path_name(full_name: &str) -> String {
    full_name.replace('/', "_")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn containers_have_the_names_of_kubectl_and_docker() {
        let of_docker = Summary {
            id: "db12ab34cd56".into(),
            name: "app".into(),
            ..Summary::default()
        };
        let of_pod = Summary {
            pod: "shop/web-1".into(),
            owner: "deployment/web".into(),
            ..of_docker.clone()
        };
        for (names, expected) in [
            (
                "db12ab db12ab34cd56ef78 container/app container/db12ab",
                [true, true],
            ),
            ("app", [true, false]),
            (
                "web-1 pod/web-1 shop/web-1 shop/po/web-1 shop/web-1/app shop_web-1_app",
                [false, true],
            ),
            (
                "deploy/web deployment.apps/web shop/deployment/web",
                [false, true],
            ),
            (
                "db web shop/web bank/web-1 bank/deploy/web sts/web shop/web-1/proxy pod/app /",
                [false, false],
            ),
        ] {
            for name in names.split(' ') {
                assert_eq!(
                    [of_docker.is_called(name), of_pod.is_called(name)],
                    expected,
                    "{name}"
                );
            }
        }
    }
}
