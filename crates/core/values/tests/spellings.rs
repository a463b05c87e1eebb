//! The spellings that are read, and the causes with which others are refused.

use proptest::prelude::*;
use serde_json::json;
use values::Kind::{Cidr, Domain, Duration, Email, Host, Ip, Md5, Sha1, Sha256, Size, Timestamp, Url};
use values::text::{decode, decode_lossy};
use values::{Kind, config, parse};

#[track_caller]
fn same(kind: Kind, canonical: &str, spellings: &[&str]) {
    for spelling in spellings.iter().chain([&canonical]) {
        for text in [spelling.to_string(), format!("\u{feff} \"{spelling}\"\u{a0}\r\n")] {
            let parsed = parse(kind, &text).unwrap();
            assert_eq!(
                (parsed.text.as_str(), parsed.was_defanged),
                (canonical, false),
                "{text:?}"
            );
        }
    }
}

#[test]
fn an_empty_path_can_be_filled_in() {
    for (url, expected) in [
        ("https://a.example", "https://a.example/"),
        ("https://a.example:8443?q=/", "https://a.example:8443/?q=/"),
        ("https://a.example/b", "https://a.example/b"),
        ("s3://bucket", "s3://bucket"),
    ] {
        assert_eq!(values::url_with_path(url), expected);
    }
}

#[test]
fn hashes() {
    for (kind, prefix, bytes) in [
        (Sha256, "SHA-256: ", 32),
        (Sha256, "sha256:", 32),
        (Sha1, "0x", 20),
        (Md5, "MD5=", 16),
    ] {
        let upper = vec!["A7"; bytes];
        same(
            kind,
            &"a7".repeat(bytes),
            &[
                &upper.concat(),
                &upper.join(":"),
                &format!("{prefix}{}", upper.concat()),
            ],
        );
    }
}

#[test]
fn addresses_and_names() {
    same(Ip, "192.0.2.1", &["::FFFF:192.0.2.1", "192.0.2.1/32"]);
    same(Ip, "2001:db8::1", &["[2001:DB8::1]", "2001:0db8:0:0:0:0:0:0001"]);
    same(Ip, "::", &["[::]"]);
    same(
        Cidr,
        "192.0.2.0/24",
        &["192.0.2.0 /24", "192.0.2.0/255.255.255.0", "::ffff:192.0.2.0/120"],
    );
    same(Cidr, "192.0.2.5/24", &["192.0.2.5/255.255.255.0"]);
    same(Cidr, "2001:db8::1/128", &["[2001:DB8::1]"]);
    same(Host, "web-1.example", &["WEB-1.Example."]);
    same(Host, "::1", &["[0::1]"]);
    same(Domain, "xn--bcher-kva.example", &["BÜCHER.example."]);
    same(
        Email,
        "a+b@example.org",
        &[
            "Lee, Ann <A+b@Example.ORG>",
            "<mailto:a+b@example.org>",
            "mailto:a+b@example.org?subject=x",
            "SMTP:a+b@example.org",
            "(a+b@example.org)",
            "[a+b@example.org]",
        ],
    );
    for damaged in ["a@example.org)", "a@example.org:", "a@b.example@c.example"] {
        assert!(parse(Email, damaged).is_err(), "{damaged}");
    }
    same(
        Timestamp,
        "2026-01-31T03:00:00Z",
        &["Sat Jan 31 03:00:00 UTC 2026", "2026-01-31 04:00:00 UTC+01:00"],
    );
}

#[test]
fn a_url_requests_what_it_did() {
    same(
        Url,
        "https://example.org",
        &["HTTPS://Example.ORG:443", "<https://example.org>"],
    );
    same(Url, "http://[::1]:443?Q", &["http://[0::1]:443?Q"]);
    for url in [
        "https://Ann:P(at)w@example.org./A/../%2f//ü?q=a[.]b&Z=(at)#F",
        "http://example.org\\@Other.example/",
        "http://010.0.0.1/",
        "s3://Bucket",
    ] {
        same(Url, url, &[]);
    }
}

