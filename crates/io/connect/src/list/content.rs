//! The indicators of one file. A playbook may block whatever is in it, so a doubtful file is refused.

use indicators::{Indicator, Kind, Set};
use jiff::Timestamp;
use serde::{Deserialize, Serialize};

use crate::intel::Question;
use crate::parser::{self, Files, Job, only};
use crate::{CallError, codes};

#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct Content {
    /// None if there are no indicators.
    #[serde(skip)]
    set: Option<Set>,
    pub indicators: usize,
    /// Values that look like indicators and were not taken.
    pub unread: usize,
    /// The first of them, with its place and the reason.
    pub first_unread: Option<String>,
    /// The first entry that includes private addresses.
    pub first_private: Option<String>,
    /// The title of a feed's event.
    pub title: Option<String>,
    /// When the next indicator expires or becomes valid. The file must then be read again, even if it is unchanged.
    pub expires_at: Option<Timestamp>,
    is_json: bool,
}

/// Reads a file in any format of the crate `indicators`. It makes the set, unless the list is empty.
#[derive(Serialize, Deserialize)]
pub(crate) struct ReadList {
    pub columns: Vec<String>,
    pub now: Timestamp,
}

impl Job for ReadList {
    const NAME: &'static str = "list";
    type Output = Result<Content, String>;

    fn run(self, files: &[Vec<u8>], made: &mut Files) -> Self::Output {
        let body = only(files);
        let start = values::text::decode_lossy(&body[..body.len().min(1024)]).to_ascii_lowercase();
        let start = values::text::skip_bom(&start).trim_start();
        // The links and addresses of an error page would pass for indicators.
        if start.starts_with('<') {
            return Err("it is a web page or XML".into());
        }
        let mut list = indicators::List::valid_at(self.now);
        let report = list
            .read(body, &self.columns)
            .map_err(|error| error.to_string())?;
        let is_structured = matches!(report.format, "stix" | "misp");
        let is_only_comments = report.comments > 0 && report.left_out_total + report.unread_total == 0;
        if list.is_empty() && !is_structured && !is_only_comments {
            return Err("it has no indicator; a list that is meant to be empty needs a comment line".into());
        }
        if report.format == "text" && list.unread() > list.len() {
            return Err("most of its values cannot be read".into());
        }
        if list.of(Kind::Cidr).iter().any(|network| network.ends_with("/0")) {
            return Err("it lists every address".into());
        }
        // For a hunt, the reader falls back to the attributes without this flag. They are no reason to block.
        if report.ignores_to_ids {
            list = indicators::List::default();
        }
        if !list.is_empty() {
            made.push(list.encode().map_err(|error| error.to_string())?);
        }
        let first_unread = report.unread.first().filter(|_| list.unread() > 0);
        Ok(Content {
            set: None,
            indicators: list.len(),
            unread: list.unread(),
            first_unread: first_unread
                .map(|entry| format!("{} (`{}`: {})", entry.place, entry.text, entry.reason)),
            first_private: report.first_private.filter(|_| !list.is_empty()),
            title: None,
            expires_at: report.expires_at,
            is_json: is_structured || report.format == "json",
        })
    }
}

impl Content {
    /// Has a confined child read the file.
    pub async fn read(
        job: &impl Job<Output = Result<Content, String>>,
        body: &[u8],
    ) -> Result<Content, CallError> {
        let (content, made) = parser::run(job, &[body]).await?;
        let mut content = content.map_err(garbled)?;
        if let Some(bytes) = made.into_iter().next() {
            content.set = Some(super::blocking(|| Set::decode(bytes).map_err(garbled)).await?);
        }
        Ok(content)
    }

    /// Refuses a successor that looks like an error message or a file that was cut off.
    pub(crate) fn check_successor(&self, new: &Content, may_shrink: bool) -> Result<(), CallError> {
        /// Shorter lists change too much to tell.
        const COMPARED_FROM: usize = 20;
        if self.is_json != new.is_json && self.indicators > 0 {
            return Err(garbled(
                "its format has changed; if that is right, restart the coordinators",
            ));
        }
        if !may_shrink && self.indicators >= COMPARED_FROM && new.indicators < self.indicators / 4 {
            let (old, new) = (self.indicators, new.indicators);
            return Err(garbled(format!(
                "it shrank from {old} indicators to {new}; if that is right, set may_shrink = true"
            )));
        }
        Ok(())
    }

