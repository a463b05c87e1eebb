use mail_auth::hickory_resolver::proto::rr::rdata::{MX, PTR, TXT};

use super::*;
use crate::codes;

/// The records of `example.org`, beside fixed ones of other names.
struct Zone<'a>(&'a [&'a str]);

#[async_trait]
impl Resolver for Zone<'_> {
    async fn resolve(&self, name: Name, kind: RecordType) -> Result<Vec<RData>, CallError> {
        let texts = |all: &[&str]| {
            all.iter()
                .map(|text| RData::TXT(TXT::try_from((*text).to_owned()).unwrap()))
                .collect()
        };
        let address = |text: &str| RData::from(text.parse::<IpAddr>().unwrap());
        let own = |text: &str| name_of(text).unwrap();
        Ok(
            match (name.to_ascii().to_lowercase().trim_end_matches('.'), kind) {
                ("example.org", RecordType::TXT) => texts(self.0),
                ("example.org", RecordType::MX) => vec![RData::MX(MX::new(1, own("mx.example.org")))],
                ("mx.example.org", _) => vec![address("192.0.2.1"), address("2001:db8::1")],
                ("v4.example.org" | "1.2.0.192.bo.ann.org", _) => vec![address("127.0.0.2")],
                ("v6.example.org", _) => vec![address("2001:db8::2")],
                ("all.example.org", _) => texts(&["v=spf1 +all"]),
                ("not.example.org", _) => texts(&["v=spf1 -include:all.example.org +all"]),
                ("dead.example.org", _) => return Err(CallError::failed(codes::UNAVAILABLE, "dead")),
                (_, RecordType::PTR) => ["dead.example.org", "forged.example.net", "MX.example.org"]
                    .map(|name| RData::PTR(PTR(own(name))))
                    .into(),
                _ => Vec::new(),
            },
        )
    }
}

async fn check(records: &[&str], ip: &str) -> String {
    let client = Client {
        ip: ip.parse().unwrap(),
        helo: "mx.example.org",
        local_part: "ann-bo",
        domain: "example.org",
    };
    match check_host(&Zone(records), &client).await {
        Ok(result) => format!("{result:?}"),
        Err(Error::Temporary(_)) => "TempError".to_owned(),
        Err(Error::Permanent(_)) => "PermError".to_owned(),
    }
}

#[tokio::test]
async fn spf_mechanisms_match_by_address_family() {
    for (terms, v4, v6) in [
        ("ptr -all", "Pass", "Pass"),
        ("ptr:mx.Example.org. -all", "Pass", "Pass"),
        ("ptr:example.net ptr:x.example.org -all", "Fail", "Fail"),
        ("exists:v4.example.org -all", "Pass", "Pass"),
        ("exists:v6.example.org -all", "Fail", "Fail"),
        ("exists:%{ir}.%{l2r-}.%{d1} ~all", "Pass", "SoftFail"),
        ("exists:dead.example.org", "TempError", "TempError"),
        ("ip6:::/0", "Neutral", "Pass"),
        ("ip4:198.51.100.1/0", "Pass", "Neutral"),
        ("a:v6.example.org/0//64 -all", "Fail", "Pass"),
        ("a:%{p} -all", "Pass", "Pass"),
        ("?mx -all", "Neutral", "Neutral"),
        ("include:not.example.org ~all", "SoftFail", "SoftFail"),
        ("x=%{s} redirect=all.example.org", "Pass", "Pass"),
    ] {
        let record = format!("v=spf1 {terms}");
        let results = [
            check(&[&record], "192.0.2.1").await,
            check(&[&record], "2001:db8::1").await,
        ];
        assert_eq!(results, [v4, v6], "{terms}");
    }
}

#[tokio::test]
async fn spf_refuses_broken_records() {
    for terms in [
        "+all moo",
        "ip4:192.0.2.1/033",
        "ip6:192.0.2.1",
        "a/24/64",
        "a:example",
        "ptr/0",
        "exists:%{z}.example.org",
        "include:example.org",
        "include:none.example.org",
        "redirect=a.example redirect=a.example +all",
        "a:a.example a:b.example a:c.example +all",
    ] {
        assert_eq!(
            check(&[&format!("v=spf1 {terms}")], "192.0.2.1").await,
            "PermError",
            "{terms}"
        );
    }
    assert_eq!(
        check(&["v=spf1 +all", "v=spf1 -all"], "192.0.2.1").await,
        "PermError"
    );
    assert_eq!(check(&["v=spf10 +all", "other"], "192.0.2.1").await, "None");
}
