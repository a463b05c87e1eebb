//! The classes and typed fields of events in the Open Cybersecurity Schema Framework (<https://schema.ocsf.io>).

mod mailbox;

use std::borrow::Cow;

use serde_json::{Map, Value};
use values::Kind;

pub(crate) use mailbox::has_display_name;
use mailbox::with_refanged_address;
pub use mailbox::{bare_address, drop_display_names};

const HASHES: &[Kind] = &[Kind::Sha256, Kind::Sha1, Kind::Md5];

/// The classes of OCSF 1.x and of its Windows extension: (class_uid, name), in the order of their numbers.
pub const CLASSES: &[(u64, &str)] = &[
    (0, "base_event"),
    (1001, "file_activity"),
    (1002, "kernel_extension_activity"),
    (1003, "kernel_activity"),
    (1004, "memory_activity"),
    (1005, "module_activity"),
    (1006, "scheduled_job_activity"),
    (1007, "process_activity"),
    (1008, "event_log_activity"),
    (1009, "script_activity"),
    (1010, "peripheral_activity"),
    (1011, "device_power_state_activity"),
    (1012, "clipboard_activity"),
    (2001, "security_finding"),
    (2002, "vulnerability_finding"),
    (2003, "compliance_finding"),
    (2004, "detection_finding"),
    (2005, "incident_finding"),
    (2006, "data_security_finding"),
    (2007, "application_security_posture_finding"),
    (2008, "iam_analysis_finding"),
    (3001, "account_change"),
    (3002, "authentication"),
    (3003, "authorize_session"),
    (3004, "entity_management"),
    (3005, "user_access"),
    (3006, "group_management"),
    (3007, "user_management"),
    (3008, "role_management"),
    (4001, "network_activity"),
    (4002, "http_activity"),
    (4003, "dns_activity"),
    (4004, "dhcp_activity"),
    (4005, "rdp_activity"),
    (4006, "smb_activity"),
    (4007, "ssh_activity"),
    (4008, "ftp_activity"),
    (4009, "email_activity"),
    (4010, "network_file_activity"),
    (4011, "email_file_activity"),
    (4012, "email_url_activity"),
    (4013, "ntp_activity"),
    (4014, "tunnel_activity"),
    (5001, "inventory_info"),
    (5002, "config_state"),
    (5003, "user_inventory"),
    (5004, "patch_state"),
    (5006, "kernel_object_query"),
    (5007, "file_query"),
    (5008, "folder_query"),
    (5009, "admin_group_query"),
    (5010, "job_query"),
    (5011, "module_query"),
    (5012, "network_connection_query"),
    (5013, "networks_query"),
    (5014, "peripheral_device_query"),
    (5015, "process_query"),
    (5016, "service_query"),
    (5017, "session_query"),
    (5018, "user_query"),
    (5019, "device_config_state_change"),
    (5020, "software_info"),
    (5021, "osint_inventory_info"),
    (5022, "startup_item_query"),
    (5023, "cloud_resources_inventory_info"),
    (5040, "evidence_info"),
    (6001, "web_resources_activity"),
    (6002, "application_lifecycle"),
    (6003, "api_activity"),
    (6004, "web_resource_access_activity"),
    (6005, "datastore_activity"),
    (6006, "file_hosting"),
    (6007, "scan_activity"),
    (6008, "application_error"),
    (7001, "remediation_activity"),
    (7002, "file_remediation_activity"),
    (7003, "process_remediation_activity"),
    (7004, "network_remediation_activity"),
    (8001, "drone_flights_activity"),
    (8002, "airborne_broadcast_activity"),
    (201001, "registry_key_activity"),
    (201002, "registry_value_activity"),
    (201003, "windows_resource_activity"),
    (201004, "windows_service_activity"),
    (205004, "registry_key_query"),
    (205005, "registry_value_query"),
    (205019, "prefetch_query"),
];

/// An extension numbers its classes from its own uid times this.
const EXTENSION_STEP: u64 = 100_000;

/// The name of a class. A class of an extension that is not in [`CLASSES`] is named `class_UID`.
pub fn class_name(uid: u64) -> Option<Cow<'static, str>> {
    match CLASSES.binary_search_by_key(&uid, |(known, _)| *known) {
        Ok(at) => Some(CLASSES[at].1.into()),
        Err(_) => (EXTENSION_STEP..=i32::MAX as u64)
            .contains(&uid)
            .then(|| format!("class_{uid}").into()),
    }
}

/// The uid of a class, by its name or its number.
pub fn class_uid(class: &str) -> Option<u64> {
    match class.strip_prefix("class_").unwrap_or(class).parse() {
        Ok(uid) => class_name(uid).map(|_| uid),
        Err(_) => CLASSES
            .iter()
            .find(|(_, name)| *name == class)
            .map(|(uid, _)| *uid),
    }
}

/// The core category of a class. A category that an extension defines itself is `class_uid / 1000` instead.
pub fn category_uid(class_uid: u64) -> u64 {
    class_uid % EXTENSION_STEP / 1000
}

/// Removes nulls and turns `5.0` into `5`, at any depth.
///
/// Producers that come from a table or from floating-point numbers write both.
pub fn normalize(value: &mut Value) {
    remove_nulls(value);
    restore_integers(value);
}

/// Removes null fields and items, at any depth.
pub fn remove_nulls(value: &mut Value) {
    let keep = |item: &mut Value| {
        remove_nulls(item);
        !item.is_null()
    };
    match value {
        Value::Array(items) => items.retain_mut(keep),
        Value::Object(fields) => fields.retain(|_, field| keep(field)),
        _ => {}
    }
}

