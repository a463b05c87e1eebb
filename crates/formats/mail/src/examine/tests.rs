use std::io::{Cursor, Write as _};

use crate::{Examined, Forwarded, delivery, examine, reporter};

const HEAD: &str =
    "From: Pay <pay@example.net>\r\nTo: Ann <ann@corp.example>\r\nSubject: Invoice 17 for Ann\r\n";
const REPORT: &str = "From: ann@corp.example\r\nSubject: Fwd: look\r\n";

fn read(mail: &str, is_report: bool) -> Examined {
    examine(mail.as_bytes(), is_report).unwrap()
}

fn multipart(head: &str, parts: &[&str]) -> String {
    let parts = parts.join("\r\n--b\r\n");
    format!("{head}Content-Type: multipart/mixed; boundary=b\r\n\r\n--b\r\n{parts}\r\n--b--\r\n")
}

#[test]
fn links_in_frames_behind_amp_and_after_the_last_part_are_found() {
    let frame = "Content-Type: text/html\r\n\r\n<iframe srcdoc='<a href=\"https://a.example/1\">'></iframe>";
    let late = "\r\nhttps://www.google.com/amp/s/b.example/2\r\n--b--\r\n--b\r\n\r\nhttps://c.example/3";
    let mut urls = read(&multipart(HEAD, &[frame, late]), false).urls;
    urls.sort();
    assert_eq!(
        urls,
        [
            "https://a.example/1",
            "https://b.example/2",
            "https://c.example/3"
        ]
    );
}

#[test]
fn a_link_is_found_however_it_is_written() {
    for (media, body) in [
        ("plain", "See (https://EVIL.example/a?b#c)."),
        ("plain", "こちらhttps://evil.example/a?b#c。から"),
        (
            "plain; format=flowed; delsp=yes",
            "> https://evil.exa \r\n> mple/a?b#c \r\nBye",
        ),
        ("plain", "hxxps://evil[.]example/a?b#c"),
        ("plain", "here<https://evil.exa\r\n mple/a?b#c>"),
        (
            "plain; format=flowed; delsp=yes",
            "https://evil.exa \r\nmple/a?b#c",
        ),
        (
            "plain\r\nContent-Transfer-Encoding: Quoted-Printable",
            "=zz https://ev=69l.exa=\r\nmple/a?b#c",
        ),
        (
            "plain",
            "https://eur01.safelinks.protection.outlook.com/?url=https%3A%2F%2Fevil.example%2Fa%3Fb%23c&data=1",
        ),
        (
            "plain",
            "https://urldefense.proofpoint.com/v2/url?u=https-3A__evil.example_a-3Fb-23c&d=1",
        ),
        (
            "plain",
            "https://urldefense.com/v3/__https://evil.example/a?b*c__;Iw!!x$",
        ),
        (
            "html",
            "<A HREF=' ht&#116;ps:\\\\evil.exa\nmple/a?b#c'>https://bank.example</a><a href=mailto:a@b.example>",
        ),
        (
            "html",
            "<base href=https://evil.example><form action='a?b#c'><img src=cid:1>",
        ),
        (
            "html",
            "<meta http-equiv=Refresh content=\"0; URL='https://evil.example/a?b#c'\">",
        ),
        (
            "html",
            "<!--[if mso]><v:rect href='https://evil.example/a?b#c'><![endif]-->",
        ),
        ("html", "<p>https://evil<b></b>.example/a?b#c</p>Bye"),
        (
            "html",
            "<style><!-- p {}</style><a href=https://evil.example/a?b#c>x</a>",
        ),
        (
            "html",
            "<title><x y='</title><a href=https://evil.example/a?b#c>x</a>",
        ),
        (
            "html",
            "<noframes><!--</noframes><a href=https://evil.example/a?b#c>x</a>",
        ),
        (
            "html",
            "<svg><style><a href='https&#58;//evil.example/a?b#c'>x</a>",
        ),
        (
            "html",
            "<!--[if x]><x y='--><a href=https://evil.example/a?b#c>x</a>",
        ),
        ("html", "<a href=#>https://evil.example/a?b#c</a>"),
        (
            "html",
            "<p style=\"background:url('https://evil.example/a?b#c')\">",
        ),
        ("plain", "(https://%65vil.example/a?b#c)"),
    ] {
        let mail = read(&format!("{HEAD}Content-Type: text/{media}\r\n\r\n{body}"), false);
        assert_eq!(mail.urls, ["https://evil.example/a?b#c"], "{body}");
        assert!(!mail.truncated, "{body}: {:?}", mail.notes);
        assert_eq!(!mail.deceptive_urls.is_empty(), body.contains("bank"), "{body}");
    }
}

