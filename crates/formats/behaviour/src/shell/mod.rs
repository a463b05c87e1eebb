//! What shell commands do. Data is followed through pipes, substitutions, variables and files, so that
//! `curl URL | sh` and `x=$(curl URL); eval "$x"` are the same, and `grep 'curl URL | sh'` is neither.

mod parse;
mod programs;

use std::collections::BTreeMap;

pub use self::parse::SCRIPT_BYTES_MAX;
use self::parse::{Command, Pipeline, Word, parse};
use self::programs::{Call, Data};
use crate::Behaviour::{self, *};
use crate::{Language, Seen, code, patterns, places, settings};

/// The most levels of commands within commands, as in `sh -c "eval ..."`.
const DEPTH_MAX: usize = 4;
/// The most bytes that variables add to one word.
const VALUE_BYTES_MAX: usize = 1024;

patterns! {
    VARIABLE = r"\$(?:(\w+)|\{(\w+)(?::?-[^}]*)?\})";
    SOCKET = r"\A/dev/(tcp|udp)/";
}

/// The files that a script names, with its variables filled in as far as they are known.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Named {
    /// The files that it reads with `.` or `source`.
    pub sourced: Vec<String>,
    /// The programs that it starts, and the scripts that it gives to interpreters.
    pub run: Vec<String>,
    /// The folders that it changes to.
    pub folders: Vec<String>,
}

/// Follows a script without running it.
#[derive(Default)]
struct Reader {
    seen: Seen,
    named: Named,
    variables: BTreeMap<String, Value>,
    /// What was written to each file, by its name without the folder.
    files: BTreeMap<String, Data>,
    /// Whether `exec` has opened a network connection for the commands that follow.
    has_socket: bool,
    depth: usize,
    /// How much more code within words is read. Variables that name each other could multiply it without end.
    bytes_left: usize,
    /// The offset of the outermost command that is being read.
    at: usize,
}

/// A word after its expansion.
#[derive(Clone, Default)]
struct Value {
    text: String,
    data: Data,
}

/// What a script or a command line does.
pub fn behaviour(script: &str) -> Seen {
    within(script, 0)
}

/// What a process does, by its arguments. They are joined by blanks, and no shell reads them again.
pub fn behaviour_of_process(arguments: &str) -> Seen {
    let mut words = Vec::from_iter(arguments.split(' '));
    // The blanks within the code of `sh -c CODE` separate no arguments.
    let language = words
        .first()
        .and_then(|program| Language::of_interpreter(program));
    let option = language.and_then(|language| words.iter().position(|word| takes_code(language, word)));
    let code = option.map(|at| words.split_off(at + 1).join(" "));
    let word = |text: &str| Word {
        text: text.to_owned(),
        inner: Vec::new(),
    };
    let command = Command {
        words: words.into_iter().chain(code.as_deref()).map(word).collect(),
        ..Command::default()
    };
    let mut reader = Reader::new(arguments, 0);
    reader.command(&command, Data::default());
    reader.seen
}

/// The files that a script names. `home` is the value of `~` and `$HOME`, if it is known.
pub fn named(script: &str, home: Option<&str>) -> Named {
    let mut reader = Reader::new(script, 0);
    let home = home.map(|home| Value {
        text: home.to_owned(),
        ..Value::default()
    });
    reader
        .variables
        .extend(home.map(|home| ("HOME".to_owned(), home)));
    reader.script(&parse(script));
    reader.named
}

/// Whether a line sets variables to fixed values, and runs nothing.
pub fn only_assigns(line: &str) -> bool {
    let is_fixed =
        |word: &Word| word.inner.is_empty() && (word.text == "export" || assignment(&word.text).is_some());
    let commands = Vec::from_iter(parse(line).into_iter().flat_map(|pipeline| pipeline.commands));
    matches!(&commands[..], [one] if !one.words.is_empty() && one.words.iter().all(is_fixed))
}