    pub fn find(&self, question: &Question, host: Option<&str>) -> Option<Indicator> {
        find(self.set.as_ref()?, question, host)
    }
}

/// The entry that is the value, or that covers its `host` or its mail domain.
pub(super) fn find(set: &Set, question: &Question, host: Option<&str>) -> Option<Indicator> {
    let value = question.value.as_str();
    let find_host = |host: &str| match host.parse() {
        Ok(address) => set.find_address(address).into_iter().next(),
        Err(_) => std::iter::successors(Some(host), |name| Some(name.split_once('.')?.1))
            .find_map(|name| set.find(Kind::Domain, name.as_bytes())),
    };
    let itself = match question.kind {
        values::Kind::Sha256 => set.find(Kind::Sha256, &hex::decode(value).ok()?),
        values::Kind::Email => set
            .find(Kind::Email, value.as_bytes())
            .or_else(|| find_host(value.rsplit_once('@')?.1)),
        // This also finds a listed URL that a redirector wraps. A domain that the URL only mentions does not count.
        values::Kind::Url if set.has(Kind::Url) => set.find(Kind::Url, value.as_bytes()).or_else(|| {
            set.find_in_text(value.as_bytes())
                .into_iter()
                .find(|found| found.kind == Kind::Url)
        }),
        _ => None,
    };
    itself.or_else(|| find_host(host?))
}

