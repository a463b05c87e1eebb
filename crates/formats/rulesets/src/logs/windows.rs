//! Records of Windows' event logs, as the JSON form of their XML.

use serde_json::Value;

use crate::sigma::{Event, WINDOWS};

/// Sigma's services with their channels, without `Microsoft-Windows-` and the part from `/` on.
const SERVICES: &[(&str, &str)] = &[
    ("application", "Application"),
    ("applocker", "AppLocker"),
    ("appmodel-runtime", "AppModel-Runtime"),
    ("appxdeployment-server", "AppXDeploymentServer"),
    ("appxpackaging-om", "AppxPackaging"),
    ("bits-client", "Bits-Client"),
    ("capi2", "CAPI2"),
    (
        "certificateservicesclient-lifecycle-system",
        "CertificateServicesClient-Lifecycle-System",
    ),
    ("codeintegrity-operational", "CodeIntegrity"),
    ("diagnosis-scripted", "Diagnosis-Scripted"),
    ("dns-client", "DNS-Client"),
    ("dns-server", "DNS Server"),
    ("driver-framework", "DriverFrameworks-UserMode"),
    ("firewall-as", "Windows Firewall With Advanced Security"),
    ("iis-configuration", "Microsoft-IIS-Configuration"),
    ("ldap", "LDAP-Client"),
    ("lsa-server", "LSA"),
    ("msexchange-management", "MSExchange Management"),
    ("ntlm", "NTLM"),
    ("openssh", "OpenSSH"),
    ("powershell", "PowerShell"),
    ("powershell", "PowerShellCore"),
    ("powershell-classic", "Windows PowerShell"),
    ("security", "Security"),
    ("security-mitigations", "Security-Mitigations"),
    ("shell-core", "Shell-Core"),
    ("smbclient-security", "SmbClient"),
    ("smbserver-connectivity", "SMBServer"),
    ("sysmon", "Sysmon"),
    ("system", "System"),
    ("taskscheduler", "TaskScheduler"),
    (
        "terminalservices-localsessionmanager",
        "TerminalServices-LocalSessionManager",
    ),
    ("windefend", "Windows Defender"),
    ("wmi", "WMI-Activity"),
];

/// Sigma's categories, each with a service and the ids of its events.
const CATEGORIES: &[(&str, &str, &[u16])] = &[
    ("process_creation", "security", &[4688]),
    ("process_creation", "sysmon", &[1]),
    ("file_change", "sysmon", &[2]),
    ("network_connection", "sysmon", &[3]),
    ("sysmon_status", "sysmon", &[4, 16]),
    ("process_termination", "sysmon", &[5]),
    ("driver_load", "sysmon", &[6]),
    ("image_load", "sysmon", &[7]),
    ("create_remote_thread", "sysmon", &[8]),
    ("raw_access_thread", "sysmon", &[9]),
    ("process_access", "sysmon", &[10]),
    ("file_event", "sysmon", &[11]),
    ("registry_add", "sysmon", &[12]),
    ("registry_delete", "sysmon", &[12]),
    ("registry_set", "sysmon", &[13]),
    ("registry_rename", "sysmon", &[14]),
    ("registry_event", "sysmon", &[12, 13, 14]),
    ("create_stream_hash", "sysmon", &[15]),
    ("pipe_created", "sysmon", &[17, 18]),
    ("wmi_event", "sysmon", &[19, 20, 21]),
    ("dns_query", "sysmon", &[22]),
    ("file_delete", "sysmon", &[23, 26]),
    ("clipboard_capture", "sysmon", &[24]),
    ("process_tampering", "sysmon", &[25]),
    ("file_executable_detected", "sysmon", &[29]),
    ("sysmon_error", "sysmon", &[255]),
    ("ps_module", "powershell", &[4103]),
    ("ps_script", "powershell", &[4104]),
    ("ps_classic_start", "powershell-classic", &[400]),
    ("ps_classic_provider_start", "powershell-classic", &[600]),
    ("ps_classic_script", "powershell-classic", &[800]),
];

/// The names of integrity levels, by the last number of their SID.
pub fn integrity_level(number: u32) -> &'static str {
    match number {
        0..0x1000 => "Untrusted",
        0x1000..0x2000 => "Low",
        0x2000..0x3000 => "Medium",
        0x3000..0x4000 => "High",
        _ => "System",
    }
}

