//! Parses the language of sh and bash as far as it decides what is run: words, quotes, substitutions, pipes and
//! redirections. Conditions and loops are flattened, and any text is accepted, because a row has one line of a script.

/// The most levels of substitutions. Deeper ones are read as plain commands.
const DEPTH_MAX: usize = 8;

/// What follows this many bytes of a script is not read. A parsed script takes up to 200 times its size.
pub const SCRIPT_BYTES_MAX: usize = 512 << 10;

/// Commands whose output is the next one's input.
#[derive(Debug, Default)]
pub struct Pipeline {
    pub commands: Vec<Command>,
    pub is_background: bool,
}

/// A simple command. One without words stands for the end of a block, as in `(a; b) | c`.
#[derive(Debug, Default)]
pub struct Command {
    /// Its offset in the text.
    pub at: usize,
    pub words: Vec<Word>,
    /// The files after `<`.
    pub inputs: Vec<Word>,
    /// The files after `>`, `>>`, `>&` and `<>`.
    pub outputs: Vec<Word>,
    /// A here-document or a here-string.
    pub document: Option<Word>,
}

/// A word without its quotes and escapes. Variables stay as they are written.
#[derive(Debug, Default)]
pub struct Word {
    /// Has `$()` in the place of each substitution.
    pub text: String,
    /// The commands of its substitutions.
    pub inner: Vec<Pipeline>,
}

struct Parser<'a> {
    text: &'a [u8],
    at: usize,
    /// Where the script goes on after the here-documents of the current line.
    after_documents: Option<usize>,
}

/// The pipelines of a script, in their order.
pub fn parse(script: &str) -> Vec<Pipeline> {
    let mut parser = Parser {
        text: &script.as_bytes()[..script.len().min(SCRIPT_BYTES_MAX)],
        at: 0,
        after_documents: None,
    };
    parser.script(0, None)
}

