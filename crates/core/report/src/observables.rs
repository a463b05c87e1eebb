//! The observables of an incident.

/// The kind of an observable, for people. The kinds are those of STIX, and playbooks may make up others.
pub fn observable_in_words(kind: &str) -> String {
    match kind {
        "ipv4-addr" | "ipv6-addr" => "address".to_owned(),
        "mac-addr" => "MAC address".to_owned(),
        "email-addr" => "mail address".to_owned(),
        "domain-name" => "domain".to_owned(),
        "user-account" => "account".to_owned(),
        "url" => "URL".to_owned(),
        "x-ssh-key" => "SSH key".to_owned(),
        other => other.strip_prefix("x-").unwrap_or(other).replace(['-', '_'], " "),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn observable_kinds_are_words() {
        let kinds = ["x-ssh-key", "ipv6-addr", "x-access-key", "file"].map(observable_in_words);
        assert_eq!(kinds, ["SSH key", "address", "access key", "file"]);
    }
}
