//! Turns the events of the host's record into those of Sigma's categories, with Sysmon's names of fields.

use host::owners::Owners;
use recording::{Action, ActionKind, Connection, Filter, Process};
use rulesets::sigma::{Event, FILE_EVENT, NETWORK_CONNECTION, PROCESS_CREATION, UNKNOWN_FOLDER};

use crate::actions::record;

const CATEGORIES: [(ActionKind, &str); 5] = [
    (ActionKind::Execute, PROCESS_CREATION),
    (ActionKind::Connect, NETWORK_CONNECTION),
    (ActionKind::Accept, NETWORK_CONNECTION),
    (ActionKind::Write, FILE_EVENT),
    (ActionKind::Rename, FILE_EVENT),
];

type Fields = Vec<(&'static str, String)>;

/// Selects the events of the categories that have rules. Its `kinds` are empty if none has any.
pub(crate) fn filter(since_ms: i64, has_rules_for: impl Fn(&str) -> bool) -> Filter {
    let wanted = CATEGORIES.iter().filter(|(_, category)| has_rules_for(category));
    Filter {
        since_ms: Some(since_ms),
        kinds: wanted.map(|(kind, _)| *kind).collect(),
        ..Filter::default()
    }
}

/// None: Sigma has no category for it on Linux.
pub(crate) fn event_of(recorded: &recording::Event, owners: &Owners) -> Option<Event> {
    let (category, mut fields) = match &recorded.action {
        Action::Execute => (PROCESS_CREATION, Fields::new()),
        Action::Connect(connection) => (NETWORK_CONNECTION, connection_fields(connection, true)),
        Action::Accept(connection) => (NETWORK_CONNECTION, connection_fields(connection, false)),
        Action::Write { path, .. } | Action::Rename { to: path, .. } => {
            (FILE_EVENT, vec![("TargetFilename", path.to_string())])
        }
        Action::Delete { .. } | Action::Read { .. } => return None,
    };
    let process = &*recorded.process;
    let own = (process, ["Image", "CommandLine", "User", "ProcessId"]);
    let parent = (process.parent.as_deref()).map(|parent| {
        (
            parent,
            [
                "ParentImage",
                "ParentCommandLine",
                "ParentUser",
                "ParentProcessId",
            ],
        )
    });
    let both = || std::iter::once(own).chain(parent);
    for (process, names) in both() {
        let values = [
            process.program.to_string(),
            process.arguments.to_string(),
            owners.name(process.uid),
            process.pid.to_string(),
        ];
        fields.extend(names.into_iter().zip(values));
    }
    fields.extend(
        process
            .session
            .map(|session| ("TerminalSessionId", session.to_string())),
    );
    let mut event = Event::of_fields(category, u64::try_from(recorded.time_ms).ok(), &fields);
    for (process, [image, ..]) in both() {
        called(process)
            .iter()
            .for_each(|alias| event.add_alias(image, alias));
    }
    event.mark_absent_unknown();
    Some(event)
}

fn connection_fields(connection: &Connection, is_outgoing: bool) -> Fields {
    let (source, destination) = match is_outgoing {
        true => (connection.local, connection.remote),
        false => (connection.remote, connection.local),
    };
    vec![
        ("DestinationIp", destination.ip().to_string()),
        ("DestinationPort", destination.port().to_string()),
        ("DestinationIsIpv6", destination.is_ipv6().to_string()),
        ("SourceIp", source.ip().to_string()),
        ("SourcePort", source.port().to_string()),
        ("Protocol", record::protocol_name(connection.protocol).to_owned()),
        ("Initiated", is_outgoing.to_string()),
    ]
}

/// The script or the link by which a program was started. Rules name `sh` and `nc`, which are links.
fn called(process: &Process) -> Option<String> {
    if let Some(script) = &process.script {
        return Some(script.to_string());
    }
    // The caller chooses this word freely, so its folder is not believed.
    let name = process.arguments.split(' ').next()?.rsplit('/').next()?;
    (process.program.rsplit('/').next() != Some(name)).then(|| format!("{UNKNOWN_FOLDER}/{name}"))
}
