//! Indicators in the spellings that logs give them.

use indicators::{List, Set};

/// The texts are separated by spaces. Every prefix is searched too, because logs cut lines anywhere.
#[track_caller]
fn check(indicator: &str, matching: &str, others: &str) {
    let mut list = List::default();
    list.read(indicator.as_bytes(), &[]).expect("a list");
    let set = Set::decode(list.encode().expect("encoded")).expect("a set");
    for (texts, expected) in [(matching, 1), (others, 0)] {
        for text in texts.split_whitespace() {
            assert_eq!(set.find_in_text(text.as_bytes()).len(), expected, "{text}");
            assert!((0..text.len()).all(|end| set.find_in_text(&text.as_bytes()[..end]).len() <= 1));
        }
    }
}

#[test]
fn every_kind_is_found_behind_every_encoding() {
    let separators = r"\n \\t \u003c \x22 \011 #011 %20 %2F %2520 &quot; &#34; \u001b[1;31m #033[0m ^[[K \33[m \u{1b}[m “ 到";
    for value in [
        "192.0.2.7",
        "2001:db8::7",
        "evil.example",
        "eve@evil.example",
        "http://evil.example/a",
    ] {
        for separator in separators.split(' ').chain(["\x1b[31m"]) {
            let end = if separator == "%2F" { "" } else { separator };
            check(
                value,
                &format!("x{separator}{value}{end}"),
                &format!("x{separator}{value}0{end}"),
            );
        }
        check(
            value,
            &format!("-h{value} a2={}", hex::encode_upper(format!("curl {value}"))),
            "",
        );
    }
}

#[test]
fn addresses_and_names_are_found_before_ports() {
    check(
        "192.0.2.7",
        "192.0.2.7.443: 192.0.2.7.https 192.000.002.007 to...192.0.2.7 saddr=020001BBC00002070000000000000000",
        "192.0.2.70.443 1.192.0.2.7 192.0.2.7.1.2 192.0.2.7.in-addr.arpa",
    );
    check("203.0.113.7", "%20203.0.113.7", "curl%203.0.113.7");
    check(
        "2001:db8::7",
        "2001:db8::7.443: 2001:db8::7:443 peer:2001:db8::7:51234: 2001:db8::7%eth0",
        "2001:db8::7:1 2001:db8::7:beef",
    );
    check(
        "evil.example",
        r"evil.example.443 evil.example.https evil.example->x evil%2Eexample evil\.example evil[.]example",
        "evil.example.org evil.example-cdn.org not-evil.example üevil.example",
    );
}

#[test]
fn unusual_names_match_as_they_are_written() {
    check(
        "bücher.example",
        r"BÜCHER.example xn--bcher-kva.example b\u00fccher.example b%C3%BCcher.example",
        "",
    );
    check(
        "bounce=x@evil.example",
        "from=bounce=x@evil.example,",
        "x@evil.example",
    );
    check(
        "o'neil@evil.example",
        "'o'neil@evil.example' o%27neil%40evil.example",
        "neil@evil.example",
    );
}

#[test]
fn urls_match_as_servers_and_proxies_log_them() {
    check(
        "http://evil.example/a%20b?c=1&d=2",
        r"http:\/\/evil.example\/a%20b?c=1\u0026d=2 url=evil.example/a%20b?c=1&amp;d=2",
        "http://evil.example/a%20b?c=1",
    );
    check(
        "http://evil.example/a#x",
        "https://u:p@evil.example:443/a wget+http://evil.example/a+-O",
        "http://evil.example/ab ftp://evil.example/a",
    );
    check(
        "https://evil.example",
        "evil.example:443 http://evil.example?q",
        "evil.example:22 evil.example.org/",
    );
    check(
        "https://share.example/#x",
        "https://share.example/#x",
        "https://share.example/",
    );
    check("http://[2001:db8::7]/a", "[http://[2001:DB8:0::7]:80/a]", "");
    check(
        "http://evil.example/dl/",
        "http://evil.example/dl/x.sh",
        "http://evil.example/dlx",
    );
    check(
        "http://evil.example/p",
        "http://evil.example/p/",
        "http://evil.example/p/x",
    );
}

#[test]
fn a_url_is_found_in_separate_fields() {
    check(
        "http://evil.example/a",
        r#"{"hostname":"Evil.example","url":"/a?x=1"} uri=/a,host=evil.example:80"#,
        "evil.example,/b notevil.example,/a evil.exam,/a",
    );
}

#[test]
fn an_ipv4_mapped_network_matches_ipv4() {
    check("::ffff:192.0.2.0/120", "192.0.2.7", "192.0.3.7");
}