/// As [`behaviour`], for a command that stands `depth` levels deep in other code.
pub(crate) fn within(script: &str, depth: usize) -> Seen {
    let mut reader = Reader::new(script, depth);
    if depth <= DEPTH_MAX {
        reader.script(&parse(script));
    }
    reader.seen
}

impl Reader {
    fn new(script: &str, depth: usize) -> Reader {
        Reader {
            depth,
            bytes_left: DEPTH_MAX * script.len(),
            ..Reader::default()
        }
    }

    /// Whether code within a word may be read.
    fn may_read(&mut self, code: &str) -> bool {
        let left = self
            .bytes_left
            .checked_sub(code.len())
            .filter(|_| self.depth < DEPTH_MAX);
        self.bytes_left = left.unwrap_or(self.bytes_left);
        left.is_some()
    }

    fn note(&mut self, behaviour: impl IntoIterator<Item = Behaviour>) {
        for one in behaviour {
            self.seen.entry(one).or_insert(self.at);
        }
    }

    /// Returns what the script prints.
    fn script(&mut self, pipelines: &[Pipeline]) -> Data {
        let (mut all, mut last) = (Data::default(), Data::default());
        for pipeline in pipelines {
            let ends_block = pipeline
                .commands
                .first()
                .is_some_and(|first| first.words.is_empty());
            let mut data = if ends_block { last } else { Data::default() };
            for command in &pipeline.commands {
                if self.depth == 0 {
                    self.at = command.at;
                }
                data = self.command(command, data);
            }
            self.note(pipeline.is_background.then_some(Detaches));
            (all, last) = (all | data, data);
        }
        all
    }

    /// Takes what the command reads, and returns what it prints.
    fn command(&mut self, command: &Command, mut input: Data) -> Data {
        let [words, inputs, outputs] = [&command.words, &command.inputs, &command.outputs]
            .map(|words| Vec::from_iter(words.iter().map(|word| self.expand(word))));
        let document = command.document.as_ref().map(|word| self.expand(word));
        for file in &inputs {
            input = input | file.data | self.content_of(&file.text);
        }
        input = input | document.as_ref().map(|text| text.data).unwrap_or_default();
        let socket = (inputs.iter().chain(&outputs)).find(|file| SOCKET.is_match(file.text.as_bytes()));
        let is_on_descriptor = inputs.iter().any(|file| file.text.parse::<u8>().is_ok());
        if socket.is_some() || (self.has_socket && is_on_descriptor) {
            input = input | Data::CONNECTION;
        }
        if let Some(socket) = socket {
            self.has_socket |= words.first().is_some_and(|word| word.text == "exec");
            self.note(places::has_odd_address(socket.text.as_bytes()).then_some(CallsAddress));
        }
        let output = match self.unwrap(&words) {
            [] => input,
            [program, arguments @ ..] => self.call(program, arguments, input, document.as_ref()),
        };
        self.note((socket.is_some() && output.has(Data::SECRET)).then_some(StealsSecrets));
        for file in &outputs {
            self.write(&file.text, output);
        }
        output
    }

