//! Whether a file still works without one of its lines. In doubt, it does not.

use std::ops::Range;

use catalogue::table::TEXT_BYTES_MAX;
use catalogue::table::startup::Startup;
use regex::bytes::Regex;

/// A file with more hostile lines than this is taken for the intruder's own.
pub const LINES_MAX: usize = 8;
/// A longer line of code was probably made by a minifier, and has the application's own code too.
const WRITTEN_LINE_BYTES_MAX: usize = 2_000;
/// Files that are never taken whole because of one line.
const NEEDED_EXTENSIONS: [&str; 14] = [
    ".js",
    ".cjs",
    ".mjs",
    ".ts",
    ".html",
    ".py",
    ".rb",
    ".json",
    ".conf",
    ".env",
    ".ini",
    ".yml",
    ".yaml",
    ".htaccess",
];

/// Of those, the files in which each line is one setting.
const SETTINGS_EXTENSIONS: [&str; 3] = [".env", ".ini", ".htaccess"];

/// The lines of a file in which a check's pattern was found.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Excerpt {
    /// The number and the text of the first of them. None: the file is not text.
    pub(crate) first: Option<(usize, String)>,
    /// All of them, if the file works without them. Otherwise none.
    pub(crate) spare_lines: Vec<String>,
    /// Or the one line of Python that only `pass` can replace, because its block has no other statement.
    pub(crate) sole_statement: Option<String>,
    /// The file has no other code.
    pub(crate) is_all_code: bool,
    /// They are the larger part of the file's code.
    pub(crate) is_most_code: bool,
}

impl Excerpt {
    /// None: the content does not have the pattern.
    pub fn find(pattern: &Regex, content: &[u8]) -> Option<Excerpt> {
        let found = Vec::from_iter(pattern.find_iter(content).take(16 * LINES_MAX));
        found.first()?;
        let line_at = |offset: usize| content[..offset].iter().filter(|byte| **byte == b'\n').count();
        let mut blocks: Vec<Range<usize>> = Vec::new();
        for one in found {
            // A pattern such as `^\s*word` also takes the empty lines before the word.
            let start = one.end() - one.as_bytes().trim_ascii_start().len();
            let block = line_at(start)..line_at(start + one.as_bytes().trim_ascii().len()) + 1;
            match blocks.last_mut() {
                Some(last) if block.start < last.end => last.end = block.end,
                _ => blocks.push(block),
            }
        }
        Some(Excerpt::of_blocks(&blocks, content))
    }

    /// The lines that were added to a file whose earlier content is known. None: the content does not have them.
    pub fn of_added(block: &str, content: &[u8]) -> Option<Excerpt> {
        let (text, block) = (String::from_utf8_lossy(content), block.trim());
        let (lines, wanted) = (
            Vec::from_iter(text.split('\n').map(str::trim)),
            Vec::from_iter(block.split('\n').map(str::trim)),
        );
        let mut places = (1..)
            .zip(lines.windows(wanted.len()))
            .filter(|(_, window)| *window == wanted);
        let (number, _) = places.next()?;
        Some(Excerpt {
            first: Some((number, block.to_owned())),
            // The action takes these lines out wherever they stand.
            spare_lines: Vec::from_iter(places.next().is_none().then(|| block.to_owned())),
            ..Excerpt::default()
        })
    }

    /// The lines with these numbers, from 1, of the file at `path`. None: the content lacks one of them.
    pub fn of_lines(numbers: &[usize], path: &str, content: &[u8]) -> Option<Excerpt> {
        content
            .split(|byte| *byte == b'\n')
            .nth(numbers.iter().max()?.checked_sub(1)?)?;
        let blocks = numbers.iter().map(|number| Some(number.checked_sub(1)?..*number));
        let blocks = blocks.collect::<Option<Vec<_>>>()?;
        let mut excerpt = Excerpt::of_blocks(&blocks, content);
        let has_extension = |all: &[&str]| all.iter().any(|extension| path.ends_with(extension));
        // An application fails without a module or a setting, and a whole bundle may be one line.
        if has_extension(&NEEDED_EXTENSIONS) {
            // Its only line may be the application's, to which the intruder has added something.
            if excerpt.is_all_code && !has_extension(&SETTINGS_EXTENSIONS) {
                excerpt.spare_lines.clear();
            }
            (excerpt.is_all_code, excerpt.is_most_code) = (false, false);
        }
        if let [block] = &blocks[..]
            && path.ends_with(".py")
            && excerpt.spare_lines.is_empty()
        {
            excerpt.sole_statement = sole_statement(&String::from_utf8_lossy(content), block.start);
        }
        // A line of JSON needs the commas around it, and a bundle would lose all its code.
        if path.ends_with(".json")
            || excerpt
                .spare_lines
                .iter()
                .any(|line| line.len() > WRITTEN_LINE_BYTES_MAX)
        {
            excerpt.spare_lines.clear();
        }
        Some(excerpt)
    }

