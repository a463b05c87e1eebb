//! The pod or the container that an alert is about.
//!
//! Pods come and go, and share their node with strangers. So the subject of such an alert is the pod's workload.

use serde_json::Value;

use crate::Entity;
use crate::alert::{first_text, items};

/// The letters of the suffixes that Kubernetes generates. They lack vowels, so that they spell no words.
const GENERATED: &str = "bcdfghjklmnpqrstvwxz2456789";
/// Three such names of each row must fit into an entry of the log.
const NAME_BYTES_MAX: usize = 100;

/// Where in a cluster of Kubernetes an alert was raised.
pub(crate) struct Pod {
    pub namespace: String,
    name: String,
}

impl Pod {
    pub fn of(event: &Value) -> Option<Pod> {
        let is_pod = |resource: &&Value| {
            resource["type"]
                .as_str()
                .is_some_and(|kind| kind.eq_ignore_ascii_case("pod"))
        };
        let pod = items(&event["resources"]).find(is_pod)?;
        Some(Pod {
            namespace: text(&pod["namespace"])?,
            name: text(&pod["name"])?,
        })
    }

    /// Alerts seldom name the owner of a pod, so it is read from the pod's name.
    pub fn workload(&self) -> Entity {
        let is_generated = |part: &str| part.chars().all(|letter| GENERATED.contains(letter));
        let is_number = |part: &str| part.bytes().all(|byte| byte.is_ascii_digit());
        let name = match self.name.rsplit_once('-') {
            Some((owner, last)) if last.len() == 5 && is_generated(last) => match owner.rsplit_once('-') {
                // The hash of a Deployment's template, or the minute of a CronJob.
                Some((name, part))
                    if (7..=10).contains(&part.len()) && (is_generated(part) || is_number(part)) =>
                {
                    name
                }
                _ => owner,
            },
            Some((stateful_set, last)) if is_number(last) => stateful_set,
            _ => &self.name,
        };
        Entity::Workload(format!("{}/{name}", self.namespace))
    }
}

/// The pod or the container of an alert, and its image.
pub(crate) fn parts(event: &Value, pod: Option<&Pod>) -> impl Iterator<Item = Entity> + use<> {
    let mut containers = items(&event["evidences"]).map(|evidence| &evidence["container"]);
    let container = containers
        .find(|container| container.is_object())
        .unwrap_or(&Value::Null);
    let name = pod
        .map(|pod| format!("{}/{}", pod.namespace, pod.name))
        .or_else(|| text(&container["name"]));
    let digest = text(&container["image"]["uid"])
        .map(|digest| format!("@{digest}"))
        .unwrap_or_default();
    let image = text(&container["image"]["name"]).map(|name| Entity::Image(name + &digest));
    name.map(Entity::Container).into_iter().chain(image)
}

fn text(field: &Value) -> Option<String> {
    first_text([field], NAME_BYTES_MAX)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use crate::{Alert, NoInventory, THRESHOLD_DEFAULT, Triage};

    #[test]
    fn alerts_group_by_workload_and_namespaces_stay_apart() {
        let mut triage = Triage::new(THRESHOLD_DEFAULT);
        for (position, (node, namespace, pod, rule)) in (1..).zip([
            ("node-1", "shop", "web-5479745f77-gmbwx", "Shell"),
            ("node-2", "shop", "web-6b8d94c5f-x2x7k", "Download"),
            ("node-1", "bank", "web-5479745f77-q9zzt", "Shell"),
            ("node-1", "logs", "store-0", "Shell"),
            ("node-2", "logs", "store-12", "Download"),
        ]) {
            let event = json!({
                "class_uid": 2004, "severity_id": 5, "finding_info": {"title": rule}, "device": {"hostname": node},
                "resources": [{"type": "Pod", "namespace": namespace, "name": pod}],
                "evidences": [{"container": {"image": {"name": "nginx"}}, "dst_endpoint": {"ip": "203.0.113.9"}}],
            });
            triage.add(&Alert {
                position,
                ..Alert::read(&event, 1_000_000 + position, &NoInventory).unwrap()
            });
        }
        let groups = Vec::from_iter(
            triage
                .groups()
                .map(|(group, _)| (group.names("workload"), group.count())),
        );
        assert_eq!(
            groups,
            [
                (vec!["shop/web"], 2),
                (vec!["bank/web"], 1),
                (vec!["logs/store"], 2)
            ]
        );
    }
}
