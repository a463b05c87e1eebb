//! Opens mails, archives and documents, and reads each of their parts as a list.

use super::archive::{self, Budget};
use super::document::Document;
use super::{Part, decode, markup, read_text, workbook, xml};
use crate::collector::Collector;
use crate::{ReadError, Unpack};

/// Containers may be nested this deep.
const DEPTH_MAX: usize = 8;
/// How the names of the files with the text of Word and OpenDocument begin, in the order in which they are read.
#[rustfmt::skip]
const TEXTS: [&str; 8] = [
    "word/document", "word/footnotes", "word/endnotes", "word/comments.", "word/header", "word/footer", "content.xml",
    "styles.xml",
];
const IMAGES: &[&[u8]] = &[b"\x89PNG", b"\xff\xd8\xff", b"GIF8", b"II*\0", b"MM\0*"];

pub(crate) fn read(
    content: &[u8],
    columns: &[String],
    unpack: Unpack,
    out: &mut Collector<'_>,
) -> Result<(), ReadError> {
    Reader {
        columns,
        unpack,
        budget: Budget::new(),
    }
    .file(content, 0, out)
}

struct Reader<'a> {
    columns: &'a [String],
    unpack: Unpack,
    budget: Budget,
}

impl Reader<'_> {
    fn file(&mut self, content: &[u8], depth: usize, out: &mut Collector<'_>) -> Result<(), ReadError> {
        if depth > DEPTH_MAX {
            return Err(ReadError::Format("nested too deeply", "unpack it"));
        }
        if content.starts_with(b"\x1f\x8b") {
            let content = archive::gunzip(content, &mut self.budget)?;
            return self.file(&content, depth + 1, out);
        }
        let parts = if content.starts_with(b"PK\x03\x04") {
            self.zip(content, out)?
        } else {
            (self.unpack)(content).map_err(ReadError::Unpack)?
        };
        if !parts.is_empty() {
            return read_each(parts, out, |part, out| self.file(part, depth + 1, out));
        }
        let text = decode::text(content, out)?;
        if markup::is_html(&text) {
            out.note("only the visible text of a web page is read, not the targets of its links");
            let mut page = Document::default();
            markup::read_html(&text, out, &mut |token| page.add(token, &mut self.budget))?;
            read_each(page.into_parts(&mut self.budget)?, out, |part, out| {
                read_text(&decode::text(part, out)?, self.columns, out)
            })
        } else if markup::is_xml(&text) {
            xml::read(&text, self.columns, out)
        } else {
            read_text(&text, self.columns, out)
        }
    }

    /// Office files are ZIP archives of XML.
    fn zip(&mut self, content: &[u8], out: &mut Collector<'_>) -> Result<Vec<Part>, ReadError> {
        let mut files = archive::unzip(content, &mut self.budget, out)?;
        let has = |wanted: &str| files.iter().any(|(name, _)| name == wanted);
        let mut parts = if has("xl/workbook.xml") {
            workbook::sheets(&files, &mut self.budget, out)?
        } else if has("word/document.xml") || (has("mimetype") && has("content.xml")) {
            let mut document = Document::default();
            let named = |start: &'static str| files.iter().filter(move |(name, _)| name.starts_with(start));
            for (name, content) in TEXTS.into_iter().flat_map(named) {
                let xml = values::text::decode_lossy(content);
                // OpenDocument keeps headers and footers among its styles.
                let pages = xml
                    .split("office:master-styles>")
                    .nth(1)
                    .map(|pages| format!("<r>{pages}r>"));
                let xml = if name == "styles.xml" {
                    pages.unwrap_or_default().into()
                } else {
                    xml
                };
                markup::read_xml(&xml, out, &mut |token| document.add(token, &mut self.budget))?;
                document.add(markup::Token::Text("\n"), &mut self.budget)?;
            }
            document.into_parts(&mut self.budget)?
        } else if has("[Content_Types].xml") {
            return Err(ReadError::Format(
                "an unsupported kind of Office file",
                "save it as .xlsx, .docx or CSV",
            ));
        } else {
            files.retain(|(name, _)| !name.starts_with("__MACOSX/") && !name.ends_with(".DS_Store"));
            return Ok(files);
        };
        parts.extend(
            files
                .into_iter()
                .filter(|(name, _)| name.contains("/embeddings/")),
        );
        Ok(parts)
    }
}

/// A part that cannot be read is unread, and does not stop the others. Its error counts if no part has an indicator.
fn read_each(
    parts: Vec<Part>,
    out: &mut Collector<'_>,
    mut read: impl FnMut(&[u8], &mut Collector<'_>) -> Result<(), ReadError>,
) -> Result<(), ReadError> {
    let outer = out.part.clone();
    let mut failure = None;
    for (name, content) in parts {
        out.part = format!("{outer}{name}, ");
        if IMAGES.iter().any(|magic| content.starts_with(magic)) {
            out.leave_out(&"", &name, "an image");
            continue;
        }
        match read(&content, out) {
            Ok(()) => {}
            Err(error @ ReadError::UnpacksTooLarge) => return Err(error),
            Err(error @ ReadError::NoColumn { .. }) => {
                out.leave_out(&"", &name, &error);
                failure = Some(error);
            }
            Err(error) => {
                out.mark_unread(&"", &format!("all of {name}"), &error);
                failure = Some(ReadError::Unpack(format!("{name}: {error}")));
            }
        }
    }
    out.part = outer;
    out.report.format = "parts";
    failure
        .filter(|_| out.part.is_empty() && out.is_empty())
        .map_or(Ok(()), Err)
}
