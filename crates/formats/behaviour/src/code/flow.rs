//! Finds where the arguments of a call come from, by following the assignments just before it.

use std::ops::Range;

use super::NEAR_BYTES;
use super::rules::{DOWNLOAD, Sink, URL};
use crate::Behaviour::{self, *};
use crate::{Language, patterns, places, shell};

/// The most bytes of a call's arguments, or of the value of an assignment.
const EXPRESSION_BYTES_MAX: usize = 600;
/// How far before a call its variables are looked for, in bytes.
const BEFORE_BYTES_MAX: usize = 1_500;
/// The most variables that are followed for one call.
const VARIABLES_MAX: usize = 10;

patterns! {
    REQUEST = concat!(
        r#"\$_(GET|POST|REQUEST|COOKIE)\b|\$_SERVER\s*\[\s*['"]HTTP_|php://input|\b(getallheaders|apache_request_headers|filter_input)\s*\("#,
        r"|\brequest\.(args|form|values|headers|cookies|data|json|get_json|get_data|GET|POST|META|COOKIES|body|query_params)\b",
        r#"|\b(environ|env)(\.get\(|\[)\s*['"](HTTP_[^P]|QUERY_STRING|wsgi\.input)|\bself\.(headers|rfile)\b"#,
        r"|\b(req|request|ctx|q|r|rq)\.(query|body|headers|params|cookies|url)\b|\.(query|headers|cookies)[.\[]\W?(x-|cmd\b|c\b)|\breq\.(get|header)\(|\bsearchParams\.get\(",
        r"|\bget(Parameter|Header)\(|\bparams\[:|\bngx\.(var\.(arg|http|cookie)_|req\.get_)|->param\(|\$ENV\{.?(HTTP_|QUERY_STRING)",
    );
    DECODED = concat!(
        r"(?i)\b(base64_decode|gz(inflate|uncompress|decode)|str_rot13|hex2bin|strrev|convert_uudecode|openssl_decrypt|decode_base64",
        r"|(urlsafe_)?[ab](16|32|64|85)decode|decodebytes|decode64|unhexlify|fromhex|(zlib|lzma|bz2|gzip)\.decompress|codecs\.decode|atob)\s*\(",
        r#"|Buffer\.from\([^\n]*['"](base64|hex)['"]|fromCharCode\((\.\.\.|\d+,\s*\d+,)|\bpack\(\s*['"]H\*"#,
        r"|\bjoin\((map\(chr\b|\[?chr\()|\bbytes\(\[\d+,|\[::-1\]|\.reverse\(\)\.join\(",
    );
    DOWNLOADED = DOWNLOAD;
    ADDRESS = URL;
    RECEIVED = r"\.recv(from)?\s*\(";
    /// Code that the application's database or a variable holds, where no scan of files sees it.
    STORED = r"\A\s*@?(get_option|get_transient|getenv|os\.environ|os\.getenv|process\.env)\b";
    SANITISED = r"\b((?i:escapeshell(arg|cmd))|intval|parseInt|quote|int)\s*\(|\(int\)";
    NAME = r"[.>:]?\$?[A-Za-z_]\w*\(?";
    STRING = r#""((?:[^"\\\n]|\\.)*)"|'((?:[^'\\\n]|\\.)*)'|`([^`]*)`"#;
    SINK = r"\b(eval|exec|system|require|include|import|Function|base64_decode)\b\s*[(@$'\x22_a-z]";
    /// What stands before the name of a definition, or of a method that only shares the name.
    NOT_A_CALL = r#"(\b(function|def|sub)\s+&?|->|::|[$'"`\\])\z"#;
    /// JavaScript's regular expressions have an `exec` too, and Python's libraries an `eval`.
    OTHER_RECEIVER = r"(/[a-z]*|\b(re|rx|self|this|ast|\w*([Rr]eg[Ee]?[Xx]?p?|[Pp]attern|RE|Re)|[A-Z_]{3,}))\.\z";
    /// A function or an object that the code itself defines. No request can choose it, whatever it is given.
    DEFINITION = r"\A\s*((static\s+)?(function|fn)\s*&?\s*\(|new\s+[\w\\])";
    PIECES = r#"['"]\s*[.^]\s*['"]"#;
    TEMPORARY_FOLDER = r"\b(sys_get_temp_dir|tmpdir|gettempdir)\s*\(";
    /// A command that begins with the name of its program.
    FIXED_PROGRAM = r#"\A[\s\[(]*f?['"`]\s*([\w/.-]+)[\s'"`]"#;
}

