//! A mail has the same headers, however it was saved.

use std::io::{Cursor, Write as _};

use mail::{Headers, MailError, OUTLOOK, RFC822, headers, parts, recognize, split_mbox};

const MAIL: &str = "From: Anna <anna@EXAMPLE.org>\r\nTo: b@example.org\r\nSubject: Grüße\r\n\
    Message-ID: <1@example.org>\r\nDate: Tue, 24 Nov 2026 10:00:00 +0000\r\n\r\nhello\r\n";
const SEPARATOR: &str = "From anna@example.org Tue Nov 24 10:00:00 2026\n";

fn expected() -> Headers {
    Headers {
        from: Some("anna@example.org".into()),
        from_all: vec!["anna@example.org".into()],
        to: vec!["b@example.org".into()],
        subject: Some("Grüße".into()),
        message_uid: Some("1@example.org".into()),
        date: Some("2026-11-24T10:00:00Z".into()),
        notes: Vec::new(),
    }
}

fn utf16(text: &str) -> Vec<u8> {
    text.encode_utf16().flat_map(u16::to_le_bytes).collect()
}

fn compound(streams: &[(&str, Vec<u8>)]) -> Vec<u8> {
    let mut file = cfb::CompoundFile::create(Cursor::new(Vec::new())).unwrap();
    for (path, bytes) in streams {
        if let Some((storage, _)) = path.split_once('/') {
            file.create_storage_all(storage).unwrap();
        }
        file.create_stream(path).unwrap().write_all(bytes).unwrap();
    }
    file.into_inner().into_inner()
}

fn property(header_bytes: usize, tag: u32, value: u64) -> Vec<u8> {
    [
        &vec![0; header_bytes][..],
        &tag.to_le_bytes(),
        &[0; 4],
        &value.to_le_bytes(),
    ]
    .concat()
}

#[test]
fn text_is_read_in_every_encoding() {
    for file in [
        MAIL.into(),
        format!("\u{feff}{MAIL}").into(),
        format!("\r\n{MAIL}").into(),
        format!("{SEPARATOR}{MAIL}").into(),
        MAIL.replace("\r\n\r\nhello\r\n", "").into(),
        MAIL.chars().map(|latin1| latin1 as u8).collect(),
        MAIL.replace('\n', "").into(),
        utf16(MAIL),
        MAIL.replace(": ", " : ").into(),
        MAIL.replace("<anna@EXAMPLE.org>", "[mailto:anna@example.org]")
            .into(),
        format!("{}  \n{MAIL}<?xml", MAIL.len()).into(),
        format!("{SEPARATOR}>{SEPARATOR}{MAIL}").into(),
        utf16(&format!("\u{feff}{MAIL}")),
    ] {
        assert_eq!(recognize(&file), Some(RFC822), "{}", file.escape_ascii());
        assert_eq!(headers(&file).unwrap(), expected(), "{}", file.escape_ascii());
    }
}

#[test]
fn subjects_are_decoded_from_any_charset() {
    for (file, subject) in [
        (&b"Subject: =?shift_jis?Q?=93=FA=96=7B?=\n"[..], "日本"),
        (b"Subject: =?CP932?Q?=93=FA=96=7B?=\n", "日本"),
        (b"Subject: =?gb2312?Q?=D6=D0=CE=C4?=\n", "中文"),
        (
            b"Subject: Re: =?utf-8?Q?Gr=C3?=\r\n =?UTF-8?B?vMM=?= =?utf-8?Q?=9Fe?= =?latin1?Q?_=E0?= =?\n",
            "Re: Grüße à =?",
        ),
        (
            b"Subject: =?iso-2022-jp?B?GyRCRnwbKEI=?= =?iso-2022-jp?B?GyRCS1wbKEI=?=\n",
            "日本",
        ),
        (
            b"Subject: \xc4\xe0\nContent-Type: text/plain; charset=windows-1251\n",
            "Да",
        ),
    ] {
        assert_eq!(headers(file).unwrap().subject.as_deref(), Some(subject));
    }
}

#[test]
fn both_senders_are_reported() {
    let read = headers(format!("From: boss@example.org\r\n{MAIL}").as_bytes()).unwrap();
    assert_eq!(read.from_all, ["boss@example.org", "anna@example.org"]);
    assert!(read.notes[0].contains("boss@example.org, anna@example.org"));
    let read = headers(format!("From: CEO\r\n{MAIL}").as_bytes()).unwrap();
    assert!(read.notes[0].contains("without an address"));
}

#[test]
fn an_invalid_date_is_left_out() {
    for date in [
        "30 Feb 2026 10:00:00 +0000",
        "24 Nov 2026 25:61:00 +0000",
        "yesterday",
        "24 Nov 2026 10:00:00 IST",
        "24 Nov 2026 10:00:00",
    ] {
        let read = headers(format!("Subject: a\nDate: {date}\n").as_bytes()).unwrap();
        assert_eq!(read.date, None, "{date}");
        assert!(read.notes[0].contains("Date"), "{date}");
    }
}

