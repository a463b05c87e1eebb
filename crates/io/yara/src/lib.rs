//! Compiles YARA rules, and scans with them.
//!
//! The agent's scanner and the commands that check a playbook compile rules in this one place, so that
//! rules which pass a check also compile on every host. Agents and coordinators share the confined scanner ([`scan`]).
//!
//! Compiling has no limit of its own on time or memory: a short text can take both. Untrusted rules are
//! compiled in a child process ([`child`]).

pub mod child;
pub mod scan;

use boreal::compiler::{AddRuleError, CompilerParams};
pub use boreal::{Compiler, Scanner, memory, scanner};
use serde::{Deserialize, Serialize};

/// The longest text of rules: twice all of the largest public collections.
pub const TEXT_BYTES_MAX: usize = 16 << 20;

/// Rules in one text, at most.
const RULES_MAX: usize = 100_000;

/// Strings of all rules together, at most.
const STRINGS_MAX: usize = 1_000_000;

/// The variables that public rules expect a scanner to define for each file, all of them texts.
pub(crate) const VARIABLES: [&str; 5] = ["filename", "filepath", "extension", "filetype", "owner"];

/// Rules that cannot be used.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
pub enum CompileError {
    /// The text is not valid YARA.
    #[error("line {line}, column {column}: {message}")]
    Invalid {
        /// From 1.
        line: u32,
        /// From 1, in characters.
        column: u32,
        /// What is wrong, for people.
        message: String,
    },
    /// The text is valid and holds more than a scanner takes.
    #[error(
        "{rules} rules with {strings} strings; at most {RULES_MAX} and {STRINGS_MAX} are allowed: split them"
    )]
    TooMany {
        /// Rules in the text.
        rules: usize,
        /// Strings of all of them.
        strings: usize,
    },
    /// The text is too long.
    #[error("the rules have {0} bytes; at most {TEXT_BYTES_MAX} are allowed: split them")]
    TooLong(usize),
    /// Compiling them takes more than it may.
    #[error("compiling the rules takes more than {0}: simplify their longest expressions, or split them")]
    TooCostly(String),
}

impl CompileError {
    /// The line and column within the rules, from 1, and what is wrong there.
    pub fn place(&self) -> (u32, u32, String) {
        match self {
            CompileError::Invalid {
                line,
                column,
                message,
            } => (*line, *column, message.clone()),
            whole => (1, 1, whole.to_string()),
        }
    }
}

/// Compiles the text of some rules. Includes are refused, because they would read files of the host.
/// [`VARIABLES`] are defined and empty.
///
/// # Errors
/// The first error in the text, with its place; no rule; or too many rules.
pub fn compile(text: &str) -> Result<Scanner, CompileError> {
    if text.len() > TEXT_BYTES_MAX {
        return Err(CompileError::TooLong(text.len()));
    }
    // Editors on Windows begin each file with a byte-order mark, and collections join such files.
    let text = text.replace("\n\u{feff}", "\n").replace("}\u{feff}", "}");
    let text = text.strip_prefix('\u{feff}').unwrap_or(&text);
    if text.split("\r\n").all(|part| !part.contains('\r')) {
        return compile_lines(text);
    }
    // YARA ends a comment only at LF. In a text that has LF, a lone CR may also be part of a string.
    match compile_lines(&text.replace("\r\n", "\n").replace('\r', "\n")) {
        Err(error) if text.trim_end().contains('\n') => compile_lines(text).map_err(|_| error),
        compiled => compiled,
    }
}