#[test]
fn deceptive_links_read_as_another_site_in_any_spelling() {
    for (site, label, is_deceptive) in [
        ("evil.example", "sso.bank.example/login", true),
        ("evil.example", "Bank.com", true),
        ("evil.example", "WWW.bank.test", true),
        ("evil.example", "Sign in at (https://bank.example).", true),
        ("bank.example@evil.example", "open", true),
        ("www.bank.example", "bank.example", false),
        ("files.example", "invoice.pdf", false),
        ("files.example", "ann@corp.example", false),
        ("news.example", "Bank.com buys a rival", false),
    ] {
        let mail = format!("{HEAD}Content-Type: text/html\r\n\r\n<a href='https://{site}/'>{label}</a>");
        assert_eq!(
            !read(&mail, false).deceptive_urls.is_empty(),
            is_deceptive,
            "{label}"
        );
    }
}

#[test]
fn filler_does_not_hide_a_link() {
    let filler: String = (0..2000).map(|n| format!("https://good.example/{n} ")).collect();
    let mail = read(
        &format!("{HEAD}\r\n{filler} https://evil.example/?url=https://good.example"),
        false,
    );
    assert!(mail.truncated);
    assert_eq!(mail.urls[1], "https://evil.example/?url=https://good.example");
}

#[test]
fn an_attachment_keeps_its_bytes() {
    let part = "Content-Type: text/plain; charset=latin1; name*=utf-8''%C3%BC.txt\r\nContent-Transfer-Encoding: base64\r\n\r\n/A!0K\r\n/A";
    let mail = read(&multipart(HEAD, &[part, part]), false);
    let [file] = &mail.attachments[..] else {
        panic!("{mail:?}")
    };
    assert_eq!(
        (file.name.as_str(), &file.content[..]),
        ("ü.txt", &b"\xfc\r\n\xfc"[..])
    );
}

#[test]
fn only_a_report_gives_way_to_its_attached_mail() {
    let original = format!("{HEAD}\r\nhttps://evil.example/\r\n");
    for media in ["message/rfc822", "application/octet-stream"] {
        let report = multipart(
            REPORT,
            &[
                "\r\nhttps://corp.example/",
                &format!("Content-Type: {media}\r\n\r\n{original}"),
            ],
        );
        let mail = read(&report, true);
        assert_eq!(
            (mail.sender.as_str(), mail.forwarded),
            ("pay@example.net", Forwarded::Attached)
        );
        assert_eq!(mail.urls, ["https://evil.example/"]);
        assert_eq!(
            delivery(report.replace('\r', "").as_bytes(), true)
                .unwrap()
                .signed_text
                .unwrap(),
            original.as_bytes()
        );
        let mail = read(&report, false);
        assert_eq!(
            (mail.sender.as_str(), mail.urls.len(), mail.attachments.len()),
            ("ann@corp.example", 2, 1)
        );
    }
}

#[test]
fn an_inline_forward_names_its_sender() {
    for (media, body) in [
        (
            "plain",
            "Odd?\n---- Forwarded message ----\nFrom: Pay <pay@example.net>\nDate: today\nSubject: Hi\n\ntext",
        ),
        ("plain", "Kimden: Pay <\npay@example.net>\nKonu: Hi\n"),
        ("plain", "> Subject: \tHi\n> From: Pay [mailto:pay@example.net]\n"),
        (
            "plain",
            "*Von:* Pay <pay@example.net<mailto:pay@example.net>>\n*Betreff:* Hi\n",
        ),
        (
            "html",
            "<hr><b>De&nbsp;:</b> Pay &lt;<a href=x>pay@example.net</a>&gt;<br><b>Objet :</b>\nHi<p>text",
        ),
    ] {
        let report = format!(
            "{REPORT}Received: from a ([192.0.2.1]) by b\r\nContent-Type: text/{media}\r\n\r\n{body}"
        );
        let mail = read(&report, true);
        assert_eq!(
            (&*mail.sender, &*mail.subject, mail.forwarded),
            ("pay@example.net", "Hi", Forwarded::Inline)
        );
        let delivery = delivery(report.as_bytes(), true).unwrap();
        assert!(
            delivery.hops.is_empty() && delivery.signed_text.is_none(),
            "the reporter vouches for nothing"
        );
    }
}