/// What a call does with its arguments. `name` is the call up to its opening bracket.
pub fn of_call(
    sink: Sink,
    language: Language,
    text: &[u8],
    name: Range<usize>,
    depth: usize,
) -> Vec<Behaviour> {
    let before = &text[name.start.saturating_sub(BEFORE_BYTES_MAX)..name.start];
    let last = &before[before.len().saturating_sub(40)..];
    if NOT_A_CALL.is_match(last) || OTHER_RECEIVER.is_match(last) {
        return Vec::new();
    }
    let arguments = match sink {
        Sink::Load => expression(&text[name.end - 1..], b";\n"),
        _ => expression(&text[name.end..], b""),
    };
    let resolved = resolve(arguments, before, language);
    // Data among the arguments of a fixed program may be a vulnerability, but is no implant.
    let run = match sink {
        Sink::Command => chosen_command(arguments, before, language).unwrap_or_else(|| resolved.clone()),
        _ => resolved.clone(),
    };
    let is_from_request = REQUEST.is_match(&run) && !SANITISED.is_match(&run);
    let mut all = Vec::new();
    let mut note = |one: Behaviour, holds: bool| all.extend(holds.then_some(one));
    match sink {
        Sink::Eval | Sink::Command => {
            note(RunsRequest, is_from_request);
            // Within the text of a command, it is that program which decodes.
            let is_own = |at: usize| sink == Sink::Eval || !is_quoted(&run[..at]);
            note(
                RunsEncoded,
                DECODED.find_iter(&run).any(|found| is_own(found.start())),
            );
            note(RemoteShell, RECEIVED.is_match(&run));
            note(
                RunsDownload,
                DOWNLOADED.is_match(&run) && (sink == Sink::Eval || ADDRESS.is_match(&resolved)),
            );
        }
        Sink::Interpret => {
            let first = resolve(expression(arguments, b","), before, language);
            note(RunsRequest, REQUEST.is_match(&first));
        }
        Sink::Load => note(RunsEncoded, DECODED.is_match(&resolved)),
        Sink::Variable => {
            let variable = text[name].split(|byte| b"[(".contains(byte)).next();
            let variable = variable.unwrap_or_default();
            let is_defined = last_value(variable, before).is_some_and(|value| DEFINITION.is_match(value));
            let callee = resolve(variable, before, language);
            let is_chosen =
                REQUEST.is_match(&callee) || DECODED.is_match(&callee) || PIECES.is_match(&callee);
            note(RunsRequest, is_from_request && is_chosen && !is_defined);
        }
        Sink::Write => {
            let is_page = strings(&resolved)
                .iter()
                .any(|name| Language::of_name(name) == Some(Language::Php));
            note(RunsEncoded, is_page && DECODED.is_match(&resolved));
            note(
                RunsDownload,
                is_page && DOWNLOADED.is_match(&resolved) && ADDRESS.is_match(&resolved),
            );
        }
    }
    if sink == Sink::Eval {
        // In a callback, the download is no argument.
        let near = &before[before.len().saturating_sub(NEAR_BYTES)..];
        note(
            RunsDownload,
            language == Language::JavaScript && DOWNLOADED.is_match(near) && ADDRESS.is_match(near),
        );
        note(InjectsCode, STORED.is_match(arguments));
    }
    if matches!(sink, Sink::Eval | Sink::Load) {
        all.extend(of_loading(&resolved));
    }
    if sink == Sink::Command {
        // The command is one text, or a list of its words.
        let words = strings(&resolved);
        let script = words.iter().skip_while(|word| *word != "-c").nth(1).cloned();
        let commands = script.into_iter().chain([words.join(" ")]);
        let seen = commands.flat_map(|command| shell::within(&command, depth + 1).into_keys());
        all.extend(seen.filter(|one| *one != Detaches));
    }
    all
}

/// The part of a call that chooses the program, with its variables. None: a shell or all arguments choose it.
fn chosen_command(arguments: &[u8], before: &[u8], language: Language) -> Option<Vec<u8>> {
    let list = arguments.trim_ascii_start().strip_prefix(b"[");
    let first = expression(list.unwrap_or(arguments), b",");
    let value = last_value(first.trim_ascii(), before).unwrap_or(first);
    match FIXED_PROGRAM.captures(value) {
        Some(found) => {
            let program = String::from_utf8_lossy(&found[1]);
            let starts_others = matches!(
                &*program,
                "cd" | "nohup" | "setsid" | "sudo" | "env" | "timeout" | "cmd"
            );
            let is_shell = Language::of_interpreter(&program).is_some_and(|one| {
                one == Language::Shell
                    || strings(arguments)
                        .iter()
                        .any(|word| matches!(word.as_str(), "-c" | "-e"))
            });
            (!starts_others && !is_shell).then(Vec::new)
        }
        None => Some(resolve(first, before, language)),
    }
}

