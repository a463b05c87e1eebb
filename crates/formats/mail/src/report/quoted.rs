//! Finds the mails that a text quotes, by what mail programs write above them.

use crate::tree::{Body, Mail};

/// The labels that mail programs write above an inline forward, in lower case.
#[rustfmt::skip]
const LABELS: [(&str, &[&str]); 4] = [
    ("From", &["from", "von", "de", "da", "van", "från", "fra", "frá", "od", "от", "от кого", "отправитель", "від", "від кого",
        "mittente", "nadawca", "šalje", "saatja", "expeditorul", "de la", "kimden", "gönderen", "lähettäjä", "feladó", "από",
        "dari", "từ", "จาก", "من", "מאת", "差出人", "送信元", "发件人", "寄件者", "寄件人", "보낸 사람", "보낸사람"]),
    ("Subject", &["subject", "betreff", "objet", "sujet", "asunto", "assunto", "oggetto", "onderwerp", "ämne", "emne", "efni",
        "temat", "тема", "teema", "naslov", "predmet", "předmět", "zadeva", "konu", "aihe", "tárgy", "subiect", "subiectul",
        "θέμα", "subjek", "chủ đề", "เรื่อง", "الموضوع", "נושא", "件名", "主题", "主旨", "標題", "제목"]),
    ("To", &["to", "an", "à", "pour", "para", "a", "aan", "till", "til", "do", "komu", "кому", "kime", "către", "címzett",
        "vastaanottaja", "宛先", "收件人"]),
    ("Reply-To", &["reply-to", "antwort an", "répondre à"]),
];
/// No label of any language is longer.
const LABEL_CHARS_MAX: usize = 20;
/// The lines of the block of labels.
const BLOCK_LINES: usize = 8;
/// Mail programs break plain text at this column or later.
const WRAP_COLUMN_MIN: usize = 68;
/// The lines of a body that are searched.
const SEARCHED_LINES: usize = 500;
/// The part of a line that is searched.
const SEARCHED_LINE_BYTES: usize = 16 << 10;
/// A longer line is prose, and not "On DATE, SENDER wrote:".
const ATTRIBUTION_CHARS_MAX: usize = 300;
/// As in `1/1/26 1:00`.
const DATE_DIGITS_MIN: usize = 7;

/// What a text says about a mail that it quotes.
#[derive(Debug, Default)]
pub(super) struct Quoted {
    /// The value of `From`, as written.
    pub from: String,
    pub subject: Option<String>,
    /// Further header lines.
    pub others: String,
    /// The labels are in a language that is not known, so the first address was taken for the sender.
    pub is_guess: bool,
}

impl Quoted {
    /// The distinct addresses in `from`. Outlook writes two for a mail that was sent on behalf of somebody.
    pub fn senders(&self) -> Vec<String> {
        let mut senders: Vec<String> = addresses(&self.from).map(str::to_lowercase).collect();
        senders.dedup();
        senders
    }
}

/// The mails that a mail quotes, the outermost first.
pub(super) fn find(mail: &Mail) -> Vec<Quoted> {
    let mut found = mail.bodies.iter().map(|body| match body {
        Body::Text(text) => in_lines(&unwrapped_lines(text, true)),
        Body::Html(page) => in_lines(&unwrapped_lines(&page.text, false)),
    });
    found.find(|quoted| !quoted.is_empty()).unwrap_or_default()
}

fn in_lines(lines: &[String]) -> Vec<Quoted> {
    let (mut found, mut start) = (Vec::<Quoted>::new(), 0);
    while start < lines.len() {
        let block = &lines[start..lines.len().min(start + BLOCK_LINES)];
        let forms = [run_together, labelled, attributed, foreign];
        let Some((quoted, length)) = forms.into_iter().find_map(|form| form(block)) else {
            start += 1;
            continue;
        };
        // A reporter may name the sender and the time just above the forward.
        found.pop_if(|last| last.subject.is_none() && last.senders() == quoted.senders());
        found.push(quoted);
        start += length;
    }
    found
}

/// One label on each line, with a sender and a subject among them. Most programs write this.
fn labelled(block: &[String]) -> Option<(Quoted, usize)> {
    label(&block[0])?;
    let find = |wanted: &str| {
        let mut lines = block.iter().enumerate();
        lines.find_map(|(index, line)| Some((index, label(line).filter(|(name, _)| *name == wanted)?.1)))
    };
    let ((from_line, from), (subject_line, subject)) = (find("From")?, find("Subject")?);
    let header = |name: &str| Some(format!("{name}: {}\n", without_mailto(find(name)?.1)));
    let quoted = Quoted {
        from: without_mailto(from),
        subject: Some(subject.to_owned()),
        others: ["To", "Reply-To"].into_iter().filter_map(header).collect(),
        is_guess: false,
    };
    // The date and the recipients may follow.
    let last = from_line.max(subject_line);
    let is_further =
        |line: &&String| any_label(line).is_some() && !matches!(label(line), Some(("From" | "Subject", _)));
    Some((
        quoted,
        last + 1 + block[last + 1..].iter().take_while(is_further).count(),
    ))
}