#[test]
fn outlook_embeds_a_mail_with_rich_text() {
    let rtf = br#"{\rtf1\fromhtml1{\*\htmltag84 <a href="https://ev\'69l.example/">}\htmlrtf http://x.example\htmlrtf0 }"#;
    let mut compressed = [&[0; 4], &(rtf.len() as u32).to_le_bytes(), b"LZFu", &[0; 4]]
        .map(|field| *field)
        .concat();
    let (literals, rest) = rtf.as_chunks::<8>();
    for group in literals {
        compressed.extend([&[0], &group[..]].concat());
    }
    compressed.extend(
        [
            &[1 << rest.len()],
            rest,
            &((207 + rtf.len() as u16) << 4).to_be_bytes(),
        ]
        .concat(),
    );
    let inner = "__attach_version1.0_#00000000/__substg1.0_3701000D";
    let mut file = cfb::CompoundFile::create(Cursor::new(Vec::new())).unwrap();
    file.create_storage_all(format!("{inner}/__attach_version1.0_#00000000"))
        .unwrap();
    file.create_stream("__properties_version1.0").unwrap();
    for (path, bytes) in [
        ("__properties_version1.0", &b""[..]),
        ("__substg1.0_007D001E", HEAD.as_bytes()),
        ("__substg1.0_10090102", &compressed),
        ("__attach_version1.0_#00000000/__substg1.0_37010102", b"MZ"),
    ] {
        file.create_stream(format!("{inner}/{path}"))
            .unwrap()
            .write_all(bytes)
            .unwrap();
    }
    let mail = examine(&file.into_inner().into_inner(), true).unwrap();
    assert_eq!(
        (&*mail.sender, &*mail.attachments[0].content),
        ("pay@example.net", &b"MZ"[..])
    );
    assert_eq!(mail.urls, ["https://evil.example/"]);
}

#[test]
fn a_campaign_ignores_names_numbers_and_paths() {
    let hash = |head: &str, link: &str| read(&format!("{head}\r\nhttps://{link}"), false).campaign_hash;
    let other = HEAD
        .replace("Ann", "Bob")
        .replace("ann@", "bob@")
        .replace("17", "A9");
    assert_eq!(hash(HEAD, "evil.example/1"), hash(&other, "evil.example/2"));
    assert_ne!(hash(HEAD, "evil.example/1"), hash(HEAD, "other.example/1"));
}

#[test]
fn endless_and_damaged_mails_say_what_is_missing() {
    assert!(
        read(
            &format!("{HEAD}Content-Type: message/rfc822\r\n\r\n").repeat(5000),
            false
        )
        .truncated
    );
    assert!(read(&multipart(HEAD, &["\r\nx"; 2000]), false).truncated);
    let whole = multipart(
        HEAD,
        &[
            "Content-Transfer-Encoding: base64\r\n\r\naGk=",
            "Content-Type: text/html\r\n\r\n<a href=//ü.example>",
        ],
    );
    for end in whole.find("Content-Transfer").unwrap()..whole.len() - 2 {
        assert!(
            examine(&whole.as_bytes()[..end], true).unwrap().truncated,
            "{end}"
        );
    }
}

#[test]
fn programs_are_not_reporters() {
    let with = |header: &str| reporter(format!("{header}\r\n{REPORT}\r\n").as_bytes());
    for header in [
        "Return-Path: <>",
        "auto-submitted: Auto-Replied",
        "Precedence: bulk",
        "X-Autoreply: yes",
    ] {
        assert!(with(header).is_err(), "{header}");
    }
    assert_eq!(with("Auto-Submitted: no").unwrap(), "ann@corp.example");
    assert_eq!(
        with("Resent-From: Bob <bob@corp.example>").unwrap(),
        "bob@corp.example"
    );
}

#[test]
fn a_link_needs_no_scheme() {
    for body in [
        "Open and/or pay 10.50/month (evil.example/a).",
        "<a href=evil.example/a><img src=img/b.png><img src=c.png>",
    ] {
        let mail = read(&format!("{HEAD}Content-Type: text/html\r\n\r\n{body}"), false);
        assert_eq!(mail.urls, ["http://evil.example/a"], "{body}");
    }
}