    /// `blocks` are ranges of the indexes of lines. There is at least one.
    fn of_blocks(blocks: &[Range<usize>], content: &[u8]) -> Excerpt {
        if content.contains(&0) {
            return Excerpt {
                is_all_code: true,
                ..Excerpt::default()
            };
        }
        let text = String::from_utf8_lossy(content);
        let lines = Vec::from_iter(text.split('\n'));
        let texts = Vec::from_iter(
            blocks
                .iter()
                .map(|block| lines[block.clone()].join("\n").trim().to_owned()),
        );
        let others = (lines.iter().enumerate())
            .filter(|(at, line)| is_code(line) && !blocks.iter().any(|block| block.contains(at)));
        let other_bytes: usize = others.map(|(_, line)| line.len()).sum();
        let is_shell =
            lines[0].starts_with("#!") && lines[0].split_whitespace().any(values::script::is_shell);
        let are_spare = blocks.len() <= LINES_MAX
            && blocks.iter().zip(&texts).all(|(block, text)| {
                text.len() <= TEXT_BYTES_MAX
                    && is_whole_statement(text)
                    && !(is_shell && is_part_of_shell_block(text))
                    && !is_needed_by_neighbours(&lines, block)
            });
        Excerpt {
            first: Some((blocks[0].start + 1, texts[0].clone())),
            is_all_code: other_bytes == 0,
            is_most_code: blocks.len() > LINES_MAX
                || texts.iter().map(String::len).sum::<usize>() >= other_bytes,
            spare_lines: if are_spare { texts } else { Vec::new() },
            sole_statement: None,
        }
    }
}

/// The item's line, or its block of lines, if the file works without it.
pub(super) fn spare_text(item: &Startup) -> Option<&str> {
    let text = item.text.as_deref()?;
    if let Some(block) = &item.added_block {
        return Some(block.trim());
    }
    let is_added = item.added == Some(true);
    let is_spare = match item.kind {
        // A key has an action of its own.
        "bootloader" | "ssh_key" => false,
        "pam" => is_added || is_extra_in_pam(item, text),
        // Such a file exists to run this command.
        "at" | "autostart" | "dbus" | "systemd_link" | "systemd_timer" => is_added,
        "systemd_unit" | "systemd_dropin" => {
            is_added || text.split('=').next().map(str::trim) != Some("ExecStart")
        }
        // Each line of these files stands by itself.
        "anacron" | "cron" | "environment" | "incron" | "inetd" | "kernel_module" | "library_path"
        | "mail" | "modprobe" | "preload" | "ssh_client" | "sshd" | "sudo" | "systemd_config" | "udev" => {
            true
        }
        "git" | "log_hook" | "server_module" | "tool_config" => is_whole_statement(text),
        "server_setting" => is_spare_directive(&item.path, text.trim()),
        "python" => !text.starts_with([' ', '\t']) && is_whole_statement(text),
        _ => !text.starts_with([' ', '\t']) && !is_part_of_shell_block(text) && has_closed_brackets(text),
    };
    is_spare.then(|| text.trim())
}

/// Whether a line of a server's configuration is a whole directive, to which no other one refers.
fn is_spare_directive(path: &str, text: &str) -> bool {
    // A directive of nginx goes on until its semicolon.
    let is_ended = !path.contains("/nginx/") || text.ends_with([';', '}']);
    // Without its rule, the conditions of a rewrite would apply to the next one.
    let is_needed = ["log_format", "map ", "set ", "upstream ", "Rewrite"]
        .iter()
        .any(|name| text.starts_with(name));
    text.starts_with(char::is_alphabetic) && is_whole_statement(text) && is_ended && !is_needed
}

