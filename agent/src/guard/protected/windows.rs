//! What Windows and the agent need.

use approval::secrets::name_fits;
use catalogue::removal::unit_of_service;

use super::Protected;

/// The agent, and the services of a boot, the network, a login and the logs.
const SERVICES: &[&str] = &[
    "BFE",
    "BrokerInfrastructure",
    "cordon-agent",
    "CoreMessagingRegistrar",
    "CryptSvc",
    "DcomLaunch",
    "Dhcp",
    "Dnscache",
    "dot3svc",
    "EventLog",
    "gpsvc",
    "KeyIso",
    "LSM",
    "mpssvc",
    "Netlogon",
    "netprofm",
    "NlaSvc",
    "nsi",
    "NTDS",
    "PlugPlay",
    "Power",
    "ProfSvc",
    "RpcEptMapper",
    "RpcSs",
    "SamSs",
    "SystemEventsBroker",
    "UserManager",
    "Wcmsvc",
    "WlanSvc",
];

impl Protected {
    /// Whether a service is never disabled, and its process is never paused.
    pub(crate) fn has_service(&self, name: &str) -> bool {
        let spellings = [unit_of_service(name), format!("{name}.service")].map(|unit| unit.to_lowercase());
        let fits = |pattern: &String| {
            spellings
                .iter()
                .any(|unit| name_fits(pattern.to_lowercase().as_bytes(), unit.as_bytes()))
        };
        SERVICES.iter().any(|known| known.eq_ignore_ascii_case(name)) || self.units.iter().any(fits)
    }
}
