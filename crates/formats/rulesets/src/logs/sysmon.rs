//! Events of Sysmon for Linux. Each is one line of XML, whose names of fields are Sigma's.

use crate::sigma::{Event, FILE_EVENT, NETWORK_CONNECTION, PROCESS_CREATION};

/// `&amp;` is last, so that nothing is decoded twice.
const ENTITIES: [(&str, &str); 7] = [
    ("&lt;", "<"),
    ("&gt;", ">"),
    ("&quot;", "\""),
    ("&apos;", "'"),
    ("&#10;", "\n"),
    ("&#13;", "\r"),
    ("&amp;", "&"),
];

/// None for an event that belongs to no supported category. A message that syslog has cut gives the fields that it has.
pub(super) fn event(message: &str, at_ms: Option<u64>) -> Option<Event> {
    let source = match message.split_once("<EventID>")?.1.split_once('<')?.0 {
        "1" => PROCESS_CREATION,
        "3" => NETWORK_CONNECTION,
        "11" => FILE_EVENT,
        _ => return None,
    };
    let mut fields = Vec::new();
    for data in message.split("<Data Name=\"").skip(1) {
        if let Some((name, rest)) = data.split_once("\">") {
            let escaped = rest.split('<').next().unwrap_or(rest).to_owned();
            let decode = |text: String, (entity, plain): &(&str, &str)| text.replace(entity, plain);
            fields.push((name, ENTITIES.iter().fold(escaped, decode)));
        }
    }
    // Sysmon writes `-` for a value that it does not know.
    fields.retain(|(_, value)| value != "-");
    let mut event = Event::of_fields(source, at_ms, &fields);
    event.mark_absent_unknown();
    Some(event)
}