/// Without one of its ordinary lines, PAM may let in anybody or nobody.
fn is_extra_in_pam(item: &Startup, text: &str) -> bool {
    let module = item.command.as_deref().unwrap_or_default();
    let runs_other_code = item.foreign_program.is_some()
        || (["pam_exec.so", "pam_script.so", "pam_python.so", "/"].iter())
            .any(|start| module.starts_with(start));
    let is_bypass = (text.contains("pam_permit.so") || text.contains("pam_succeed_if"))
        && (text.contains("sufficient") || text.contains("success=done"));
    runs_other_code || is_bypass
}

/// Whether a shell's line seems to open, continue or close a command of several lines.
fn is_part_of_shell_block(line: &str) -> bool {
    let code = line.split(" #").next().unwrap_or(line).trim_end();
    let words = Vec::from_iter(code.split([' ', '\t', '\n', ';', '&', '(', ')']));
    let count = |wanted: &[&str]| words.iter().filter(|word| wanted.contains(word)).count();
    let opened = count(&["if", "case", "for", "while", "until", "{"]);
    opened != count(&["fi", "esac", "done", "}"])
        || (opened == 0 && count(&["then", "else", "elif", "do"]) > 0)
        || ["\\", "|", "&&", "(", "()", ";;"]
            .iter()
            .any(|end| code.ends_with(end))
        || code.contains("<<")
}

/// Whether a line of PHP, Python, JavaScript or a like language begins and ends all that it has.
fn is_whole_statement(text: &str) -> bool {
    has_closed_brackets(text)
        && text.matches("<?").count() == text.matches("?>").count()
        && !is_continued(text)
        && !text.trim_end().ends_with(':')
        && !continues(text)
}

fn has_closed_brackets(text: &str) -> bool {
    let (mut depth, mut quote) = (0_i32, None);
    let mut letters = text.chars();
    while let Some(letter) = letters.next() {
        match (quote, letter) {
            (_, '\\') => drop(letters.next()),
            (Some(open), _) => quote = quote.filter(|_| letter != open),
            (None, '"' | '\'' | '`') => quote = Some(letter),
            (None, '(' | '[' | '{') => depth += 1,
            (None, ')' | ']' | '}') if depth == 0 => return false,
            (None, ')' | ']' | '}') => depth -= 1,
            _ => {}
        }
    }
    depth == 0 && quote.is_none()
}

fn is_continued(line: &str) -> bool {
    let line = line.trim_end();
    line.ends_with(['\\', ',', '.', '|', '+', '=', '(', '[']) || line.ends_with("&&")
}

fn continues(line: &str) -> bool {
    let word = line
        .trim_start()
        .split(|letter: char| !letter.is_alphabetic())
        .next();
    line.trim_start().starts_with(['.', '{', '?', ':'])
        || matches!(
            word,
            Some("else" | "elif" | "elseif" | "catch" | "except" | "finally")
        )
}

/// The line of Python with this index, if it is a whole statement that follows the head of a block.
fn sole_statement(text: &str, index: usize) -> Option<String> {
    let lines = Vec::from_iter(text.split('\n'));
    let head = lines[..index].iter().rfind(|line| is_code(line))?;
    let is_head = head.trim_end().ends_with(':') && has_closed_brackets(head);
    (is_head && is_whole_statement(lines[index])).then(|| lines[index].trim().to_owned())
}

/// Whether the code around these lines needs a statement in their place.
fn is_needed_by_neighbours(lines: &[&str], block: &Range<usize>) -> bool {
    let indent = |line: &str| line.len() - line.trim_start().len();
    let own = indent(lines[block.start]);
    let before = lines[..block.start].iter().rfind(|line| is_code(line));
    let after = lines[block.end..].iter().find(|line| is_code(line));
    // A block without braces must keep a statement.
    let is_only_statement = before
        .is_some_and(|line| indent(line) < own && !line.trim_end().ends_with(['{', '}', ';']))
        && after.is_none_or(|line| indent(line) < own);
    is_only_statement
        || before.is_some_and(|line| is_continued(line))
        || after.is_some_and(|line| indent(line) > own || (indent(line) == own && continues(line)))
}