#[test]
fn durations_sizes_and_times() {
    same(
        Duration,
        "1h30m",
        &["90min", "1.5 Hours", "PT1H30M", "pt90m", "1 hour 30 min", "1H30M"],
    );
    same(Duration, "24h", &["1d", "P1D"]);
    same(Duration, "7d", &["1 week", "168h", "P6DT24H"]);
    same(Size, "10000000", &["10 MB", "10mb", "10000000 bytes"]);
    same(Size, "1610612736", &["1.5 GiB"]);
    same(Size, "1126", &["1.1KiB"]);
    let times = [
        "2026-12-22T11:00:00.000+01:00",
        "2026-12-22 10:00 UTC",
        "2026-12-22 11:00 +01:00",
        "Tue, 22 Dec 2026 05:00:00 -0500",
    ];
    same(Timestamp, "2026-12-22T10:00:00Z", &times);
}

#[test]
fn defanged_values_are_marked() {
    for (kind, text, canonical) in [
        (
            Url,
            "hXXps[://]evil[.]example/a[.]exe",
            "https://evil.example/a.exe",
        ),
        (Url, "hxxp://evil.example/", "http://evil.example/"),
        (Ip, "1.2.3[.]4", "1.2.3.4"),
        (Ip, "2001[:]db8[:][:]1", "2001:db8::1"),
        (Email, "eve [AT] evil(dot)example", "eve@evil.example"),
        (Domain, "evil[[.]]example", "evil.example"),
    ] {
        let parsed = parse(kind, text).unwrap();
        assert_eq!((parsed.text.as_str(), parsed.was_defanged), (canonical, true));
    }
}

#[test]
fn refusals_name_the_cause() {
    let md5 = "a".repeat(32);
    for (kind, text, cause) in [
        (Sha256, md5.as_str(), "like an MD5"),
        (Sha256, &format!("{md5} {md5}"), "several parts"),
        (Sha256, &format!("md5:{md5}{md5}"), "another algorithm"),
        (Ip, "010.0.0.1", "octal"),
        (Ip, "[::1]:443", "port"),
        (Ip, "fe80::1%eth0", "zone"),
        (Ip, "10.0.0.1/8", "network"),
        (Ip, "\u{1b}[2J", "`\\u{1b}[2J`"),
        (Cidr, "10.0.0.1/0.0.0.0", "prefix length"),
        (Url, "example.org", "scheme"),
        (Email, "a@example.org,b@example.org", "one address"),
        (Email, "a@example.org <b@example.org>", "several addresses"),
        (Domain, "1.2.3.4", "top-level"),
        (Duration, "1 month", "differ in length"),
        (Duration, "P1M", "differ in length"),
        (Duration, "1M", "minutes or months"),
        (Duration, "90", "needs a unit"),
        (Duration, "1:30", "hours or minutes"),
        (Duration, "0.5ms", "whole number"),
        (Duration, "36501d", "too long"),
        (Size, "1,5 GB", "comma"),
        (Size, "10M", "`MB` or `MiB`"),
        (Size, "1.000", "must be whole"),
        (Size, &format!("{}.5TiB", "9".repeat(50)), "too large"),
        (Timestamp, "2026-12-22 10:00", "no time zone"),
        (Timestamp, "2026-12-22", "no time zone"),
        (Timestamp, "03/04/2026", "day and month"),
        (Timestamp, "Tue, 22 Dec 2026 10:00:00 CST", "several offsets"),
    ] {
        let error = parse(kind, text).expect_err(text).to_string();
        assert!(error.contains(cause), "{error}");
    }
}