pub(super) fn garbled(why: impl ToString) -> CallError {
    CallError::failed(codes::BAD_ANSWER, why.to_string())
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use serde_json::json;

    use super::*;

    fn read(text: &str) -> Result<Content, CallError> {
        read_at(text.as_bytes(), "2026-06-01T00:00:00Z".parse().unwrap())
    }

    fn read_at(body: &[u8], now: Timestamp) -> Result<Content, CallError> {
        let job = ReadList {
            columns: Vec::new(),
            now,
        };
        tokio::runtime::Runtime::new()
            .unwrap()
            .block_on(Content::read(&job, body))
    }

    fn find(content: &Content, kind: &str, value: &str) -> String {
        let question = Question::new(kind, value, Duration::ZERO, Duration::ZERO).unwrap();
        content
            .find(&question, question.host().as_deref())
            .map(|found| found.value)
            .unwrap_or_default()
    }

    #[test]
    fn a_value_matches_what_covers_it() {
        let list = read("\u{feff}# bad\r\n192.0.2.0/25 ; SBL1\r\n198.51.100.8-198.51.100.15\r\nEvil.example.org\r\nhttps://example.com/bad\r\n").unwrap();
        for (kind, value, expected) in [
            ("ip", "::ffff:192.0.2.9", "192.0.2.0/25"),
            ("ip", "192.0.2.128", ""),
            ("ip", "198.51.100.11", "198.51.100.8/29"),
            ("domain", "a.EVIL[.]example.org", "evil.example.org"),
            ("domain", "notevil.example.org", ""),
            ("domain", "example.com", ""),
            ("email", "pay@evil.example.org", "evil.example.org"),
            ("url", "http://example.com/bad?id=a b", "https://example.com/bad"),
            ("url", "https://example.com/good", ""),
            ("url", "http://example.net@3221225993/", "192.0.2.0/25"),
            ("url", "https://example.net/?q=evil.example.org", ""),
        ] {
            assert_eq!(find(&list, kind, value), expected, "{value}");
        }
    }

    #[test]
    fn a_doubtful_file_replaces_no_list() {
        let old = read(
            &(1..=40)
                .map(|last| format!("192.0.2.{last}\n"))
                .collect::<String>(),
        )
        .unwrap();
        for text in [
            "",
            "Service unavailable",
            "<html>192.0.2.1</html>",
            "{\"objects\": [{",
            "0.0.0.0/0\n",
        ] {
            assert!(read(text).is_err(), "{text}");
        }
        for text in ["Too many requests from 203.0.113.5", "192.0.2.1\n192.0.2.2\n"] {
            assert!(
                read(text)
                    .and_then(|new| old.check_successor(&new, false))
                    .is_err(),
                "{text}"
            );
        }
        assert!(
            read(r#"{"error": "quota", "ip": "203.0.113.5"}"#)
                .and_then(|new| old.check_successor(&new, true))
                .is_err()
        );
        old.check_successor(&read("# nothing today\n").unwrap(), true)
            .unwrap();
    }

    #[test]
    fn expired_and_unflagged_indicators_do_not_count() {
        let indicator = |ip: &str, until: &str| {
            json!({
                "type": "indicator", "id": format!("indicator--{ip}"), "valid_until": until,
                "pattern": format!("[ipv4-addr:value = '{ip}']"),
            })
        };
        let objects = [
            indicator("192.0.2.1", "2026-01-01T00:00:00Z"),
            indicator("192.0.2.2", "2027-01-01T00:00:00Z"),
        ];
        let stix = read(&json!({"type": "bundle", "objects": objects}).to_string()).unwrap();
        assert_eq!(
            [find(&stix, "ip", "192.0.2.1"), find(&stix, "ip", "192.0.2.2")],
            ["", "192.0.2.2"]
        );
        let commented = read(&format!("// a feed\n{}", json!(objects))).unwrap();
        assert_eq!((commented.indicators, commented.expires_at), (1, stix.expires_at));
        let text = format!("\u{feff}{}", json!({"type": "bundle", "objects": objects}));
        let utf16: Vec<u8> = text.encode_utf16().flat_map(u16::to_le_bytes).collect();
        assert_eq!(read_at(&utf16, Timestamp::MAX).unwrap().indicators, 0);
        assert_eq!(stix.expires_at, "2027-01-01T00:00:00Z".parse().ok());

        let event =
            json!({"Event": {"Attribute": [{"type": "ip-dst", "value": "192.0.2.3", "to_ids": false}]}});
        assert_eq!(read(&event.to_string()).unwrap().indicators, 0);
    }

    #[tokio::test]
    async fn the_test_of_a_list_warns_of_unread_and_private_entries() {
        let files = [("list", "192.0.2.1\n10.0.0.0/8\n192.0.2.300\n")];
        let tool = crate::http::tests::mock::Tool::with_files("kind = 'list'\nfile = 'list'", &files);
        let detail = tool.preflight().await.unwrap();
        assert!(
            detail.contains("line 3 (`192.0.2.300`") && detail.contains("10.0.0.0/8"),
            "{detail}"
        );
        let answer = tool
            .call("intel.lookup", json!({"type": "ip", "value": "10.1.1.1"}))
            .await
            .unwrap();
        assert!(answer["message"].to_string().contains("private"), "{answer}");
    }

    #[tokio::test]
    async fn a_broken_entry_of_a_feed_does_not_keep_the_others_out() {
        let uuid = "5e8f0b0a-0000-4000-8000-000000000001";
        let manifest = json!({uuid: {"timestamp": 1}, "generated": "today"}).to_string();
        let event =
            json!({"Event": {"Attribute": [{"type": "ip-dst", "value": "192.0.2.3", "to_ids": true}]}});
        let files = [
            ("manifest.json", manifest.as_str()),
            (&format!("{uuid}.json"), &event.to_string()),
        ];
        let tool =
            crate::http::tests::mock::Tool::with_files("kind = 'list'\nfile = 'manifest.json'", &files);
        assert!(
            tool.preflight()
                .await
                .unwrap_err()
                .message
                .contains("`generated`")
        );
        let answer = tool
            .call("intel.lookup", json!({"type": "ip", "value": "192.0.2.3"}))
            .await
            .unwrap();
        assert!(
            answer["verdict"] == "malicious" && answer["stale"] == true,
            "{answer}"
        );
    }

    #[test]
    fn a_miss_is_incomplete_if_values_were_not_read() {
        let loaded = crate::list::Loaded {
            parts: vec![read("192.0.2.1\n192.0.2.2\n203.000.113.077\n").unwrap().into()],
            fresh_at: None,
            error: None,
        };
        let ask = |ip, accept_unread| {
            let question = Question::new("ip", ip, Duration::ZERO, Duration::ZERO).unwrap();
            crate::intel::Answer::read(&json!(loaded.answer(&question, 100, accept_unread).unwrap())).unwrap()
        };
        let miss = ask("203.0.113.77", false);
        assert_eq!(miss.error.as_deref(), Some("incomplete"));
        assert!(miss.message.unwrap().contains("line 3"));
        assert_eq!(ask("203.0.113.77", true).error, None);
        assert_eq!(ask("192.0.2.1", false).error, None);
    }
}