fn is_code(line: &str) -> bool {
    let line = line.trim().trim_start_matches("<?php").trim_start();
    !matches!(line, "" | "?>")
        && !["#", "//", "/*", "* ", "*/"]
            .iter()
            .any(|start| line.starts_with(start))
        && line != "*"
}

#[cfg(test)]
mod tests {
    use super::*;

    fn excerpt(content: &str) -> Excerpt {
        Excerpt::find(&Regex::new(r"\s*evil").unwrap(), content.as_bytes()).unwrap()
    }

    #[test]
    fn excerpt_spares_a_line_that_stands_by_itself() {
        for (content, line) in [
            (
                "<?php function site() {}\n\nif (a) { evil('}'); }\n",
                "if (a) { evil('}'); }",
            ),
            ("<?php evil(); ?>\n<?php\nsite();", "<?php evil(); ?>"),
            ("function site() {\n  evil();\n}", "evil();"),
            ("def site():\r\n  evil()\r\n  return 1\r\n", "evil()"),
            ("#!/bin/sh\nsite\nevil &\n", "evil &"),
            ("function site() {\n}\n          evil();\n", "evil();"),
        ] {
            let found = excerpt(content);
            assert_eq!(found.spare_lines, [line], "{content}");
            assert!(!found.is_all_code);
        }
    }

    #[test]
    fn excerpt_spares_no_line_that_the_rest_needs() {
        for content in [
            "<?php evil();\nsite();",
            "if (evil()) {\n  site();\n}",
            "site(1,\n  evil()\n);",
            "def site():\n  evil()\nsite()",
            "if (a)\n  evil();\nsite();",
            "if (a) { evil(); }\nelse { site(); }",
            "#!/bin/bash\nif evil; then\nsite\nfi",
        ] {
            assert_eq!(excerpt(content).spare_lines, [""; 0], "{content}");
        }
    }

    #[test]
    fn excerpt_of_a_line_takes_no_module_and_no_bundle_whole() {
        let of = |path, content: &str| {
            let found = Excerpt::of_lines(&[1], path, content.as_bytes()).unwrap();
            (found.is_all_code, found.spare_lines.len())
        };
        assert_eq!(of("/a.php", "<?php evil();"), (true, 0));
        assert_eq!(of("/a.js", "evil();\nsite();"), (false, 1));
        assert_eq!(of("/a.js", "exports = {a: evil()};"), (false, 0));
        assert_eq!(of("/.user.ini", "auto_prepend_file = a.png"), (false, 1));
        assert_eq!(of("/a.js", &"site();".repeat(500)), (false, 0));
        assert_eq!(Excerpt::of_lines(&[2], "/a.js", b"evil();"), None);
    }

    #[test]
    fn excerpt_knows_the_only_statement_of_a_block_of_python() {
        let sole = |content: &str| {
            Excerpt::of_lines(&[2], "/a.py", content.as_bytes())
                .unwrap()
                .sole_statement
        };
        assert_eq!(sole("def site():\n  evil()\n").as_deref(), Some("evil()"));
        assert_eq!(sole("def site():\n  evil(\n)"), None);
        assert_eq!(sole("site = {'a':\n  evil()\n}"), None);
    }

    #[test]
    fn excerpt_of_added_lines_is_spare_unless_they_also_stand_elsewhere() {
        let spare = |content: &str| {
            Excerpt::of_added("  if a:\n    b\n", content.as_bytes())
                .unwrap()
                .spare_lines
        };
        assert_eq!(spare("def c():\n  if a:\n    b\n  d\n"), ["if a:\n    b"]);
        assert_eq!(spare("if a:\n  b\ndef c():\n  if a:\n    b\n"), [""; 0]);
    }

    #[test]
    fn excerpt_knows_a_file_that_has_nothing_else() {
        let found = excerpt("<?php\n// A note.\nevil();\n?>\n");
        assert_eq!(
            (found.is_all_code, found.first),
            (true, Some((3, "evil();".to_owned())))
        );
        assert!(excerpt("\0evil\nsite").is_all_code);
    }
}
