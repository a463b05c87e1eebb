//! The messages of OpenSSH's server, for the tables `logins` and `timeline`.
//!
//! A client chooses its user name, the id of its certificate and its reason for leaving. Each can look like an address.
//! sshd cuts a user name at its first colon, and writes a colon before the other two. So the true address is the last
//! one before that colon.

use catalogue::table::timeline::{Failure, Method};

/// The start of the message that ends a login.
const LOGOUT: &str = "pam_unix(sshd:session): session closed";

/// The starts of the messages about the end of a connection.
const DISCONNECTS: [&str; 5] = [
    "Connection closed by ",
    "Connection reset by ",
    "Disconnected from ",
    "Disconnecting ",
    "ssh_dispatch_run_fatal: Connection from ",
];

/// What a message says.
#[derive(Debug, PartialEq)]
pub enum Message<'a> {
    Accepted {
        client: Client<'a>,
        method: Method,
        fingerprint: Option<&'a str>,
        /// The fingerprint of the key that signed the client's certificate.
        authority: Option<&'a str>,
    },
    /// One connection can log an unknown account, then several rejected credentials, and then its end.
    Failed {
        client: Client<'a>,
        failure: Failure,
        account_exists: bool,
    },
    /// A key, or the lack of a credential, was declined. That is a failure only if no login follows, because clients
    /// offer all their keys before the right one.
    OfferDeclined {
        client: Client<'a>,
    },
    Logout {
        user: &'a str,
    },
}

/// One connection, with the account that it asked for.
#[derive(Debug, PartialEq)]
pub struct Client<'a> {
    pub user: &'a str,
    /// As sshd spells it, here and in wtmp.
    pub address: &'a str,
    pub port: Option<u16>,
}

/// Whether a program is sshd or one of its parts, such as `sshd-session`.
pub fn is_program(name: &str) -> bool {
    name.starts_with("sshd")
}

/// None: the message is not about a login.
pub fn parse(message: &str) -> Option<Message<'_>> {
    if let Some(rest) = message.strip_prefix(LOGOUT) {
        return Some(Message::Logout {
            user: rest.strip_prefix(" for user ")?,
        });
    }
    match message.split_once(' ')? {
        ("Accepted", rest) => parse_accepted(rest),
        ("Failed", rest) => parse_rejected(rest),
        ("Invalid", rest) => Some(Message::Failed {
            client: parse_client(rest.strip_prefix("user ")?)?,
            failure: Failure::UnknownAccount,
            account_exists: false,
        }),
        _ => parse_disconnect(DISCONNECTS.iter().find_map(|start| message.strip_prefix(start))?),
    }
}

/// A wrong answer in PAM's dialogue. The message has no port. By default, sshd adds its usual `Failed` message only
/// for the later attempts of a connection.
pub fn parse_dialogue(message: &str) -> Option<Message<'_>> {
    let (_reason, client) = message.strip_prefix("error: PAM: ")?.split_once(" for ")?;
    let unknown = client.strip_prefix("illegal user ");
    Some(Message::Failed {
        client: parse_client(unknown.unwrap_or(client))?,
        failure: Failure::Rejected("keyboard-interactive/pam".into()),
        account_exists: unknown.is_none(),
    })
}

fn parse_accepted(text: &str) -> Option<Message<'_>> {
    let (method, client, key) = split_attempt(text)?;
    // `ED25519-CERT SHA256:key ID ann (serial 1) CA ED25519 SHA256:authority`
    let mut words = key.split(' ');
    let is_certificate = words.next()?.ends_with("-CERT");
    let fingerprint = words.next().filter(|word| word.starts_with("SHA256:"));
    let authority = fingerprint
        .filter(|_| is_certificate)
        .and_then(|_| key.rsplit_once(") CA ")?.1.split([' ', ',']).nth(1));
    Some(Message::Accepted {
        client: parse_client(client)?,
        method,
        fingerprint,
        authority,
    })
}

fn parse_rejected(text: &str) -> Option<Message<'_>> {
    let (method, client, _) = split_attempt(text)?;
    let unknown = client.strip_prefix("invalid user ");
    let client = parse_client(unknown.unwrap_or(client))?;
    if matches!(method, Method::None | Method::PublicKey) {
        return Some(Message::OfferDeclined { client });
    }
    Some(Message::Failed {
        client,
        failure: Failure::Rejected(method),
        account_exists: unknown.is_none(),
    })
}

/// Splits `METHOD for CLIENT ssh2: KEY`. The key may be missing.
fn split_attempt(text: &str) -> Option<(Method, &str, &str)> {
    let (method, rest) = text.split_once(" for ")?;
    // A line without a key ends with the protocol. Any colon in it belongs to the name that the client chose.
    let (client, key) = match rest.strip_suffix(" ssh2") {
        Some(client) => (client, ""),
        None => rest.split_once(" ssh2: ").unwrap_or((rest, "")),
    };
    Some((method.into(), client, key))
}

/// `USER from ADDRESS port PORT`. Old versions of sshd leave out the port.
fn parse_client(text: &str) -> Option<Client<'_>> {
    let (user, rest) = text.rsplit_once(" from ")?;
    let mut words = rest.split(' ');
    Some(Client {
        user,
        address: words.next()?,
        port: words.nth(1).and_then(|port| port.parse().ok()),
    })
}

/// `authenticating user USER ADDRESS port PORT: REASON [preauth]`. The reason may be missing.
fn parse_disconnect(text: &str) -> Option<Message<'_>> {
    let (account_exists, rest) = match text.split_once(" user ")? {
        ("authenticating", rest) => (true, rest),
        ("invalid", rest) => (false, rest),
        _ => return None,
    };
    let mut before_reason = rest.match_indices(": ").map(|(at, _)| &rest[..at]);
    // An IPv6 address can also end in a colon, so the reason begins at the first colon that follows a port.
    let ends_in_port = |start: &&str| start.ends_with(|letter: char| letter.is_ascii_digit());
    let client = before_reason.find(ends_in_port).unwrap_or(rest);
    let (start, port) = client.rsplit_once(" port ")?;
    let (user, address) = start.rsplit_once(' ')?;
    let port = port.split(' ').next()?.parse().ok();
    Some(Message::Failed {
        client: Client { user, address, port },
        failure: Failure::GaveUp,
        account_exists,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sshd_failure_has_the_true_address_whatever_the_client_sends() {
        let user = "a from 10.0.0.9 port 1";
        for message in [
            format!("Invalid user {user} from 2001:db8:: port 9"),
            format!("Failed password for invalid user {user} from 2001:db8:: port 9 ssh2"),
            format!("Failed hostbased for {user} from 2001:db8:: port 9 ssh2: RSA-CERT ID {user}"),
            format!("Connection reset by authenticating user {user} 2001:db8:: port 9 [preauth]"),
            format!("Disconnecting invalid user {user} 2001:db8:: port 9: {user}: b [preauth]"),
        ] {
            let Some(Message::Failed { client, .. }) = parse(&message) else {
                panic!("not read: {message}")
            };
            assert_eq!(
                (client.user, client.address, client.port),
                (user, "2001:db8::", Some(9))
            );
        }
        let forged = format!("Failed password for invalid user {user} ssh2: b from 192.0.2.1 port 9 ssh2");
        assert!(
            matches!(parse(&forged), Some(Message::Failed { client, .. }) if client.address == "192.0.2.1")
        );
        assert_eq!(parse("Disconnected from user ann 192.0.2.1 port 9"), None);
    }
}