#[test]
fn content_that_stays_encoded_counts_as_left_out() {
    for rest in [
        "\r\nbegin 644 a.exe\r\n#35IA\r\n`\r\nend",
        "\r\n> Content-Transfer-Encoding: base64\r\n>\r\n> TVph",
        "Content-Type: multipart/mixed; boundary=a\r\n\r\n--b\r\n\r\ntext",
        "\r\n-----BEGIN PGP MESSAGE-----\r\n",
        "Content-Transfer-Encoding: x-uuencode\r\n\r\n#35IA",
        "Content-Transfer-Encoding: 7bit\r\nContent-Transfer-Encoding: base64\r\n\r\naGk=",
        "Content-Type: text/plain; charset=cp037\r\n\r\ntext",
        "Content-Type: text/plain; charset=iso-2022-kr\r\n\r\ntext",
        "Content-Type: text/plain; charset=utf-16\r\n\r\nhttps://evil.example/",
        "Content-Type: text/html\r\n\r\n<!-- <a href=https://evil.example>",
        "Content-Type: text/html\r\n\r\n<a href='data:text/html;base64,aGk='>",
        "Content-Type: text/html\r\n\r\n<a href='search-ms:query=a'>",
        "Content-Type: text/html\r\n\r\n<a href='https://evil example/'>",
    ] {
        assert!(read(&format!("{HEAD}{rest}"), true).truncated, "{rest}");
    }
}

#[test]
fn a_report_of_several_mails_is_ambiguous() {
    let attached = |head: &str| format!("Content-Type: message/rfc822\r\n\r\n{head}\r\ntext\r\n");
    let (own, other) = (
        format!("\r\n{HEAD}"),
        "\r\nFrom: ceo@example.org\r\nSubject: Pay\r\n",
    );
    let is_ambiguous = |parts: &[&str]| read(&multipart(REPORT, parts), true).ambiguous;
    assert!(!is_ambiguous(&[&own]) && !is_ambiguous(&[&own, &attached(HEAD)]));
    assert!(
        is_ambiguous(&[other, &attached(HEAD)]),
        "the attachment may be a decoy"
    );
    assert!(is_ambiguous(&[&attached(HEAD), &attached(REPORT)]));
    assert!(
        is_ambiguous(&[&format!("{other}{own}")]),
        "a forward of a forward"
    );
    assert!(is_ambiguous(&[&attached(&format!("{REPORT}{own}"))]));
}

#[test]
fn raw_bytes_in_an_encoded_word_have_its_charset() {
    let word = b"=?koi8-r?Q?\xf3\xde=C5\xd4.txt?=";
    let mail = [
        &b"From: a@example.net\r\nSubject: Gr\xfc\xdfe "[..],
        word,
        b"\r\nContent-Disposition: attachment; filename=\"",
        word,
        b"\"\r\n\r\ntext",
    ];
    let mail = examine(&mail.concat(), false).unwrap();
    assert_eq!(mail.subject, "Grüße Счет.txt");
    assert_eq!(mail.attachments[0].name, "Счет.txt");
    assert!(!mail.ambiguous && !mail.truncated);
}

#[test]
fn a_doubtful_sender_or_subject_is_ambiguous() {
    for head in [
        "From: a@example.net, b@example.org",
        "From: <a@example.net> <b@example.org>",
        "From: a@example.net b@example.org",
        "From: a@example.net\r\nFrom: b@example.org",
        "From: a@example.net\r\nSubject: a\r\nSubject: b",
        "From: a@example.net\r\nSubject: =?utf-8?Q?=FC?=",
        "From: a@example.net\r\nSubject: =?utf-8?B?aGFüsbG8=?=",
    ] {
        assert!(read(&format!("{head}\r\n\r\ntext"), false).ambiguous, "{head}");
    }
    assert!(!read(&format!("{HEAD}\r\ntext"), false).ambiguous);
}

#[test]
fn a_digest_holds_mails_that_declare_no_type() {
    let inner = format!("\r\n{HEAD}Content-Disposition: attachment; filename=a.exe\r\n\r\nMZ");
    let digest = multipart(HEAD, &[&inner]).replace("/mixed", "/digest");
    let names = Vec::from_iter(read(&digest, false).attachments.into_iter().map(|file| file.name));
    assert_eq!(names, ["a.exe", "attached.eml"]);
}

#[test]
fn a_wrapped_subject_is_joined() {
    let start = "Action required: your December payslip is ready and must be";
    for (rest, expected) in [
        ("\nconfirmed\nTo: a@b.example", " confirmed"),
        ("\n\nconfirmed", ""),
    ] {
        let report = format!("{REPORT}\r\nFrom: pay@example.net\nSubject: {start}{rest}\n");
        assert_eq!(read(&report, true).subject, format!("{start}{expected}"));
    }
}

