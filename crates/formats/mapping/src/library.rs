//! The mappings that come with Cordon.

/// The name and the text of each, sorted by name.
pub const ALL: &[(&str, &str)] = &[
    (
        "alertmanager",
        include_str!("../../../../library/mappings/alertmanager.yaml"),
    ),
    (
        "defender",
        include_str!("../../../../library/mappings/defender.yaml"),
    ),
    (
        "elastic",
        include_str!("../../../../library/mappings/elastic.yaml"),
    ),
    ("falco", include_str!("../../../../library/mappings/falco.yaml")),
    (
        "osquery",
        include_str!("../../../../library/mappings/osquery.yaml"),
    ),
    (
        "sentinel",
        include_str!("../../../../library/mappings/sentinel.yaml"),
    ),
    ("sshd", include_str!("../../../../library/mappings/sshd.yaml")),
    (
        "suricata",
        include_str!("../../../../library/mappings/suricata.yaml"),
    ),
    ("wazuh", include_str!("../../../../library/mappings/wazuh.yaml")),
];

/// The text of a built-in mapping.
pub fn text(name: &str) -> Option<&'static str> {
    ALL.iter()
        .find(|(known, _)| *known == name)
        .map(|(_, text)| *text)
}
