//! The links in an attached file. Only text and HTML are opened.

use crate::html::Page;
use crate::links::Links;
use crate::tree::File;

/// The first bytes of PNG, JPEG and GIF.
const PICTURES: [&[u8]; 3] = [b"\x89PNG\r\n", b"\xff\xd8\xff", b"GIF8"];
/// Media types without a message of their own. Outlook's `multipart/signed` has been read as the body.
const SIGNATURES: [&str; 4] = [
    "application/pkcs7-signature",
    "application/x-pkcs7-signature",
    "application/pgp-signature",
    "multipart/signed",
];
/// Media types of plain text, beside `text/*`.
const REPORTS: [&str; 2] = ["message/delivery-status", "message/disposition-notification"];

/// Adds the links of a file that is not a mail. False: the file may lead somewhere else too.
///
/// The extension counts before the media type, because it decides which program opens the file.
pub(crate) fn add_links(file: &File, links: &mut Links) -> bool {
    let extension = file
        .name
        .rsplit_once('.')
        .map(|(_, end)| end.trim().to_ascii_lowercase());
    let text = || values::text::decode_lossy(&file.content);
    match (extension.as_deref(), file.media.as_str()) {
        _ if file.content.is_empty() => true,
        (Some("htm" | "html" | "shtml" | "xht" | "xhtml" | "svg"), _) => add_page(&text(), links),
        (None | Some("p7s" | "p7m" | "asc" | "sig"), media) if SIGNATURES.contains(&media) => true,
        (None | Some("png" | "jpg" | "jpeg" | "gif"), _)
            if PICTURES.iter().any(|start| file.content.starts_with(start)) =>
        {
            true
        }
        (extension, "text/html" | "text/x-amp-html" | "text/watch-html" | "image/svg+xml") => {
            add_page(&text(), links) && extension.is_none()
        }
        (Some("ics" | "vcs" | "vcf"), _) | (None, "text/calendar") => add_calendar(&text(), links),
        (Some("txt" | "text" | "url" | "csv" | "log"), _) => add_text(&text(), links),
        (extension, media) if media.starts_with("text/") || REPORTS.contains(&media) => {
            // Text with another extension may be a program.
            add_text(&text(), links) && extension.is_none()
        }
        _ => false,
    }
}

/// A browser runs the scripts of a file, and they can compute any link.
fn add_page(html: &str, links: &mut Links) -> bool {
    let page = Page::read(html);
    links.add_html(&page);
    !page.has_script
}

fn add_calendar(text: &str, links: &mut Links) -> bool {
    let unfolded = text.replace('\r', "").replace("\n ", "").replace("\n\t", "");
    let plain = unfolded
        .replace("\\n", "\n")
        .replace("\\,", ",")
        .replace("\\;", ";");
    add_text(&plain, links) && !plain.to_ascii_uppercase().contains(";ENCODING=")
}

fn add_text(text: &str, links: &mut Links) -> bool {
    links.add_text(text);
    !text.contains('\0') && !text.starts_with("{\\rt") && !text.lines().any(crate::mime::announces_encoding)
}