impl Parser<'_> {
    fn peek(&self) -> Option<u8> {
        self.text.get(self.at).copied()
    }

    fn eat(&mut self, expected: &str) -> bool {
        let is_next = self.text[self.at..].starts_with(expected.as_bytes());
        self.at += if is_next { expected.len() } else { 0 };
        is_next
    }

    fn end_of_line(&self, from: usize) -> usize {
        memchr::memchr(b'\n', &self.text[from..]).map_or(self.text.len(), |length| from + length)
    }

    /// Reads up to the byte that closes a substitution, or to the end.
    fn script(&mut self, depth: usize, end: Option<u8>) -> Vec<Pipeline> {
        let (mut all, mut pipeline, mut command) = (Vec::new(), Pipeline::default(), Command::default());
        let mut subshells = 0_usize;
        while let Some(byte) = self.peek() {
            if command.is_empty() {
                command.at = self.at;
            }
            if Some(byte) == end && (subshells == 0 || byte == b'`') {
                self.at += 1;
                break;
            }
            if self.eat(" ") || self.eat("\t") || self.eat("\r") || self.eat("\\\n") {
                continue;
            }
            match byte {
                b'#' if end != Some(b'`') => self.at = self.end_of_line(self.at),
                b'<' | b'>' if self.text.get(self.at + 1) != Some(&b'(') => {
                    self.redirect(&mut command, depth, end);
                }
                b'&' if self.text.get(self.at + 1) == Some(&b'>') => self.at += 1,
                b'|' if self.text.get(self.at + 1) != Some(&b'|') => {
                    self.at += 1;
                    self.eat("&");
                    pipeline.commands.push(std::mem::take(&mut command));
                }
                b'\n' | b';' | b'&' | b'|' | b'(' | b')' => {
                    let is_list = self.eat("&&") || self.eat("||");
                    self.at += usize::from(!is_list);
                    if byte == b'\n' {
                        self.at = self
                            .after_documents
                            .take()
                            .map_or(self.at, |after| after.max(self.at));
                    }
                    // The words before it name a function, or are a pattern of `case`.
                    if byte == b'(' || (byte == b')' && subshells == 0) {
                        command = Command::default();
                    }
                    if byte == b')' && subshells == 0 {
                        pipeline = Pipeline::default();
                    }
                    subshells =
                        (subshells + usize::from(byte == b'(')).saturating_sub(usize::from(byte == b')'));
                    // A pipe goes on in the next line, and into a subshell.
                    if command.is_empty() && matches!(byte, b'\n' | b'(') {
                        continue;
                    }
                    pipeline.is_background = byte == b'&' && !is_list;
                    finish(&mut all, &mut pipeline, &mut command);
                }
                _ => {
                    let word = self.word(depth, end);
                    let is_descriptor =
                        matches!(self.peek(), Some(b'<' | b'>')) && word.text.parse::<u16>().is_ok();
                    if !(is_descriptor || command.words.is_empty() && is_keyword(&word.text)) {
                        command.words.push(word);
                    }
                }
            }
        }
        finish(&mut all, &mut pipeline, &mut command);
        all
    }

    fn redirect(&mut self, command: &mut Command, depth: usize, end: Option<u8>) {
        let operators = ["<<<", "<<-", "<<", "<>", "<&", "<", ">>", ">&", ">|", ">"];
        let operator = operators.into_iter().find(|operator| self.eat(operator));
        while self.eat(" ") || self.eat("\t") {}
        let word = self.word(depth, end);
        match operator {
            Some("<<<") => command.document = Some(word),
            Some("<<" | "<<-") => command.document = Some(self.document(&word.text)),
            Some("<" | "<&") => command.inputs.push(word),
            _ => command.outputs.push(word),
        }
    }

    fn document(&mut self, last_line: &str) -> Word {
        let next = |end: usize| self.text.len().min(end + 1);
        let start = (self.after_documents).unwrap_or_else(|| next(self.end_of_line(self.at)));
        let mut end = start;
        while end < self.text.len()
            && self.text[end..self.end_of_line(end)].trim_ascii() != last_line.as_bytes()
        {
            end = next(self.end_of_line(end));
        }
        self.after_documents = Some(next(self.end_of_line(end)));
        Word {
            text: String::from_utf8_lossy(&self.text[start..end]).into_owned(),
            inner: Vec::new(),
        }
    }

    fn word(&mut self, depth: usize, end: Option<u8>) -> Word {
        let (mut text, mut inner, mut is_quoted) = (Vec::new(), Vec::new(), false);
        while let Some(byte) = self.peek() {
            if byte == b'`' && end == Some(b'`') {
                break;
            }
            let may_nest = depth < DEPTH_MAX;
            if self.eat("$((") || (!is_quoted && text.ends_with(b"=") && self.eat("(")) {
                // A sum or an array runs nothing.
                self.until(b')');
                self.eat(")");
            } else if may_nest && (self.eat("$(") || (!is_quoted && (self.eat("<(") || self.eat(">(")))) {
                inner.extend(self.script(depth + 1, Some(b')')));
                text.extend(b"$()");
            } else if may_nest && self.eat("`") {
                inner.extend(self.script(depth + 1, Some(b'`')));
                text.extend(b"$()");
            } else if self.eat("${IFS}") || self.eat("$IFS") {
                if !is_quoted {
                    break;
                }
            } else if !is_quoted && self.eat("$'") {
                text.extend(unescape(self.until(b'\'')));
            } else if !is_quoted && self.eat("'") {
                text.extend(self.until(b'\''));
            } else if self.eat("\"") || (end == Some(b'`') && self.eat("\\\"")) {
                is_quoted = !is_quoted;
            } else if self.eat("\\") {
                let Some(next) = self.peek() else { break };
                self.at += 1;
                if is_quoted && !b"$`\"\\\n".contains(&next) {
                    text.push(b'\\');
                }
                text.extend((next != b'\n').then_some(next));
            } else if !is_quoted && b" \t\r\n;&|()<>".contains(&byte) {
                // Beyond the limit, the bracket of a process substitution opens a subshell.
                self.at += usize::from(
                    text.is_empty() && self.text[self.at + 1..].starts_with(b"(") && b"<>".contains(&byte),
                );
                break;
            } else {
                // The ordinary bytes after it need none of the tests above.
                let rest = &self.text[self.at + 1..];
                let plain = rest
                    .iter()
                    .take_while(|byte| byte.is_ascii_alphanumeric())
                    .count();
                text.extend(&self.text[self.at..=self.at + plain]);
                self.at += 1 + plain;
            }
        }
        Word {
            text: String::from_utf8_lossy(&text).into_owned(),
            inner,
        }
    }

    /// The bytes before the next `end`, which is skipped.
    fn until(&mut self, end: u8) -> &[u8] {
        let rest = &self.text[self.at..];
        let length = memchr::memchr(end, rest).unwrap_or(rest.len());
        self.at += rest.len().min(length + 1);
        &rest[..length]
    }
}

impl Command {
    fn is_empty(&self) -> bool {
        self.words.is_empty() && self.inputs.is_empty() && self.outputs.is_empty() && self.document.is_none()
    }
}

fn finish(all: &mut Vec<Pipeline>, pipeline: &mut Pipeline, command: &mut Command) {
    if !command.is_empty() || pipeline.is_background {
        pipeline.commands.push(std::mem::take(command));
    }
    if !pipeline.commands.is_empty() {
        all.push(std::mem::take(pipeline));
    }
}

fn is_keyword(word: &str) -> bool {
    matches!(
        word,
        "if" | "then" | "elif" | "else" | "fi" | "while" | "until" | "do" | "done" | "esac" | "!" | "{" | "}"
    )
}

/// Replaces `\xHH` and `\NNN` by their bytes.
fn unescape(mut text: &[u8]) -> Vec<u8> {
    let number = |digits: &[u8], radix| u8::from_str_radix(str::from_utf8(digits).ok()?, radix).ok();
    let mut bytes = Vec::new();
    while let Some(first) = text.first() {
        let escaped = match text {
            [b'\\', b'x', high, low, ..] => number(&[*high, *low], 16),
            [b'\\', one, two, three, ..] => number(&[*one, *two, *three], 8),
            _ => None,
        };
        bytes.push(escaped.unwrap_or(*first));
        text = &text[if escaped.is_some() { 4 } else { 1 }..];
    }
    bytes
}
