//! Where the configuration of nginx, Apache or Caddy sends the access logs.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use regex::{Captures, Regex};

use crate::formats::lines;

/// The longest value of a variable. Variables that are made of each other could otherwise grow without end.
const VALUE_BYTES_MAX: usize = 256;

/// `$name` and `${name}`, and Caddy's `{$name}` and `{args.0}`.
static VARIABLE: LazyLock<Regex> =
    LazyLock::new(|| Regex::new(r"(?-u)\$\{\w+\}|\{[$\w.:\[\]/-]+\}|\$\w+").expect("a valid pattern"));
/// Wildcards, and the parts of a date in the name of a piped log.
static WILDCARDS: LazyLock<Regex> =
    LazyLock::new(|| Regex::new(r"([*?]|%[a-zA-Z]|\[[^\]]*\])+").expect("a valid pattern"));

/// In the patterns, `*` also stands for a variable whose value is not known.
#[derive(Debug, PartialEq)]
pub enum Directive {
    Include(String),
    Log(String),
    /// A log goes to a program, to syslog or to standard output.
    LogElsewhere,
}

/// Remembers Apache's variables from file to file.
#[derive(Default)]
pub struct Parser {
    variables: BTreeMap<String, String>,
}

impl Parser {
    /// Takes a configuration file, or Debian's `envvars`.
    pub fn parse(&mut self, text: &str) -> Vec<Directive> {
        // Caddy's `log` writes to standard error, unless it has an `output`.
        let (mut found, mut without_output) = (Vec::new(), 0);
        for line in lines::plain(&text.replace("\\\n", " ")) {
            let line = self.expand(line.content.split(" #").next().unwrap_or_default());
            for words in line.split([';', '{', '}']).map(lines::words) {
                let words = Vec::from_iter(words.iter().map(String::as_str));
                let Some((key, values)) = words.split_first() else {
                    continue;
                };
                match (key.to_ascii_lowercase().as_str(), values) {
                    ("define", [name, value]) => self.define(name, value),
                    // Debian's `$SUFFIX` is empty unless a host runs several servers.
                    ("export", [pair]) => {
                        let (name, value) = lines::setting(pair);
                        self.define(name, value.trim_end_matches('*'));
                    }
                    ("include" | "includeoptional" | "import", [name, ..]) => {
                        found.push(Directive::Include(pattern(name)));
                    }
                    ("access_log" | "customlog" | "globallog" | "transferlog", [target, ..]) => {
                        found.extend(log(target));
                    }
                    ("log", _) => without_output += 1,
                    ("output", ["discard"]) => without_output -= 1,
                    ("output", ["file", target]) => {
                        without_output -= 1;
                        found.extend(log(target));
                    }
                    _ => {}
                }
            }
        }
        found.extend((without_output > 0).then_some(Directive::LogElsewhere));
        found
    }

    fn define(&mut self, name: &str, value: &str) {
        if value.len() <= VALUE_BYTES_MAX {
            self.variables.insert(name.to_owned(), value.to_owned());
        }
    }

    fn expand(&self, line: &str) -> String {
        let value = |found: &Captures<'_>| {
            self.variables
                .get(found[0].trim_matches(['$', '{', '}']))
                .map_or("*", String::as_str)
        };
        VARIABLE.replace_all(line, value).into_owned()
    }
}

fn log(target: &str) -> Option<Directive> {
    let file = match target {
        // RHEL's `ssl_request_log` repeats the requests of `ssl_access_log`, with their ciphers.
        "off" | "/dev/null" | "logs/ssl_request_log" => return None,
        piped if piped.starts_with('|') => {
            let mut words = piped.split(' ');
            let writer = words.find(|word| {
                ["rotatelogs", "cronolog", "tee"]
                    .iter()
                    .any(|name| word.ends_with(name))
            });
            writer.and_then(|_| words.rfind(|word| word.contains('/')))
        }
        _ if ["syslog:", "/dev/std", "/dev/fd/", "/proc/"]
            .iter()
            .any(|start| target.starts_with(start)) =>
        {
            None
        }
        file => Some(file),
    };
    Some(file.map_or(Directive::LogElsewhere, |file| Directive::Log(pattern(file))))
}

fn pattern(name: &str) -> String {
    WILDCARDS.replace_all(name, "*").into_owned()
}