#[test]
fn links_in_the_subject_and_to_shares_and_bare_hosts_are_found() {
    for (rest, link) in [
        (
            "Subject: see https://evil.example/\r\n\r\n",
            "https://evil.example/",
        ),
        ("\r\nopen \\\\evil.example\\a", "file://evil.example/a"),
        ("\r\nhttp://0xc0.0.2.1/", "http://192.0.2.1/"),
        (
            "\r\n<http://a.example\nhttp://evil.example>",
            "http://evil.example/",
        ),
        (
            "Content-Type: text/html\r\n\r\n<a href=evil.example>x</a>",
            "http://evil.example/",
        ),
    ] {
        let mail = read(&format!("From: a@example.net\r\n{rest}"), false);
        assert_eq!(mail.urls.last().map(String::as_str), Some(link), "{rest}");
    }
}

#[test]
fn an_attachment_is_searched_for_links_or_named() {
    let link = "https://evil.example/";
    for (media, content, has_link, is_whole) in [
        (
            "text/x-amp-html",
            "<a href=https://evil.example>x</a>",
            true,
            true,
        ),
        ("text/enriched", link, true, true),
        ("a/b; name=a.ics", "URL:https://ev\r\n\til.example/", true, true),
        ("image/gif; name=a.gif", "GIF89a", false, true),
        ("application/pkcs7-signature; name=smime.p7s", "0", false, true),
        (
            "a/b; name=a.html",
            "<script>location=atob('aA==')</script>",
            false,
            false,
        ),
        ("a/b; name=a.svg", "<svg onload=go()>", false, false),
        ("text/plain; name=a.js", link, true, false),
        ("image/gif; name=a.pdf", "GIF89a%PDF", false, false),
        ("application/octet-stream; name=winmail.dat", "x", false, false),
        ("application/pkcs7-mime", "0", false, false),
    ] {
        let mail = read(
            &multipart(HEAD, &[&format!("Content-Type: {media}\r\n\r\n{content}")]),
            false,
        );
        assert_eq!(
            (mail.urls == [link], !mail.truncated),
            (has_link, is_whole),
            "{media}"
        );
        let is_named = mail
            .notes
            .iter()
            .any(|note| note.ends_with(&mail.attachments[0].name));
        assert_eq!(is_named, !is_whole, "{media}");
    }
}

#[test]
fn a_forward_is_recognised_or_ambiguous() {
    let (pay, reporter) = ("pay@example.net", "ann@corp.example");
    let wrote = "On 5/10/2026 10:00, \"Pay\" <pay@example.net> wrote:\n\n    text";
    for (subject, body, sender, is_ambiguous) in [
        ("FW: Hi", wrote, pay, false),
        (
            "[EXT] WG: Hi",
            "Am 5.10.26 um 9:31 schrieb Pay <\npay@example.net>:\n",
            pay,
            false,
        ),
        (
            "Fwd: Hi",
            "On Oct 5, 2026 at 3:36 PM, Pay\n(pay@example.net) wrote:\n",
            pay,
            false,
        ),
        (
            "Odd",
            "--- Forwarded --- De : Pay <pay@example.net>À : <a@b.example>Envoyé : 10:00 CETObjet : Hi",
            pay,
            false,
        ),
        (
            "Odd",
            "At 10:30 on 5.10.2026 from pay@example.net:\n\nFrom: pay@example.net\nSubject: Hi",
            pay,
            false,
        ),
        (
            "Fwd: Hi",
            "Oddi wrth: pay@example.net\nDyddiad: 10:00\nAt: a@b.example\nPwnc: Hi",
            pay,
            true,
        ),
        ("Hi", wrote, pay, true),
        (
            "Odd",
            "From: Pay <pay@example.net> on behalf of Bo <bo@example.org>\nSubject: Hi",
            pay,
            true,
        ),
        ("Odd", "From: Pay\nSubject: Hi", "", true),
        ("Hi", "I got this: pay at https://evil.example/", reporter, true),
        (
            "Fwd: Hi",
            &format!("{wrote}\nFrom: ceo@example.org\nSubject: Decoy"),
            pay,
            true,
        ),
    ] {
        let mail = read(&format!("From: {reporter}\nSubject: {subject}\n\n{body}"), true);
        assert_eq!(
            (&*mail.sender, &*mail.subject, mail.ambiguous),
            (sender, "Hi", is_ambiguous),
            "{body}"
        );
        assert!(!is_ambiguous || !mail.notes.is_empty(), "{body}");
    }
    assert!(!read(&format!("Resent-From: {reporter}\r\n{HEAD}\r\ntext"), true).ambiguous);
}
