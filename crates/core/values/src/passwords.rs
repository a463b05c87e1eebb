//! Hides the passwords in a command line or a setting, by the words that stand before them.

use std::borrow::Cow;
use std::sync::LazyLock;

use regex::bytes::{Captures, Regex, RegexBuilder};

use crate::HIDDEN;

/// A literal value. One with a substitution is code, and an intruder must not be able to hide it.
const VALUE: &str = r#"("[^"$`\n]+"|'[^'\n]+'|[^\s"'$`;&|<>()=][^\s"'$`;&|<>()]*)"#;

/// In each alternative, the only group is the secret.
static SECRET: LazyLock<Regex> = LazyLock::new(|| {
    let source = [
        format!(r#"(?i:[\w-]*(?:pass(?:word|wd|phrase)|secret|token|api[_-]?key|access[_-]?key|private[_-]?key|credentials?)(?:_?key)?|\w+_(?:pass|pwd|key|auth))["'\]]?[ \t]*=>?[ \t]*{VALUE}"#),
        format!(r"(?i:\s--(?:[\w-]*-)?(?:pass(?:word|wd|phrase)?|secret|token|api-key))[ \t]+{VALUE}"),
        format!(r"\b(?:mysql\w*|mariadb[\w-]*)\b[^|;&\n]*?\s-p{VALUE}"),
        format!(r"\b(?:sshpass[ \t]+-p|redis-cli\b[^|;&\n]*?\s-a|mongo\w*\b[^|;&\n]*?\s-p|ldap\w+\b[^|;&\n]*?\s-w)[ \t]*{VALUE}"),
        r#"\bcurl\b[^|;&\n]*?\s(?:-[fiksvILS]*u|--user)[ \t]*["']?[^\s:"']+:([^\s"'$`;&|]+)"#.to_owned(),
        r#"://[^\s/:@"']*:([^\s/@"'$`]+)@"#.to_owned(),
        r#"(?i:\b(?:Bearer|Authorization["':\s]+(?:Basic|token)|[\w-]*(?:api-key|-token):))[ \t]+([\w.~+/=-]{6,})"#.to_owned(),
        format!(r"\b(?:echo|printf)[ \t]+(?:-\w+[ \t]+)?{VALUE}[ \t]*\|[ \t]*(?:sudo[ \t]+-S|(?:sudo[ \t]+)?(?:ch)?passwd)\b"),
        format!(r"\buser(?:add|mod)\b[^|;&\n]*?\s-p[ \t]*{VALUE}"),
        format!(r"\b(?:(?:un)?zip\b[^|;&\n]*?\s-P[ \t]*|(?:7z\w?|(?:un)?rar)\b[^|;&\n]*?\s-p|openssl\b[^|;&\n]*?\s-k[ \t]+){VALUE}"),
        format!(r#"\s-pass(?:in|out|word)?[ \t]+["']?pass:{VALUE}"#),
        r#"(?i:"\w*(?:password|secret|token)")[ \t]*:[ \t]*"([^"$`\n]+)""#.to_owned(),
        format!(r"\b(?:(?:docker|podman)[ \t]+login\b[^|;&\n]*?\s-p|sqlcmd\b[^|;&\n]*?\s-P|set[ \t]+aws_se\w+)[ \t]+{VALUE}"),
        r"(?i:\b(?:identified[ \t]+by|password))[ \t]+'([^'$`\n]+)'".to_owned(),
        format!(r"\b(?:smbclient\b[^|;&\n]*?\s-U[ \t]*[^\s%]+%|htpasswd[ \t]+-[cB]*b[cB]*[ \t]+\S+[ \t]+\S+[ \t]+){VALUE}"),
        r"hooks\.slack\.com/services/([\w/]+)".to_owned(),
    ].join("|");
    let built = RegexBuilder::new(&source).unicode(false).build();
    built.expect("the pattern is valid")
});

/// The text with [`HIDDEN`] in the place of each password, token and key that it can recognise.
pub fn redact(text: &str) -> Cow<'_, str> {
    let bytes = text.as_bytes();
    let hidden = SECRET.replace_all(bytes, |found: &Captures<'_>| {
        let whole = found.get_match();
        match found.iter().skip(1).flatten().next() {
            // A path names the file that has the secret.
            Some(secret) if !secret.as_bytes().starts_with(b"/") => {
                let [before, after] = [whole.start()..secret.start(), secret.end()..whole.end()];
                [&bytes[before], HIDDEN.as_bytes(), &bytes[after]].concat()
            }
            _ => whole.as_bytes().to_vec(),
        }
    });
    match hidden == bytes {
        true => Cow::Borrowed(text),
        false => Cow::Owned(String::from_utf8_lossy(&hidden).into_owned()),
    }
}