/// The source of a rule for Windows.
pub(crate) fn source(category: Option<&str>, service: Option<&str>) -> Result<String, String> {
    match (category, service) {
        (Some(name), _) if !CATEGORIES.iter().any(|known| known.0 == name) => {
            Err(format!("no event log of Windows has the category `{name}`"))
        }
        (None, Some(name)) if !SERVICES.iter().any(|known| known.0 == name) => {
            Err(format!("the service `{name}` of Windows is not supported"))
        }
        (Some(name), _) | (None, Some(name)) => Ok(format!("{WINDOWS}/{name}")),
        (None, None) => Ok(WINDOWS.to_owned()),
    }
}

/// The record as an event of its service, and as one of each category to which it belongs.
pub fn events(record: &Value, written_ms: Option<u64>) -> Vec<Event> {
    let (record, mut fields) = (&record["Event"], Vec::new());
    let system = &record["System"];
    // These come first, so that a field of the data cannot stand in for them.
    for name in ["EventID", "Channel", "Computer", "Level"] {
        flatten(name, &system[name], &mut fields);
    }
    flatten(
        "Provider_Name",
        &system["Provider"]["#attributes"]["Name"],
        &mut fields,
    );
    for name in ["EventData", "UserData"]
        .into_iter()
        .filter(|name| !record[name].is_null())
    {
        flatten(name, &record[name], &mut fields);
    }
    let fields = Vec::from_iter(fields.iter().map(|(name, value)| (name.as_str(), value.clone())));
    let created = system["TimeCreated"]["#attributes"]["SystemTime"]
        .as_str()
        .and_then(|time| time.parse::<jiff::Timestamp>().ok());
    let at_ms = created
        .and_then(|time| u64::try_from(time.as_millisecond()).ok())
        .or(written_ms);
    let mut event = Event::of_fields(WINDOWS, at_ms, &fields);

    let channel = event
        .get("Channel")
        .and_then(|name| name.split('/').next())
        .unwrap_or_default()
        .trim_start_matches("Microsoft-Windows-");
    let Some((service, _)) = SERVICES
        .iter()
        .find(|(_, known)| known.eq_ignore_ascii_case(channel))
    else {
        return vec![event];
    };
    let id = event.get("EventID").and_then(|id| id.parse().ok()).unwrap_or(0);
    let is_deletion = event
        .get("EventType")
        .is_some_and(|kind| kind.starts_with("Delete"));
    let mut events = Vec::new();
    for (category, ..) in CATEGORIES
        .iter()
        .filter(|(_, of, ids)| of == service && ids.contains(&id))
    {
        // Sysmon has one id for both.
        if matches!(
            (*category, is_deletion),
            ("registry_add", true) | ("registry_delete", false)
        ) {
            continue;
        }
        let mut of_category = event.clone();
        of_category.sources = vec![format!("{WINDOWS}/{category}")];
        if *service == "security" {
            add_names_of_sysmon(&event, &mut of_category);
        }
        of_category.mark_absent_unknown();
        events.push(of_category);
    }
    event.sources.push(format!("{WINDOWS}/{service}"));
    events.push(event);
    events
}

/// Rules about processes have Sysmon's names for the fields of the Security log.
fn add_names_of_sysmon(logged: &Event, event: &mut Event) {
    let get = |name: &str| logged.get(name).filter(|value| !matches!(*value, "" | "-"));
    let party = if get("TargetUserName").is_some() {
        "Target"
    } else {
        "Subject"
    };
    let user = get(&format!("{party}DomainName"))
        .zip(get(&format!("{party}UserName")))
        .map(|(domain, name)| format!("{domain}\\{name}"));
    let level = get("MandatoryLabel").and_then(|sid| sid.strip_prefix("S-1-16-")?.parse().ok());
    for (name, value) in [
        ("Image", get("NewProcessName")),
        ("ParentImage", get("ParentProcessName")),
        ("LogonId", get(&format!("{party}LogonId"))),
        ("User", user.as_deref()),
        ("IntegrityLevel", level.map(integrity_level)),
    ] {
        value.into_iter().for_each(|value| event.add(name, value));
    }
    // Windows logs it only if a policy asks for that.
    if get("CommandLine").is_none() {
        event.mark_unknown("CommandLine");
    }
}

/// Adds the innermost elements by their names. Rules write names without spaces, and expect values without spaces at the end.
fn flatten(name: &str, value: &Value, fields: &mut Vec<(String, String)>) {
    let Value::Object(children) = value else {
        return fields.push((name.replace(' ', ""), text(value).trim_end().to_owned()));
    };
    for (child, value) in children.iter().filter(|(child, _)| *child != "#attributes") {
        flatten(if child == "#text" { name } else { child }, value, fields);
    }
}

fn text(value: &Value) -> String {
    match value {
        Value::Null => String::new(),
        Value::String(text) => text.clone(),
        Value::Array(items) => Vec::from_iter(items.iter().map(text)).join("\n"),
        other => other.to_string(),
    }
}