/// Turns `5.0` into `5`, at any depth. Returns whether anything changed.
pub fn restore_integers(value: &mut Value) -> bool {
    /// Above this, a double does not stand for one whole number.
    const EXACT_MAX: f64 = (1u64 << 53) as f64;
    let mut changed = false;
    match value {
        Value::Array(items) => items
            .iter_mut()
            .for_each(|item| changed |= restore_integers(item)),
        Value::Object(fields) => fields
            .values_mut()
            .for_each(|field| changed |= restore_integers(field)),
        Value::Number(number) if number.is_f64() => {
            if let Some(whole) = number
                .as_f64()
                .filter(|float| float.fract() == 0.0 && float.abs() <= EXACT_MAX)
            {
                *number = (whole as i64).into();
                changed = true;
            }
        }
        _ => {}
    }
    changed
}

/// The type of an event's field. In OCSF a name has one type wherever it occurs.
pub fn kind_of_field(name: &str) -> Option<Kind> {
    Some(match name {
        "ip" | "intermediate_ips" | "x_forwarded_for" | "x_originating_ip" => Kind::Ip,
        "subnet" => Kind::Cidr,
        "hostname" => Kind::Host,
        "domain" => Kind::Domain,
        "url" | "url_string" | "src_url" => Kind::Url,
        "email_addr" | "email_addrs" | "from" | "to" | "cc" | "sender" | "reply_to" | "delivered_to"
        | "smtp_from" | "smtp_to" => Kind::Email,
        "sha256" => Kind::Sha256,
        "sha1" => Kind::Sha1,
        "md5" => Kind::Md5,
        name if name.ends_with("time_dt") => Kind::Timestamp,
        _ => return None,
    })
}

/// Whether an event's field of this name holds mail addresses.
pub fn is_mail_field(name: &str) -> bool {
    kind_of_field(name) == Some(Kind::Email)
}

/// What [`canonicalize`] did to an event.
#[derive(Debug, Default)]
pub struct Respelled {
    /// Whether any field changed.
    pub is_changed: bool,
    /// The new texts of the fields that were defanged.
    pub refanged: Vec<String>,
}

/// Gives the typed fields of an event their canonical spelling.
///
/// Text that does not parse stays: an alert must not be lost because its sender writes `-` for an unknown address.
pub fn canonicalize(event: &mut Value) -> Respelled {
    let mut respelled = Respelled::default();
    visit_typed_fields("", event, &mut |name, kinds, text| {
        // An observable is only the address. Other mail fields keep their display names.
        let parsed = match (name, kinds) {
            ("value", [Kind::Email]) if has_display_name(text) => values::parse(Kind::Email, text).ok(),
            _ => other_spelling(kinds, text),
        };
        if let Some(parsed) = parsed {
            respelled.is_changed = true;
            respelled
                .refanged
                .extend(parsed.was_defanged.then(|| parsed.text.clone()));
            *text = parsed.text;
        }
    });
    respelled
}

/// Calls `visit` for each text in a typed field, with its name and the types that it may have.
fn visit_typed_fields(name: &str, value: &mut Value, visit: &mut impl FnMut(&str, &[Kind], &mut String)) {
    match value {
        Value::String(text) => {
            if let Some(kind) = kind_of_field(name) {
                visit(name, &[kind], text);
            }
        }
        Value::Array(items) => {
            for item in items {
                visit_typed_fields(name, item, visit);
            }
        }
        Value::Object(fields) => {
            let value_kinds = kinds_of_value(name, fields);
            for (name, field) in fields {
                match field {
                    Value::String(text) if name == "value" => visit(name, value_kinds, text),
                    _ => visit_typed_fields(name, field, visit),
                }
            }
        }
        _ => {}
    }
}

/// The possible types of `value` in a fingerprint or an observable.
fn kinds_of_value(object: &str, fields: &Map<String, Value>) -> &'static [Kind] {
    match object {
        "hash" | "hashes" | "fingerprint" | "fingerprints" | "ja3_hash" | "ja3s_hash" => HASHES,
        "observables" => match fields.get("type_id").and_then(Value::as_u64) {
            Some(1) => &[Kind::Host],
            Some(2) => &[Kind::Ip],
            Some(5) => &[Kind::Email],
            Some(6) => &[Kind::Url],
            Some(8) => HASHES,
            Some(12) => &[Kind::Cidr],
            _ => &[],
        },
        _ => &[],
    }
}

/// The canonical spelling of a field's text, if it differs.
fn other_spelling(kinds: &[Kind], text: &str) -> Option<values::Parsed> {
    // Most addresses are plain IPv4.
    if kinds == [Kind::Ip] && text.bytes().all(|byte| matches!(byte, b'0'..=b'9' | b'.')) {
        return None;
    }
    if kinds == [Kind::Email] && has_display_name(text) {
        return with_refanged_address(text);
    }
    let parse = |&kind: &Kind| Some((kind, values::parse(kind, text).ok()?));
    let (kind, parsed) = kinds.iter().find_map(parse)?;
    (parsed.text != text && is_plainly(kind, text, &parsed.text)).then_some(parsed)
}

/// Whether a field's text is plainly of the type that it parses as. Outside OCSF, the name may mean something else.
pub fn is_plainly(kind: Kind, text: &str, canonical: &str) -> bool {
    match kind {
        // Without a prefix length, it may be a netmask.
        Kind::Cidr => text.contains('/'),
        Kind::Email => {
            // A display name would be lost, and rules against phishing read it.
            let is_path_or_url = canonical.contains(['/', '\\', ':']);
            let has_domain = |(_, domain)| values::parse(Kind::Domain, domain).is_ok();
            !has_display_name(text) && !is_path_or_url && canonical.rsplit_once('@').is_some_and(has_domain)
        }
        _ => true,
    }
}