/// `--- TITLE --- From: NAME <ADDRESS>To: ...Subject: TEXT`. Yahoo and AOL drop the line ends from the plain text.
fn run_together(block: &[String]) -> Option<(Quoted, usize)> {
    let (_, fields) = block[0].strip_prefix("---")?.split_once(" ---")?;
    let (_, fields) = label(fields.trim_start_matches('-')).filter(|(name, _)| *name == "From")?;
    let address = fields.find('@')?;
    let (from, rest) = fields.split_at(address + fields[address..].find('>')? + 1);
    let (_, subjects) = LABELS.iter().find(|(name, _)| *name == "Subject")?;
    let subject = rest.match_indices(':').find(|(colon, _)| {
        let before =
            rest[rest.floor_char_boundary(colon.saturating_sub(4 * LABEL_CHARS_MAX))..*colon].to_lowercase();
        subjects.iter().any(|label| before.trim_end().ends_with(label))
    });
    let quoted = Quoted {
        from: from.to_owned(),
        subject: subject.map(|(colon, _)| rest[colon + 1..].trim().to_owned()),
        ..Quoted::default()
    };
    Some((quoted, 1))
}

/// `On DATE, NAME <ADDRESS> wrote:` in any language, on one line or two. Outlook for Mac forwards like this.
fn attributed(block: &[String]) -> Option<(Quoted, usize)> {
    let length = 1 + block
        .iter()
        .take(2)
        .position(|line| line.ends_with([':', '：']))?;
    let line = block[..length].join(" ");
    let has_date = line.chars().filter(char::is_ascii_digit).count() >= DATE_DIGITS_MIN;
    if !has_date || !has_time(&line) || line.chars().count() > ATTRIBUTION_CHARS_MAX {
        return None;
    }
    // The name comes first, and may look like an address.
    let address = addresses(&line).last()?;
    let name = line.split('"').nth(1).unwrap_or_default().replace('\\', "");
    let quoted = Quoted {
        from: format!("\"{name}\" <{address}>"),
        ..Quoted::default()
    };
    Some((quoted, length))
}

/// Labels of another language: lines with a sender, a recipient and a time. All programs write the sender first.
fn foreign(block: &[String]) -> Option<(Quoted, usize)> {
    let values: Vec<&str> = block.iter().map_while(|line| Some(any_label(line)?.1)).collect();
    let is_known = (0..values.len()).any(|start| labelled(&block[start..]).is_some());
    if values.len() < 4 || is_known || !values.iter().any(|value| value.contains(':') && has_time(value)) {
        return None;
    }
    let from = values.iter().find(|value| addresses(value).next().is_some())?;
    let quoted = Quoted {
        from: without_mailto(from),
        is_guess: true,
        ..Quoted::default()
    };
    Some((quoted, values.len()))
}

/// The lines that are not empty. `is_wrapped`: the mail program has broken long lines.
fn unwrapped_lines(text: &str, is_wrapped: bool) -> Vec<String> {
    let mut lines: Vec<String> = Vec::new();
    let mut previous = "";
    for line in text.lines() {
        let line = line.trim_start_matches(|c| c == '>' || values::text::is_blank(c));
        let line = values::first_bytes(line, SEARCHED_LINE_BYTES);
        let first_word = line.split(' ').next().unwrap_or_default();
        let continues = is_wrapped
            && !previous.is_empty()
            && previous.chars().count() + first_word.chars().count() >= WRAP_COLUMN_MIN
            && label(line).is_none()
            && !first_word.ends_with(':');
        previous = line;
        let line = line.trim_end();
        if line.is_empty() {
            continue;
        }
        match lines.last_mut().filter(|last| last.len() < SEARCHED_LINE_BYTES) {
            // A long name pushes its address onto the next line.
            Some(last)
                if line.contains('@')
                    && !line.contains(": ")
                    && (last.ends_with('<') || (line.starts_with('<') && !last.ends_with('>'))) =>
            {
                last.push_str(line);
            }
            Some(last) if continues && label(last).is_some_and(|(name, _)| name == "Subject") => {
                *last = format!("{last} {line}");
            }
            _ => lines.push(line.to_owned()),
        }
        if lines.len() > SEARCHED_LINES {
            break;
        }
    }
    lines
}

/// The header that a known label stands for, and the value.
fn label(line: &str) -> Option<(&'static str, &str)> {
    let (label, value) = any_label(line)?;
    let label = label.to_lowercase();
    let (name, _) = LABELS
        .iter()
        .find(|(_, labels)| labels.contains(&label.as_str()))?;
    Some((name, value))
}

fn any_label(line: &str) -> Option<(&str, &str)> {
    let (label, value) = line.split_once([':', '：'])?;
    // Gmail turns bold labels into `*From:*`.
    let value = value.strip_prefix('*').unwrap_or(value);
    let label = label.trim_matches(|c| c == '*' || values::text::is_blank(c));
    let is_label = label.chars().count() <= LABEL_CHARS_MAX
        && !label.contains(|c: char| c.is_ascii_digit())
        && !value.starts_with("//");
    is_label.then_some((label, value.trim()))
}

/// Whether the text has a time of day. Some languages write it with a dot.
fn has_time(text: &str) -> bool {
    let mut windows = text.as_bytes().windows(4);
    windows.any(|part| matches!(part, [b'0'..=b'9', b':' | b'.', b'0'..=b'5', b'0'..=b'9']))
}

fn addresses(text: &str) -> impl Iterator<Item = &str> {
    text.split(|c: char| c.is_whitespace() || "<>()[]\",;:：«»„“”".contains(c))
        .map(|word| word.trim_matches(['\'', '.']))
        .filter(|word| word.contains('@') && values::parse(values::Kind::Email, word).is_ok())
}

/// Outlook writes `Name <ADDRESS<mailto:ADDRESS>>`.
fn without_mailto(value: &str) -> String {
    let mut pieces = value.split("<mailto:");
    let first = pieces.next().map(str::trim_end);
    first
        .into_iter()
        .chain(pieces.map(|piece| piece.split_once('>').map_or(piece, |(_, rest)| rest)))
        .collect()
}