fn compile_lines(text: &str) -> Result<Scanner, CompileError> {
    // The parser needs a line end after a comment, also after the last one.
    if text.rsplit('\n').next().is_some_and(|last| last.contains("//")) {
        return compile_lines(&format!("{text}\n"));
    }
    let mut compiler = Compiler::new();
    for name in VARIABLES {
        // False only for a name that is defined twice.
        compiler.define_symbol(name, "");
    }
    compiler.set_params(
        CompilerParams::default()
            .disable_includes(true)
            .compute_statistics(true),
    );
    let status = compiler
        .add_rules_str(text)
        .map_err(|error| locate(&error, text))?;
    let strings = status.statistics().map(|rule| rule.strings.len()).sum();
    let scanner = compiler.finalize();
    let rules = scanner.rules().count();
    if rules > RULES_MAX || strings > STRINGS_MAX {
        return Err(CompileError::TooMany { rules, strings });
    }
    if scanner.rules().all(|rule| rule.is_private) {
        return Err(CompileError::Invalid {
            line: 1,
            column: 1,
            message: "the text has no rule, or only private ones, so nothing could be found: check that it is complete".to_owned(),
        });
    }
    Ok(scanner)
}

fn locate(error: &AddRuleError, text: &str) -> CompileError {
    let diagnostic = error.to_diagnostic();
    let offset = diagnostic
        .labels
        .first()
        .map_or(0, |label| label.range.start.min(text.len()));
    let before = String::from_utf8_lossy(&text.as_bytes()[..offset]);
    let line_start = before.rfind('\n').map_or(0, |newline| newline + 1);
    let mut message = diagnostic.message;
    for label in diagnostic.labels.iter().filter(|label| !label.message.is_empty()) {
        message = format!("{message}: {}", label.message);
    }
    let line = text
        .split('\n')
        .nth(before.matches('\n').count())
        .unwrap_or_default();
    if line.contains(['\u{a0}', '\u{202f}']) {
        message += "; the line has a no-break space, as text from a web page often has: replace it with an ordinary space";
    } else if line.contains(['“', '”', '„']) {
        message += "; the line has curly quotes, as text from a report often has: replace them with `\"`";
    }
    // The text is bounded far below 4 GiB.
    CompileError::Invalid {
        line: before.matches('\n').count() as u32 + 1,
        column: before[line_start..].chars().count() as u32 + 1,
        message,
    }
}

#[cfg(test)]
mod tests {
    use super::{CompileError, compile};

    #[test]
    fn characters_of_typeset_text_are_named() {
        for (text, cause) in [
            ("rule a {\u{a0}condition: true }", "no-break space"),
            ("rule a { strings: $a = “x” condition: $a }", "curly quotes"),
        ] {
            let error = compile(text).unwrap_err();
            assert!(error.to_string().contains(cause), "{error}");
        }
    }

    #[test]
    fn an_error_has_its_place() {
        let text = "rule a { condition: true }\nrule b { condition: unknown_thing }";
        let Err(CompileError::Invalid {
            line,
            column,
            message,
        }) = compile(text)
        else {
            panic!("the rules are wrong");
        };
        assert_eq!((line, column), (2, 21));
        assert!(message.contains("unknown_thing"), "{message}");
    }

    #[test]
    fn includes_are_refused() {
        assert!(matches!(
            compile("include \"/etc/passwd\"\n"),
            Err(CompileError::Invalid { line: 1, .. })
        ));
    }

    #[test]
    fn rules_compile_as_they_are_published() {
        for text in [
            "import \"pe\"\nrule big_pe { condition: pe.is_pe and filesize > 1MB }",
            "\u{feff}rule x { strings: $a = \"x\" condition: $a }",
            "rule x { condition: true }\n\u{feff}rule y { condition: true }\u{feff}rule z { condition: true }",
            "rule x { condition: extension == \".exe\" and filetype == \"EXE\" and owner != \"root\" and filepath contains \"/srv\" and filename matches /a/ }",
            "rule x {\r\n  condition:\r\n    true\r\n}\r\n",
        ] {
            assert!(compile(text).is_ok(), "{text:?}: {:?}", compile(text).err());
        }
    }

    #[test]
    fn nothing_need_follow_a_dot_star() {
        let scanner =
            compile("rule dropper { strings: $a = /http:\\/\\/a\\/b.*/ condition: $a }").expect("rules");
        let found = scanner.scan_mem(b"wget http://a/b\n").expect("scans");
        assert_eq!(found.rules.len(), 1);
    }
}
