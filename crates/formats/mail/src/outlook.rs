//! Outlook's `.msg` (MS-OXMSG): a compound file with one stream for each text property.

mod content;
mod rtf;

use std::io::{self, Cursor, Read as _};

use cfb::CompoundFile;
use jiff::Timestamp;
use jiff::tz::Offset;
use mail_parser::decoders::charsets::map::charset_decoder;

use crate::{HEADERS_BYTES_MAX, Headers, Part, date, rfc822};

pub(crate) use content::read;

/// The first bytes of every compound file.
pub(crate) const SIGNATURE: &[u8] = b"\xd0\xcf\x11\xe0\xa1\xb1\x1a\xe1";

/// Whether the file begins with the signature after it was read as Latin-1 or as damaged UTF-8, and saved as UTF-8.
pub(crate) fn was_converted(file: &[u8]) -> bool {
    let start = file.strip_prefix("\u{feff}".as_bytes()).unwrap_or(file);
    let as_latin1: String = SIGNATURE.iter().copied().map(char::from).collect();
    let as_utf8 = String::from_utf8_lossy(&SIGNATURE[..SIGNATURE.len() - 1]);
    start.starts_with(as_latin1.as_bytes()) || start.starts_with(as_utf8.as_bytes())
}

/// The stream of the properties with a fixed size.
const PROPERTIES: &str = "__properties_version1.0";
const RECIPIENT_PREFIX: &str = "__recip_version1.0_";
/// Recipients that the format allows.
const RECIPIENTS_MAX: usize = 2_048;

// Property ids.
const SUBJECT: u16 = 0x0037;
const SUBMIT_TIME: u16 = 0x0039;
const TRANSPORT_HEADERS: u16 = 0x007d;
const RECIPIENT_TYPE: u16 = 0x0c15;
const MESSAGE_ID: u16 = 0x1035;
const ATTACHMENT_NAME: u16 = 0x3707;
const CODE_PAGE: u16 = 0x3ffd;
/// The represented sender, then the actual one; of each the SMTP address first.
const SENDER_ADDRESSES: &[u16] = &[0x5d02, 0x0065, 0x5d01, 0x0c1f];
const RECIPIENT_ADDRESSES: &[u16] = &[0x39fe, 0x3003];

/// The recipient type of `To`, in its low byte.
const TO: u8 = 1;
/// Windows counts time from 1601, in steps of 100 ns.
const SECONDS_1601_TO_1970: i64 = 11_644_473_600;

/// Documents of Word and Excel are compound files too.
pub(crate) fn is_mail(file: &[u8]) -> bool {
    Message::open(file).is_ok()
}

pub(crate) fn headers(file: &[u8]) -> io::Result<Headers> {
    Message::open(file)?.headers("")
}

/// The subjects, bodies and attachments, also of attached mails.
pub(crate) fn parts(file: &[u8]) -> io::Result<Vec<Part>> {
    let mut message = Message::open(file)?;
    let streams: Vec<_> = message.0.walk().filter(cfb::Entry::is_stream).collect();
    if streams.iter().map(cfb::Entry::len).fold(0, u64::saturating_add) > file.len() as u64 {
        return Err(io::Error::other("its streams are larger than the file"));
    }
    let mut parts = Vec::new();
    for stream in streams {
        let path = stream.path().to_string_lossy();
        let Some((storage, tag)) = path
            .rsplit_once("/__substg1.0_")
            .filter(|_| !path.contains("__nameid"))
        else {
            continue;
        };
        let name = match tag {
            "0037001F" | "0037001E" => "subject".to_owned(),
            "1000001F" | "1000001E" | "10130102" => "body".to_owned(),
            "37010102" => message
                .text(storage, ATTACHMENT_NAME)?
                .unwrap_or_else(|| "attachment".to_owned()),
            _ => continue,
        };
        let mut content = if tag.ends_with("001F") {
            vec![0xff, 0xfe]
        } else {
            Vec::new()
        };
        message.0.open_stream(stream.path())?.read_to_end(&mut content)?;
        if !tag.ends_with("0102") {
            content = values::text::decode_lossy(&content).trim_end_matches('\0').into();
        }
        parts.push((name, content));
    }
    if !parts.iter().any(|(name, _)| name == "body") && message.0.is_stream("__substg1.0_10090102") {
        return Err(io::Error::other("its body is only in rich text"));
    }
    Ok(parts)
}

/// An open mail. In its methods, the storage `""` is the mail itself.
struct Message<'a>(CompoundFile<Cursor<&'a [u8]>>);

