//! What only agents, members and configurations of older versions need.

use engine::command::{Custody, SubmittedEvidence};
use engine::id::{Digest, NodeId};
use engine::state::fleet::machines::BOOT;
use engine::{Assignment, Command, State};
use program::config::Table;

/// The `life` of an agent's machine. An older agent sends none, so its boot id stands in.
pub(crate) fn machine_life(life: String, boot_id: &str) -> String {
    match life.is_empty() {
        true => format!("{BOOT}{boot_id}"),
        false => life,
    }
}

/// The parameters of `host.query` that an older agent would refuse. Without them, it sends the same rows.
pub(crate) fn unknown_query_parameters(packs_rows: bool, checks_sought: bool) -> Vec<&'static str> {
    let pack = (!packs_rows).then_some(catalogue::query::PACK);
    let sought = (!checks_sought).then_some(catalogue::sought::SOUGHT);
    pack.into_iter().chain(sought).collect()
}

/// Removes the agent's [`unknown_query_parameters`].
pub(crate) fn fit_to_agent(mut assignment: Assignment, unknown: &[&str]) -> Assignment {
    if !unknown.is_empty()
        && assignment.action == catalogue::HOST_QUERY.name
        && let Ok(serde_json::Value::Object(mut with)) = serde_json::from_str(&assignment.parameters)
        && unknown.iter().any(|name| with.contains_key(*name))
    {
        with.retain(|name, _| !unknown.contains(&name.as_str()));
        assignment.parameters = serde_json::Value::Object(with).to_string().into();
    }
    assignment
}

/// The members whose disks are full. An older leader names none, and means its own.
pub(crate) fn full_disks(named: Vec<u64>, leader: u64) -> Vec<u64> {
    if named.is_empty() { vec![leader] } else { named }
}

/// Reads the answer of a member that predates an RPC as an empty one.
pub(crate) fn or_empty<T: Default>(
    answer: Result<tonic::Response<T>, tonic::Status>,
) -> Result<tonic::Response<T>, tonic::Status> {
    match answer {
        Err(status) if status.code() == tonic::Code::Unimplemented => Ok(tonic::Response::new(T::default())),
        answer => answer,
    }
}

/// Says where a key of the section `[evidence]` has moved.
pub(crate) fn refuse_moved_evidence_key(table: &mut Table<'_>) {
    if table.has("free_percent_min") {
        let moved = "this key has moved; use evidence_free_percent_min in the section [disk]";
        table.optional_with("free_percent_min", |_: toml::Value| {
            Err::<(), _>(moved.to_owned())
        });
    }
}

/// The mark that a session gives to its agent. An older agent describes no machine, and keeps no mark.
pub(crate) fn next_mark(mark: String, describes_machine: bool) -> String {
    if describes_machine { mark } else { String::new() }
}

/// How long every operator's certificate lasted before the state recorded its end.
pub(crate) const OPERATOR_VALIDITY_MS: u64 = 12 * 60 * 60 * 1000;

/// At feature level 1, new holders of a file are recorded by repeating each of its records. None: the level is higher.
pub(crate) fn copy_commands(state: &State, sha256: Digest, nodes: &[NodeId]) -> Option<Vec<Command>> {
    let collected = state.custody(&sha256).map(|record| {
        let nodes = nodes.to_vec();
        Command::Custody(Box::new(Custody {
            nodes,
            ..record.clone()
        }))
    });
    let submitted = state.submitted_as(&sha256).map(|record| {
        let nodes = nodes.to_vec();
        Command::SubmitEvidence(Box::new(SubmittedEvidence {
            nodes,
            ..record.clone()
        }))
    });
    (state.feature_level() < 2).then(|| collected.chain(submitted).collect())
}
