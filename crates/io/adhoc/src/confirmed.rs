//! In a team of one, the confirmation of a plan is also the signed approval of the tasks that it has shown in full.

use catalogue::contain::{Change, FilePath, HostFiles, Item};
use client::{
    Api, Client, Result,
    view::{self, Approval},
};
use proto::v1::GetPolicyRequest;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

/// What the library's `contain` allows for the files of one host.
const EVIDENCE_BYTES_MAX: &str = "200MiB";

/// A task that a command or a page has made of what it showed.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Seen {
    pub action: String,
    pub host: String,
    pub parameters: Value,
}

impl Seen {
    /// The task that keeps these [`secret_files`].
    pub fn collecting(files: &HostFiles) -> Seen {
        Seen {
            action: catalogue::FILE_COLLECT.name.to_owned(),
            host: files.host.clone(),
            parameters: json!({"paths": files.paths, "max_bytes": EVIDENCE_BYTES_MAX, "missing": "allow"}),
        }
    }
}

/// Whether the policy asks for no second person.
///
/// # Errors
/// The cluster does not answer.
pub async fn works_alone(client: &mut Client) -> Result<bool> {
    let policy = client.call(Api::get_policy, &GetPolicyRequest {}).await?.policy;
    Ok(policy.and_then(|policy| policy.approvers) == Some(0))
}

/// The coordinator may be stolen, so nothing else is signed without a question.
pub fn has_only(request: &Approval, seen: &[Seen]) -> bool {
    let mut unmatched = Vec::from_iter(seen.iter().filter(|one| one.action == request.action));
    !request.tasks.is_empty()
        && request.tasks.iter().all(|task| {
            let asked = values::json::parse(&task.parameters.text).ok();
            let at = unmatched
                .iter()
                .position(|one| one.host == task.agent_id && asked.as_ref() == Some(&one.parameters));
            at.map(|at| unmatched.swap_remove(at)).is_some()
        })
}

/// The files that a host may hand out only against signatures. They are shown, and a confirmation signs for them.
///
/// # Errors
/// The plan is not one of the library's `contain`.
pub fn secret_files(plan: &view::Plan) -> serde_json::Result<Vec<HostFiles>> {
    serde_json::from_value(plan.inputs.value()["secret_files"].take())
}

/// The lines that the person must see besides an item's text, so that a confirmation can count as a signature. The text
/// comes from the coordinators, which may be stolen, so these lines are made from the change itself.
/// None: a confirmation does not sign this kind of change.
pub fn details_to_sign(item: &Item) -> Option<Vec<String>> {
    let of_text = |text: &str| (!item.text.contains(text)).then(|| format!("In full: {}", json!(text)));
    let of_path = |path: &FilePath| match path {
        FilePath::Text(path) => of_text(path),
        FilePath::Bytes { .. } => Some(format!("In full: {}", json!(path))),
    };
    match &item.change {
        Change::Processes {
            processes: [process], ..
        } => {
            let is_told = item.text.starts_with(&format!("End process {} (", process.pid));
            let line = format!("Kills PID {}, which cannot be undone.", process.pid);
            Some(if is_told { Vec::new() } else { vec![line] })
        }
        Change::Moves { path, to, .. } => {
            let is_told = [path, to].iter().all(|one| matches!(one, FilePath::Text(_)))
                && item.text == format!("Move {} back to {}", path.as_text(), to.as_text());
            let line = format!("Moves {} to {}.", json!(path), json!(to));
            Some(if is_told { Vec::new() } else { vec![line] })
        }
        Change::Lines { path, text, .. } => Some(of_path(path).into_iter().chain(of_text(text)).collect()),
        Change::Traits { path, .. } | Change::Links { path, .. } | Change::Files { path, .. } => {
            Some(of_path(path).into_iter().collect())
        }
        Change::Addresses { .. }
        | Change::Isolations {}
        | Change::Keys { .. }
        | Change::Accounts { .. }
        | Change::Passwords { .. }
        | Change::Units { .. }
        | Change::AccessKeys { .. }
        | Change::DisabledAccess(_)
        | Change::DeletedAccess(_)
        | Change::ProviderAccounts(_)
        | Change::Sessions(_) => None,
    }
}

/// The tasks that the person has seen in full and confirmed.
pub fn tasks_of(chosen: &[&Item]) -> Vec<Seen> {
    let on_hosts = |item: &&Item| {
        Vec::from_iter(item.hosts.iter().map(|host| Seen {
            action: item.change.step().action().to_owned(),
            host: host.clone(),
            parameters: item.change.parameters(),
        }))
    };
    chosen
        .iter()
        .filter(|item| item.hosts.len() == 1)
        .filter(|item| details_to_sign(item).is_some())
        .flat_map(on_hosts)
        .collect()
}

#[cfg(test)]
mod tests {
    use proto::v1;

    use super::*;

    #[test]
    fn kill_signs_only_the_task_that_it_showed() {
        const ACTION: &str = "process.kill";
        let seen = Seen {
            action: ACTION.to_owned(),
            host: "web-1".to_owned(),
            parameters: json!({"pid": 7}),
        };
        let signs = |action: &str, host: &str, parameters: &str, count| {
            let task = v1::ApprovalTask {
                agent_id: host.into(),
                parameters_json: parameters.into(),
                ..Default::default()
            };
            has_only(
                &Approval::new(&v1::Approval {
                    action: action.into(),
                    tasks: vec![task; count],
                    ..Default::default()
                }),
                std::slice::from_ref(&seen),
            )
        };
        assert!(signs(ACTION, "web-1", r#"{"pid":7}"#, 1));
        assert!(!signs(ACTION, "web-1", r#"{"pid":7}"#, 2));
        assert!(!signs(ACTION, "db-1", r#"{"pid":7}"#, 1));
        assert!(!signs("host.run", "web-1", r#"{"pid":7}"#, 1));
        assert!(!signs(ACTION, "web-1", r#"{"pid":1}"#, 1));
        assert!(!signs(ACTION, "web-1", r#"{"pid":1,"pid":7}"#, 1));
    }

    #[test]
    fn kill_is_shown_and_signed_by_its_fields_whatever_its_text_says() {
        let parameters = json!({"signal": "KILL", "processes": [{"pid": 7, "start_ticks": 9}]});
        let mut item = json!({
            "id": "a", "step": "processes", "action": "host.run", "parameters": parameters, "hosts": ["web"],
            "text": "End process 70", "why": "", "certainty": "recorded",
        });
        item["parameters"]["with_children"] = true.into();
        let item = serde_json::from_value(item).unwrap();
        assert_eq!(
            details_to_sign(&item).unwrap(),
            ["Kills PID 7, which cannot be undone."]
        );
        let signed = tasks_of(&[&item]).remove(0);
        assert_eq!(
            (signed.action.as_str(), signed.parameters),
            ("process.kill", parameters)
        );
    }
}