#[test]
fn other_files_are_no_mails() {
    let document = compound(&[("WordDocument", vec![1])]);
    for file in [
        &b""[..],
        b"\x7fELF\x02",
        b"{\"a\": 1}",
        b"just words\r\n\r\n",
        &document,
        &document[..600],
    ] {
        assert_eq!(recognize(file), None);
        assert!(headers(file).is_err());
    }
    assert_eq!(recognize(b"Date: Monday\nSubject: ask a@example.org\n"), None);
    assert_eq!(recognize(b"from: 1\nto: 5\n"), None);
}

#[test]
fn an_mbox_is_split_only_at_its_separators() {
    let body = "\nFrom now on pay here\nIBAN: 1\n";
    let mbox = format!("{SEPARATOR}{MAIL}>From me\n{body}\n{SEPARATOR}{MAIL}\n");
    assert_eq!(
        split_mbox(mbox.as_bytes()),
        [format!("{MAIL}From me\n{body}").as_bytes(), MAIL.as_bytes()]
    );
    assert!(matches!(headers(mbox.as_bytes()), Err(MailError::Several)));
    assert!(split_mbox(format!("{MAIL}{mbox}").as_bytes()).is_empty());
}

#[test]
fn outlook_mails_are_read_with_and_without_transport_headers() {
    let received = compound(&[
        ("__properties_version1.0", vec![0; 32]),
        ("__substg1.0_007D001F", utf16(MAIL)),
    ]);
    let internal = compound(&[
        (
            "__properties_version1.0",
            property(32, 0x0039_0040, 134_399_880_000_000_000),
        ),
        ("__substg1.0_0037001E", b"Gr\xfc\xdfe\0".into()),
        ("__substg1.0_0065001F", utf16("/O=EXAMPLE/CN=ANNA")),
        ("__substg1.0_5D01001F", utf16("anna@example.org")),
        ("__substg1.0_1035001F", utf16("<1@example.org>")),
        (
            "__recip_version1.0_#00000000/__properties_version1.0",
            property(8, 0x0c15_0003, 1),
        ),
        (
            "__recip_version1.0_#00000000/__substg1.0_39FE001F",
            utf16("b@example.org"),
        ),
        (
            "__recip_version1.0_#00000001/__properties_version1.0",
            property(8, 0x0c15_0003, 2),
        ),
        (
            "__recip_version1.0_#00000001/__substg1.0_39FE001F",
            utf16("copy@example.org"),
        ),
    ]);
    for file in [received, internal] {
        assert_eq!(recognize(&file), Some(OUTLOOK));
        assert_eq!(headers(&file).unwrap(), expected());
    }
}

#[test]
fn dates_keep_their_hour_and_zone() {
    for (date, expected) in [
        ("Tue, 1 Jul 2025 08:30:00 CEST", "08:30:00+02:00"),
        ("1 Jul 25 8:30 PM +0100 (BST)", "20:30:00+01:00"),
        ("1 Jul 125 12:30 AM EST", "00:30:00-05:00"),
        ("1 Jul 2025 08:30:07 GMT+0530", "08:30:07+05:30"),
    ] {
        let read = headers(format!("Date: {date}\n").as_bytes()).unwrap();
        assert_eq!(read.date, Some(format!("2025-07-01T{expected}")));
    }
}

#[test]
fn parts_are_decoded_and_have_no_envelope() {
    let mime = "From: a@example.org\nSubject: s\nContent-Type: multipart/mixed; boundary=b\n\n\
        --b\nContent-Transfer-Encoding: quoted-printable\n\nid=3D=\n5\n\
        --b\nContent-Type: application/zip; name=a.zip\nContent-Transfer-Encoding: base64\n\naGk=\n--b--\n";
    let outlook = compound(&[
        ("__properties_version1.0", vec![0; 32]),
        ("__substg1.0_1000001F", utf16("id=5")),
        ("__attach_version1.0_#00000000/__substg1.0_37010102", b"hi".into()),
    ]);
    for (file, expected) in [
        (mime.as_bytes(), "subject: s, body: id=5, a.zip: hi"),
        (&outlook, "body: id=5, attachment: hi"),
        (
            b"From: a@example.org\nSubject: s\nIP: 192.0.2.1\n",
            "subject: s, text: IP: 192.0.2.1",
        ),
        (b"192.0.2.1", ""),
    ] {
        let parts = parts(file).unwrap().into_iter();
        let texts: Vec<_> = parts
            .map(|(name, content)| format!("{name}: {}", content.trim_ascii().escape_ascii()))
            .collect();
        assert_eq!(texts.join(", "), expected);
    }
}

#[test]
fn an_outlook_file_that_was_converted_as_text_is_refused() {
    let file = b"\xd0\xcf\x11\xe0\xa1\xb1\x1a\xe1\0\0\nFrom: eve@evil.example\nSubject: x\n\n";
    let latin1: String = file.iter().copied().map(char::from).collect();
    for converted in [latin1, String::from_utf8_lossy(file).into_owned()] {
        assert!(matches!(
            mail::headers(converted.as_bytes()),
            Err(mail::MailError::Converted)
        ));
        assert!(matches!(
            mail::examine(converted.as_bytes(), false),
            Err(mail::MailError::Converted)
        ));
    }
}