impl<'a> Message<'a> {
    fn open(file: &'a [u8]) -> io::Result<Message<'a>> {
        let compound = CompoundFile::open(Cursor::new(file))?;
        match compound.is_stream(PROPERTIES) {
            true => Ok(Message(compound)),
            false => Err(io::Error::other("it is a document of another program")),
        }
    }

    /// The headers with which the mail arrived. A mail that never left its server has only properties.
    fn headers(&mut self, storage: &str) -> io::Result<Headers> {
        let transport = self.text(storage, TRANSPORT_HEADERS)?;
        let mut headers = transport
            .and_then(|text| rfc822::headers(text.trim_start().as_bytes()))
            .unwrap_or_default();
        if headers.from_all.is_empty() {
            headers.from_all.extend(self.address(storage, SENDER_ADDRESSES)?);
            if headers.from_all.is_empty() {
                headers
                    .notes
                    .push("the mail has no internet address of its sender".to_owned());
            }
            let sent = self.number(storage, SUBMIT_TIME)?;
            let sent = sent.and_then(|steps| {
                Timestamp::from_second((steps / 10_000_000) as i64 - SECONDS_1601_TO_1970).ok()
            });
            headers.date = headers
                .date
                .or(sent.and_then(|sent| date::rfc3339(sent, Offset::UTC)));
        }
        if headers.to.is_empty() {
            headers.to = self.recipients(storage)?;
        }
        headers.subject = headers.subject.or(self.text(storage, SUBJECT)?);
        let id = self.text(storage, MESSAGE_ID)?;
        headers.message_uid = headers
            .message_uid
            .or(id.map(|id| id.trim_matches(['<', '>', ' ']).to_owned()));
        Ok(headers)
    }

    /// The paths of a mail's recipients or attachments.
    fn storages(&self, storage: &str, prefix: &str) -> io::Result<Vec<String>> {
        let entries = self
            .0
            .read_storage(format!("{storage}/"))?
            .filter(|entry| entry.name().starts_with(prefix));
        Ok(entries
            .take(RECIPIENTS_MAX)
            .map(|entry| format!("{storage}/{}", entry.name()))
            .collect())
    }

    fn recipients(&mut self, storage: &str) -> io::Result<Vec<String>> {
        let mut addresses = Vec::new();
        for storage in self.storages(storage, RECIPIENT_PREFIX)? {
            if self
                .number(&storage, RECIPIENT_TYPE)?
                .is_none_or(|kind| kind as u8 == TO)
            {
                addresses.extend(self.address(&storage, RECIPIENT_ADDRESSES)?);
            }
        }
        Ok(addresses)
    }

    /// The first of these properties with an internet address. Exchange also writes directory names there.
    fn address(&mut self, storage: &str, ids: &[u16]) -> io::Result<Option<String>> {
        for id in ids {
            if let Some(address) = self.text(storage, *id)?.filter(|text| text.contains('@')) {
                return Ok(Some(address));
            }
        }
        Ok(None)
    }

    /// A text is stored as UTF-16 (type 001F), or in the mail's code page (type 001E).
    fn text(&mut self, storage: &str, id: u16) -> io::Result<Option<String>> {
        let text = if let Some(bytes) = self.stream(&format!("{storage}/__substg1.0_{id:04X}001F"))? {
            let units: Vec<u16> = bytes
                .as_chunks()
                .0
                .iter()
                .copied()
                .map(u16::from_le_bytes)
                .collect();
            String::from_utf16_lossy(&units)
        } else if let Some(bytes) = self.stream(&format!("{storage}/__substg1.0_{id:04X}001E"))? {
            let bytes = bytes.strip_suffix(&[0]).unwrap_or(&bytes);
            decode(bytes, self.number("", CODE_PAGE)?.unwrap_or_default() as u32)
        } else {
            return Ok(None);
        };
        Ok(Some(text.trim_end_matches('\0').to_owned()).filter(|text| !text.is_empty()))
    }

    /// After a header, each property has 16 bytes: type (2), id (2), flags (4), value (8).
    fn number(&mut self, storage: &str, id: u16) -> io::Result<Option<u64>> {
        let header_bytes = match storage {
            "" => 32,
            _ if storage.ends_with(content::EMBEDDED) => 24,
            _ => 8,
        };
        let bytes = self
            .stream(&format!("{storage}/{PROPERTIES}"))?
            .unwrap_or_default();
        let (entries, _) = bytes.get(header_bytes..).unwrap_or_default().as_chunks::<16>();
        let entry = entries.iter().find(|entry| entry[2..4] == id.to_le_bytes());
        Ok(entry
            .and_then(|entry| entry.last_chunk())
            .copied()
            .map(u64::from_le_bytes))
    }

    fn stream(&mut self, path: &str) -> io::Result<Option<Vec<u8>>> {
        if !self.0.is_stream(path) {
            return Ok(None);
        }
        // Streams may share their sectors, so thousands of recipients could each claim a large one.
        let bytes_max = if path.contains(RECIPIENT_PREFIX) {
            4 << 10
        } else {
            2 * HEADERS_BYTES_MAX as u64
        };
        let mut bytes = Vec::new();
        self.0
            .open_stream(path)?
            .take(bytes_max)
            .read_to_end(&mut bytes)?;
        Ok(Some(bytes))
    }
}

/// Decodes text in a code page of Windows. That of an unknown one is read as UTF-8 or Windows-1252.
fn decode(bytes: &[u8], code_page: u32) -> String {
    let charset = match code_page {
        932 => "shift_jis".to_owned(),
        936 | 54936 => "gbk".to_owned(),
        949 | 51949 => "euc-kr".to_owned(),
        950 => "big5".to_owned(),
        20866 => "koi8-r".to_owned(),
        28591..=28606 => format!("iso-8859-{}", code_page - 28590),
        50220..=50222 => "iso-2022-jp".to_owned(),
        other => format!("windows-{other}"),
    };
    match charset_decoder(charset.as_bytes()) {
        Some(decode) => decode(bytes),
        None => values::text::decode_lossy(bytes).into_owned(),
    }
}
