//! The pod or the container that an alert is about.
//!
//! Pods come and go, and share their node with strangers. So the subject of such an alert is the pod's workload.

use serde_json::Value;

use crate::alert::{first_text, items};
use crate::{Alert, Entity, Group, Inventory, Row, key_of};

/// The letters of the suffixes that Kubernetes generates. They lack vowels, so that they spell no words.
const GENERATED: &str = "bcdfghjklmnpqrstvwxz2456789";
/// Three such names of each row must fit into an entry of the log.
const NAME_BYTES_MAX: usize = 100;

/// Where in a cluster of Kubernetes an alert was raised.
pub(crate) struct Pod {
    namespace: String,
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

impl Alert {
    /// An audit log names a pod without its node, and a trace must know where to look.
    pub(crate) fn add_node(&mut self, event: &Value, pod: Option<&Pod>, inventory: &dyn Inventory) {
        if let Some(pod) = pod.filter(|_| event["device"].is_null())
            && let Some(node) = inventory.agent(&format!("{}/{}", pod.namespace, pod.name))
        {
            self.agents.retain(|agent| *agent != node);
            self.agents.insert(0, node);
        }
    }

    /// Whether one of the two is about a pod, and the other about its node. They may then share a group.
    pub(crate) fn is_pod_or_node_of(&self, row: &Row) -> bool {
        let is_pair = match (&self.subject, &row.subject) {
            (Some(Entity::Host(node)), Some(Entity::Workload(_))) => row.agents.contains(node),
            (Some(Entity::Workload(_)), Some(Entity::Host(node))) => self.agents.contains(node),
            _ => false,
        };
        is_pair && self.has_scopes_of(row)
    }

    /// What the run of a pod's incident has found on a node belongs to that incident. It takes the pod's audience, so
    /// that the node does not join the incidents of two namespaces. None: nothing changes.
    pub(crate) fn as_answer_to(&self, group: &Group) -> Option<Alert> {
        let row = group.rows.iter().find(|row| self.has_scopes_of(row))?;
        let is_about_node = matches!(self.subject, Some(Entity::Host(_)));
        (is_about_node && row.audience != self.audience).then(|| Alert {
            audience: row.audience,
            ..self.clone()
        })
    }

    fn has_scopes_of(&self, row: &Row) -> bool {
        row.audience == audience(&self.scopes, row.subject.as_ref())
    }
}

/// Namespaces belong to different teams, so each is an audience of its own.
pub(crate) fn audience(scopes: &str, subject: Option<&Entity>) -> u64 {
    match subject {
        Some(Entity::Workload(name)) => key_of(&[scopes, name.split('/').next().unwrap_or(name)]),
        _ => key_of(&[scopes]),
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

    use crate::{Alert, GroupId, Inventory, NoInventory, THRESHOLD_DEFAULT, Triage};

    /// All pods run on one node. A run has the number of its incident's group.
    struct OneNode;

    impl Inventory for OneNode {
        fn agent(&self, name: &str) -> Option<String> {
            (name == "node-1" || name.contains('/')).then(|| "node-1".to_owned())
        }

        fn group_of_run(&self, run: &str) -> Option<GroupId> {
            run.parse().ok().map(GroupId)
        }
    }

    #[test]
    fn pod_and_node_share_an_incident_only_for_one_intrusion() {
        let pod = |namespace| json!({"resources": [{"type": "Pod", "namespace": namespace, "name": "web"}]});
        let node = || json!({"device": {"hostname": "node-1"}});
        let answer = |run| json!({"device": {"hostname": "node-1"}, "metadata": {"product": {"name": "Cordon"}}, "unmapped": {"run": run}});
        let mut triage = Triage::new(THRESHOLD_DEFAULT);
        for (position, (mut event, title, address)) in (1..).zip([
            (pod("shop"), "Shell", "203.0.113.9"),
            (pod("bank"), "Miner", "198.51.100.7"),
            (answer("1"), "Traced", ""),
            (answer("2"), "Traced", ""),
            (node(), "Beacon", "203.0.113.9"),
        ]) {
            (event["class_uid"], event["severity_id"]) = (json!(2004), json!(5));
            (event["finding_info"], event["dst_endpoint"]) =
                (json!({"title": title}), json!({"ip": address}));
            triage.add(&Alert {
                position,
                ..Alert::read(&event, 1_000_000 + position, &OneNode).unwrap()
            });
        }
        assert_eq!(
            Vec::from_iter(triage.groups().map(|(group, _)| group.count())),
            [3, 2]
        );
    }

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