/// What it means to load the file whose path is put together from the strings of an expression.
fn of_loading(resolved: &[u8]) -> Option<Behaviour> {
    let parts = strings(resolved);
    let is_path = |part: &&String| part.contains('/') && !part.contains(' ');
    let mut paths = parts.iter().filter(is_path).cloned();
    let temporary = TEMPORARY_FOLDER.is_match(resolved).then_some(RunsTemporary);
    // The parts of `join(folder, ".cache", "a.js")`.
    let joined = memchr::memmem::find(resolved, b"join(").map(|_| format!("a/{}", parts.join("/")));
    let joined = joined.filter(|_| {
        parts
            .iter()
            .any(|part| part.len() > 5 && part.starts_with('.') && !part.contains('/'))
    });
    (paths.find_map(|path| places::of_loaded(&path)))
        .or(temporary)
        .or_else(|| places::of_loaded(&joined?))
}

/// Whether a text seems to run or load code.
pub fn has_sink(text: &[u8]) -> bool {
    SINK.is_match(text.split(|byte| *byte == b'\n').next().unwrap_or_default())
}

/// The contents of a text's string literals.
pub fn strings(text: &[u8]) -> Vec<String> {
    let contents = STRING
        .captures_iter(text)
        .filter_map(|found| found.iter().skip(1).flatten().next());
    let plain = |content: &[u8]| {
        String::from_utf8_lossy(content)
            .replace("\\\"", "\"")
            .replace("\\'", "'")
    };
    contents.map(|content| plain(content.as_bytes())).collect()
}

/// The start of a text, up to one of `ends` or to a closing bracket that it has not opened.
fn expression<'a>(text: &'a [u8], ends: &[u8]) -> &'a [u8] {
    let text = &text[..text.len().min(EXPRESSION_BYTES_MAX)];
    let (mut open, mut quote, mut is_escaped) = (0_usize, None, false);
    for (at, byte) in text.iter().enumerate() {
        match (quote, byte) {
            _ if is_escaped => is_escaped = false,
            (_, b'\\') => is_escaped = true,
            (Some(end), _) if end == byte => quote = None,
            (Some(_), _) => {}
            (None, b'"' | b'\'' | b'`') => quote = Some(byte),
            (None, b'(' | b'[') => open += 1,
            (None, b')' | b']' | b'}') if open == 0 => return &text[..at],
            (None, b')' | b']') => open -= 1,
            // The body of a callback is no argument.
            (None, b'{')
                if text[..at].trim_ascii_end().ends_with(b")")
                    || text[..at].trim_ascii_end().ends_with(b"=>") =>
            {
                return &text[..at];
            }
            (None, b'=') if text[at..].starts_with(b"=>") && open == 0 => return &text[..at],
            (None, _) if open == 0 && ends.contains(byte) => return &text[..at],
            _ => {}
        }
    }
    text
}

/// An expression, followed by the values that were last assigned to its variables and to theirs.
fn resolve(start: &[u8], before: &[u8], language: Language) -> Vec<u8> {
    let (mut resolved, mut followed, mut at) = (start.to_vec(), Vec::new(), 0);
    while let Some(found) = NAME
        .find_at(&resolved, at)
        .filter(|_| followed.len() < VARIABLES_MAX)
    {
        at = found.end();
        let mut name = found.as_bytes();
        if language == Language::Php {
            // There the dot joins texts.
            name = name.strip_prefix(b".").unwrap_or(name);
        }
        let is_variable = match language {
            Language::Php => name.starts_with(b"$"),
            _ => !b".>:".contains(&name[0]) && !is_quoted(&resolved[..found.start()]),
        };
        if !is_variable || name.ends_with(b"(") || followed.iter().any(|known| known == name) {
            continue;
        }
        followed.push(name.to_vec());
        if let Some(value) = last_value(name, before) {
            resolved.push(b'\n');
            resolved.extend(value);
        }
    }
    resolved
}

/// Whether the last line of a text ends within a string, and not within a placeholder of that string.
fn is_quoted(text: &[u8]) -> bool {
    let line = text.rsplit(|byte| *byte == b'\n').next().unwrap_or_default();
    let is_open = |quote: &u8| memchr::memchr_iter(*quote, line).count() % 2 == 1;
    b"\"'".iter().any(is_open) && !line.ends_with(b"{")
}

fn last_value<'a>(name: &[u8], before: &'a [u8]) -> Option<&'a [u8]> {
    name.first()?;
    memchr::memmem::rfind_iter(before, name).find_map(|at| {
        let is_part = |byte: &u8| byte.is_ascii_alphanumeric() || b"_.$".contains(byte);
        if before[..at].last().is_some_and(is_part) {
            return None;
        }
        let rest = before[at + name.len()..].trim_ascii_start();
        // `const {name} = ...` takes a part of its value.
        let rest = rest.strip_prefix(b"}").map_or(rest, <[u8]>::trim_ascii_start);
        let value = ["=", ".=", "+=", ":="]
            .iter()
            .find_map(|sign| rest.strip_prefix(sign.as_bytes()))?;
        (!matches!(value.first(), Some(b'=' | b'>'))).then(|| expression(value, b";\n,"))
    })
}
