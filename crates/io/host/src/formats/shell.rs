//! Finds where the commands of a shell script end. What is opened and never closed reaches to the end.

use std::collections::VecDeque;

/// What is open at the end of a line.
#[derive(Default)]
struct Open {
    /// The word or letter that closes each block, bracket and quote.
    ends: Vec<&'static str>,
    /// The last lines of here-documents.
    documents: VecDeque<String>,
    is_continued: bool,
}

/// The lines of the outermost command that has the line with this index, such as all from `if` to `fi`.
pub(crate) fn command_at(script: &str, index: usize) -> &str {
    let (mut open, mut start, mut end) = (Open::default(), 0, 0);
    for (at, line) in script.split_inclusive('\n').enumerate() {
        end += line.len();
        open.read(line);
        if open.ends.is_empty() && open.documents.is_empty() && !open.is_continued {
            if at >= index {
                break;
            }
            start = end;
        }
    }
    script[start..end].trim()
}

impl Open {
    fn read(&mut self, line: &str) {
        if let Some(last) = self.documents.front() {
            if line.trim() == last {
                self.documents.pop_front();
            }
            return;
        }
        let (mut rest, mut is_first) = (line, true);
        while !rest.is_empty() {
            let (token, after) = rest.split_at(token_length(rest, self.ends.last() == Some(&"'")));
            match (self.ends.last().copied(), token) {
                (Some(end), _) if end == token && (is_first || "'\"`)".contains(end)) => {
                    self.ends.pop();
                }
                (Some("\""), "(") if line[..line.len() - rest.len()].ends_with('$') => self.ends.push(")"),
                (Some("'" | "\"" | "`"), _) => {}
                _ if token.starts_with('#') => break,
                (_, "'") => self.ends.push("'"),
                (_, "\"") => self.ends.push("\""),
                (_, "`") => self.ends.push("`"),
                (_, "(") => self.ends.push(")"),
                (_, "{") => self.ends.push("}"),
                (_, "if") if is_first => self.ends.push("fi"),
                (_, "case") if is_first => self.ends.push("esac"),
                (_, "for" | "select" | "until" | "while") if is_first => self.ends.push("done"),
                (_, "<<") => {
                    let name = after.trim_start_matches(['-', ' ', '\t', '\'', '"', '\\']);
                    self.documents
                        .push_back(name[..token_length(name, true)].to_owned());
                }
                _ => {}
            }
            if !token.trim().is_empty() {
                is_first = matches!(
                    token,
                    ";" | "&" | "|" | "(" | ")" | "{" | "}" | "!" | "do" | "then" | "else"
                );
            }
            rest = after;
        }
        let code = line[..line.len() - rest.len()].trim();
        if !code.is_empty() {
            let is_header = (code.ends_with("()") && !code.contains('='))
                || (code.starts_with("function ") && !code.contains('{'));
            self.is_continued = is_header || ["\\", "|", "&&"].iter().any(|end| code.ends_with(end));
        }
    }
}

/// The bytes of the first word, sign or escaped letter.
fn token_length(text: &str, is_literal: bool) -> usize {
    match text.find([
        ' ', '\t', '\r', '\n', ';', '&', '|', '(', ')', '<', '>', '\'', '"', '`', '\\',
    ]) {
        Some(0) if text.starts_with('\\') && !is_literal => text.chars().take(2).map(char::len_utf8).sum(),
        Some(0) => text.bytes().take_while(|byte| *byte == b'<').count().max(1),
        end => end.unwrap_or(text.len()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn shell_command_has_all_its_lines_and_no_others() {
        let commands = [
            "echo if for 'a\\' \\é # it's",
            "if a; then\nif b; then c; fi\n\necho fi\nfi",
            "sudo()\n{\n  a \"${b}\" $#\n}",
            "a=()",
            "case $a in\nb) c;;\nesac",
            "cat <<-'END' | sh\nif '\nEND",
            "a <<<b |\n# c\nd \\\ne",
            "(while a; do\nb \"$(c \"'\")\n\"\ndone) &",
            "if never; then\nclosed",
        ];
        let script = commands.join("\n");
        let expected = commands
            .iter()
            .flat_map(|command| command.lines().map(move |_| *command));
        for (index, command) in expected.enumerate() {
            assert_eq!(command_at(&script, index), command);
        }
    }
}