    /// Skips assignments, and programs such as `sudo` that only start another one.
    fn unwrap<'a>(&mut self, mut words: &'a [Value]) -> &'a [Value] {
        while let [first, rest @ ..] = words {
            let name = file_name(&first.text);
            if let Some((variable, text)) = assignment(&first.text) {
                self.assign(variable, text, first.data);
                words = rest;
            } else if let Some(skipped) = programs::wrapper_arguments(name, rest) {
                self.note(matches!(name, "nohup" | "setsid").then_some(Detaches));
                words = &rest[skipped..];
            } else {
                break;
            }
        }
        words
    }

    fn assign(&mut self, name: &str, text: &str, data: Data) {
        self.note(settings::of_variable(name, text));
        if name == "PROMPT_COMMAND" {
            self.code(Language::Shell, text);
        }
        let text = self.with_home(text);
        if text.len() <= VALUE_BYTES_MAX || data != Data::default() {
            let text = text.chars().take(VALUE_BYTES_MAX).collect();
            self.variables.insert(name.to_owned(), Value { text, data });
        }
    }

    fn call(&mut self, program: &Value, arguments: &[Value], input: Data, document: Option<&Value>) -> Data {
        let name = file_name(&program.text);
        let texts = Vec::from_iter(arguments.iter().map(|argument| argument.text.as_str()));
        let given = arguments.iter().fold(input, |all, argument| all | argument.data);
        // A substitution in the place of the program is run, unless it is only a part of its path.
        if program.text == "$()" {
            self.run_data(program.data);
        }
        if program.text.contains('/') {
            self.run_file(&program.text);
        }
        if let Some(language) = Language::of_interpreter(name) {
            // A script that starts a miner often takes its pool as an argument. Code after an option is read as code.
            let is_script = texts.first().is_some_and(|first| !first.starts_with('-'));
            self.note((is_script && programs::has_options_of_miner(&texts)).then_some(Behaviour::Miner));
            return self.interpret(language, arguments, input, document);
        }
        match (name, arguments) {
            ("eval", _) => {
                self.run_data(given);
                if self.has_socket && texts.iter().any(|text| text.starts_with('$')) {
                    self.note([RemoteShell]);
                }
                return self.code(Language::Shell, &texts.join(" "));
            }
            ("." | "source", [file, ..]) => {
                self.run_data(file.data | self.content_of(&file.text));
                self.run_data(if file.text == "/dev/stdin" {
                    input
                } else {
                    Data::default()
                });
                self.note(places::of_sourced(&file.text));
                self.named.sourced.push(self.with_home(&file.text));
            }
            ("cd", [folder, ..]) => {
                let folder = self.with_home(&folder.text);
                self.assign("PWD", &folder, Data::default());
                self.named.folders.push(folder);
            }
            ("trap", [action, ..]) => return self.code(Language::Shell, &action.text),
            ("alias", _) => {
                for (_, text) in texts.iter().filter_map(|text| text.split_once('=')) {
                    if !self.may_read(text) {
                        break;
                    }
                    // An alias runs only when somebody types it, and people abbreviate all kinds of commands.
                    let seen = within(text, self.depth + 1).into_keys();
                    self.note(seen.filter(|one| {
                        matches!(one, RemoteShell | RunsHidden | RunsTemporary | StealsSecrets)
                    }));
                }
            }
            ("su" | "runuser" | "flock" | "script", _) => {
                if let Some(at) = texts.iter().position(|text| matches!(*text, "-c" | "--command")) {
                    return self.interpret(Language::Shell, &arguments[at..], input, None);
                }
            }
            ("read", _)
                if texts
                    .iter()
                    .any(|text| text.starts_with('-') && text.contains('s')) =>
            {
                self.assign(texts[texts.len() - 1], "", Data::SECRET);
            }
            _ => {}
        }
        let given = texts.iter().fold(given, |all, text| all | self.content_of(text));
        let Call {
            behaviour,
            output,
            written,
        } = programs::call(name, &texts, given);
        self.note(behaviour);
        for file in written {
            self.write(file, output);
        }
        output
    }

    fn interpret(
        &mut self,
        language: Language,
        arguments: &[Value],
        input: Data,
        document: Option<&Value>,
    ) -> Data {
        let mut rest = arguments.iter();
        while let Some(argument) = rest.next() {
            match argument.text.as_str() {
                option if takes_code(language, option) => {
                    let Some(code) = rest.next() else { break };
                    // Data within other code, such as an address that was looked up, is not itself run.
                    let is_whole = language == Language::Shell || code.text == "$()";
                    self.run_data(if is_whole { code.data } else { Data::default() });
                    return self.code(language, &code.text);
                }
                "-m" | "-n" | "-l" | "--version" if language != Language::Shell => return input,
                "-r" | "--require" | "--import" if language == Language::JavaScript => {
                    self.note(rest.next().and_then(|file| places::of_program(&file.text)));
                }
                "-s" | "-" | "/dev/stdin" => break,
                option if option.starts_with('-') => {}
                script => {
                    self.run_data(if script == "$()" {
                        argument.data
                    } else {
                        Data::default()
                    });
                    self.run_file(script);
                    return input;
                }
            }
        }
        self.run_data(input);
        match document {
            Some(document) => self.code(language, &document.text),
            None => Data::SHELL,
        }
    }

    /// Reads code that stands in a word.
    fn code(&mut self, language: Language, text: &str) -> Data {
        if !self.may_read(text) {
            return Data::default();
        }
        if language != Language::Shell {
            self.note(code::behaviour(language, text.as_bytes(), self.depth + 1).into_keys());
            return Data::default();
        }
        self.nested(&parse(text))
    }

    fn nested(&mut self, pipelines: &[Pipeline]) -> Data {
        self.depth += 1;
        let output = self.script(pipelines);
        self.depth -= 1;
        output
    }

    fn run_data(&mut self, data: Data) {
        let all = [
            (Data::CONNECTION, RemoteShell),
            (Data::DOWNLOAD, RunsDownload),
            (Data::DECODED, RunsEncoded),
        ];
        self.note(
            all.into_iter()
                .filter(|(kind, _)| data.has(*kind))
                .map(|(_, one)| one),
        );
    }

    fn run_file(&mut self, path: &str) {
        self.run_data(self.content_of(path));
        let path = match self.variables.get("PWD") {
            Some(folder) if !path.starts_with(['/', '~', '$', '%']) => {
                format!("{}/{}", folder.text, path.trim_start_matches("./"))
            }
            _ => self.with_home(path),
        };
        self.note(places::of_program(&path));
        self.named.run.push(path);
    }

    fn write(&mut self, path: &str, data: Data) {
        self.note(programs::of_writing(path, data));
        if data != Data::default() && !path.starts_with("/dev/") || values::path::is_temporary(path) {
            self.files.insert(file_name(path).to_owned(), data);
        }
    }

    fn content_of(&self, path: &str) -> Data {
        self.files.get(file_name(path)).copied().unwrap_or_default() | programs::content_of(path)
    }

    fn expand(&mut self, word: &Word) -> Value {
        let mut data = self.nested(&word.inner);
        if !word.text.contains('$') {
            return Value {
                text: word.text.clone(),
                data,
            };
        }
        let mut added = 0;
        let text = VARIABLE.replace_all(word.text.as_bytes(), |found: &regex::bytes::Captures<'_>| {
            let name = found
                .get(1)
                .or(found.get(2))
                .map_or(&[][..], |name| name.as_bytes());
            let value = str::from_utf8(name)
                .ok()
                .and_then(|name| self.variables.get(name));
            data = data | value.map(|value| value.data).unwrap_or_default();
            added += value.map_or(0, |value| value.text.len());
            let value = value.filter(|_| added <= VALUE_BYTES_MAX);
            value.map_or(&found[0], |value| value.text.as_bytes()).to_vec()
        });
        Value {
            text: String::from_utf8_lossy(&text).into_owned(),
            data,
        }
    }

    fn with_home(&self, path: &str) -> String {
        match path.strip_prefix("~/").zip(self.variables.get("HOME")) {
            Some((rest, home)) => format!("{}/{rest}", home.text),
            None => path.to_owned(),
        }
    }
}

/// Whether the word after this option is code.
fn takes_code(language: Language, option: &str) -> bool {
    let letters = option
        .strip_prefix('-')
        .filter(|letters| letters.len() <= 4 && !letters.starts_with('-'));
    letters.is_some_and(|letters| match language {
        Language::Shell => letters.contains('c'),
        Language::Python => letters.ends_with('c'),
        Language::Php => letters == "r",
        _ => letters.ends_with(['e', 'E']),
    })
}

fn assignment(word: &str) -> Option<(&str, &str)> {
    let is_name = |name: &str| {
        !name.is_empty()
            && name
                .bytes()
                .all(|byte| byte.is_ascii_alphanumeric() || byte == b'_')
    };
    word.split_once('=').filter(|(name, _)| is_name(name))
}

fn file_name(path: &str) -> &str {
    path.rsplit('/').next().unwrap_or(path)
}