#[test]
fn text_is_read_in_utf8_and_utf16() {
    let text = "first line\nsecond ü 🦀\n";
    for saved in [text.to_owned(), format!("\u{feff}{text}")] {
        let little = saved.encode_utf16().flat_map(u16::to_le_bytes).collect();
        let big = saved.encode_utf16().flat_map(u16::to_be_bytes).collect();
        for bytes in [saved.into_bytes(), little, big] {
            assert_eq!(decode(&bytes).unwrap(), text);
            assert_eq!(decode_lossy(&bytes), text);
        }
    }
    assert_eq!(decode(b"a\n\xfc").unwrap_err().line, 2);
    assert_eq!(decode(b"\xff\xfea\0\n\0b").unwrap_err().line, 2);
    assert_eq!(decode(b"\xff\xfe\0\0a\0\0\0").unwrap_err().line, 1);
    assert_eq!(decode_lossy(b"\xfc \x80 \xc3\xa4"), "ü € ä");
}

#[test]
fn json_has_no_name_twice() {
    let value = json!({"a": [null, true, -1, u64::MAX, 0.1, "\n", {"a": 1}]});
    assert_eq!(values::json::parse(&format!("\u{feff}{value}")).unwrap(), value);
    let error = values::json::parse("[{\"a\": 1,\n\"\\u0061\": 2}]").unwrap_err();
    assert!(
        error.to_string().contains("`a` is given twice at line 2"),
        "{error}"
    );
}

#[test]
fn configuration_takes_numbers_and_text() {
    assert_eq!(config::milliseconds(json!(50)).unwrap(), 50);
    assert_eq!(config::milliseconds(json!("5 s")).unwrap(), 5_000);
    assert_eq!(config::days(json!("2 weeks")).unwrap(), 14);
    assert_eq!(config::bytes::<_, u64>(json!("1 KiB")).unwrap(), 1_024);
    assert!(config::days(json!("36h")).is_err());
    assert!(config::milliseconds(json!(-1)).is_err());
}

proptest! {
    #[test]
    fn a_canonical_spelling_does_not_change(
        text in r"(hxxp://|HTTP://|PT|a@)?([0-9]{1,3}|[aHdmsÜ./:@ -]|\[\.\]|::|MiB|10\.0\.0\.1|:80){1,7}"
    ) {
        for kind in [Sha256, Ip, Cidr, Url, Email, Domain, Host, Duration, Size, Timestamp] {
            if let Ok(first) = parse(kind, &text) {
                prop_assert_eq!(parse(kind, &first.text).map(|again| again.text), Ok(first.text));
            }
        }
    }
}

#[test]
fn typed_labels_get_their_canonical_spelling() {
    assert_eq!(values::canonical_label("[2001:DB8:0::1]"), "2001:db8::1");
    assert_eq!(values::canonical_label("evil[.]example"), "evil.example");
    assert_eq!(values::canonical_label("soc@Example.ORG"), "soc@example.org");
    for text in ["Production", "v1.2", "EU.West", "90min", "SOC <soc@example.org>"] {
        assert_eq!(values::canonical_label(text), text);
    }
}

#[test]
fn blank_lines_are_no_part_of_a_secret() {
    for (file, secret) in [
        ("pw\r\n \n", "pw"),
        (" \n p w \n", " p w "),
        ("a\nb", "a\nb"),
        ("\n", ""),
    ] {
        assert_eq!(values::text::trim_blank_lines(file), secret, "{file:?}");
    }
}

#[test]
fn a_mail_address_may_have_a_quoted_name_and_a_comment() {
    for text in [
        "\"boss@example.com\" <eve@example.org>",
        "eve@example.org (Eve)",
        "Eve <eve@example.org> (x)",
    ] {
        assert_eq!(parse(Email, text).unwrap().text, "eve@example.org", "{text}");
    }
    for text in [
        "a@example.org (b@example.org)",
        "\"A\" <a@example.org>, \"B\" <b@example.org>",
    ] {
        assert!(parse(Email, text).is_err(), "{text}");
    }
}
