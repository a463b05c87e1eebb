//! What variables and the directives of servers do.

use std::sync::LazyLock;

use regex::bytes::Regex;

use crate::Behaviour::{self, *};
use crate::{Language, Seen, code, pattern, patterns, places, shell};

/// The variables that name code, or the folders in which it is searched.
const LOADERS: &str = "LD_PRELOAD|LD_AUDIT|LD_LIBRARY_PATH|GCONV_PATH|PATH|BASH_ENV|NODE_OPTIONS|NODE_PATH\
    |PYTHON(?:PATH|HOME|STARTUP|USERBASE|WARNINGS|PYCACHEPREFIX)|GUNICORN_CMD_ARGS|PERL5(?:LIB|OPT|DB)|RUBY(?:LIB|OPT)\
    |PHPRC|PHP_INI_SCAN_DIR|_?JAVA_(?:TOOL_)?OPT(?:ION)?S|JDK_JAVA_OPTIONS|CATALINA_OPTS|CLASSPATH|DOTNET_STARTUP_HOOKS";

/// The most bytes of a line that are read.
const LINE_BYTES_MAX: usize = 8 << 10;

patterns! {
    pub(crate) LOADER = &format!(r"\A({LOADERS}|node[_-](args|options)|interpreter_args)\z");
    VARIABLE = &format!(r#"\b({LOADERS}|node[_-](?:args|options)|interpreter_args)\b["'\]]?\s*[=:]\s*\[?\s*("[^"\n]*"|'[^'\n]*'|[^\n]*)"#);
    NODE_LOADS = r#"(\A|[\s"'])(-r|--require|--import|--(experimental-)?loader)[\s="',]+(/|\.|file:)|--inspect(-brk)?=0\.0\.0\.0"#;
    /// A directive, and the path of the code or the settings that it loads.
    LOADS = r#"(?i)\b(?:auto_(?:pre|ap)pend_file|opcache\.preload|(?:zend_)?extension|load_?module(?:\s+\w+_module)?|LoadFile|include(?:Optional)?|js_import|\w+_by_lua_file|plugin[_-]dir|init[_-]file|script-shell|hooksPath|SCRIPT_FILENAME|pythonpath)\]?[ \t="']+([^\s"';]*/[^\s"';]+)"#;
    /// What could be a command: a quoted text, what follows a pipe, or a whole value.
    COMMAND = r#""((?:[^"\\\n]|\\.)*)"|'([^'\n]*)'"#;
    MAY_RUN = r"\b(curl|wget|base64|nc|ncat|socat|xxd|eval|exec|b64decode)\b|/dev/(tcp|udp|shm)/|/tmp/|stratum\+";
    /// The scripts of a package that run without being asked for by name.
    LIFECYCLE = r#""((pre|post)?(install|start|restart)|prepare|(pre|post)-[a-z-]+)"\s*:\s*"((?:[^"\\\n]|\\.)*)""#;
    SCRIPT_BLOCK = r"\b\w+_by_lua(_block)?\b|\bperl(_set)?\s";
}

/// Directives that are a behaviour by themselves.
#[rustfmt::skip]
const DIRECTIVES: &[(Behaviour, &str)] = &[
    (InjectsCode, r#"(?i)\bauto_(pre|ap)pend_file\]?[ \t]*[= \t][ \t"']*[\w$]*[/.:]"#),
    (RunsRequest, r#"(?i)\bauto_(pre|ap)pend_file\]?[ \t="']+php://input"#),
    (RunsEncoded, r#"(?i)\bauto_(pre|ap)pend_file\]?[ \t="']+(data:|php://filter)"#),
    (RunsData, r#"(?i)\bauto_(pre|ap)pend_file\]?[ \t="']+\S+\.(ico|gif|png|jpe?g|log)\b"#),
    (RunsData, r"(?i)^[ \t]*(Add(Type|Handler)[ \t]+\S*(php|cgi-script)\S*[ \t]|security\.limit_extensions\b)[^\n]*\b(ico|gif|png|jpe?g|svg|txt|log|pdf|css)\b"),
    (RunsData, r"(?i)(\blocation\b|<Files)[^\n{>]*\b(ico|gif|png|jpe?g|svg|txt|pdf)\b[^\n{>]*[{>][^}<]*\b(fastcgi_pass|(SetHandler|ForceType)[ \t]+\S*php)"),
    (ExposesFiles, r#"(?i)(^|[{;])[ \t]*(root|alias|DocumentRoot|(Script)?Alias[ \t]+\S+)[ \t]+"?/((etc|root|home|proc|bin|usr/bin|var/log|var/tmp|dev/shm)/?)?"?[ \t]*(;|$)"#),
    (ExposesFiles, r"\bproxy_pass[ \t]+(\w+://)?\$(arg|cookie|http_x)_"),
    (StealsSecrets, r#"(?i)\b(log_format\b[^;]*\$(request_body|http_authorization)\b|LogFormat\b[^\n]*%\{Authorization\}i)"#),
    (StealsSecrets, r"(^|[{;])[ \t]*mirror[ \t]+[/@]\S*;"),
    (WeakensDefence, r#"(?i)\b(allow_url_include\]?[ \t="]+(on|1)|NODE_TLS_REJECT_UNAUTHORIZED[="]+0|WERKZEUG_DEBUG_PIN[="]+off)\b"#),
    // A pool of PHP-FPM that runs pages as root.
    (WeakensDefence, r"^user[ \t]*=[ \t]*root[ \t]*\n[^\[]*^pm\b"),
    (AltersPages, r"(?i)\b(sub_filter|Substitute)\b[^\n]*<(script|iframe)\b"),
    (AltersPages, r"(?i)RewriteCond[ \t]+%\{HTTP_(REFERER|USER_AGENT)\}[ \t]+[^!\n]*(google|bing|yahoo)[^\n]*\n([ \t]*RewriteCond[^\n]*\n)*[ \t]*RewriteRule[ \t]+\S+[ \t]+https?://\w"),
    (InstallsStartup, r#"^[ \t]*(dir[ \t]+"?(/var/spool/cron|/etc/cron|\S*/\.ssh)|dbfilename[ \t]+"?(authorized_keys|\S+\.php))"#),
];

/// Directives that send requests, or their copies, to the address in their line.
const RELAYS: &str = r"(?i)^[^#\n]*\b(proxy_pass|syslog:server|replicaof|slaveof|(extra-)?index-url|registry|https?_proxy)\b[^\n]*";

/// What a file of settings, or one of its lines, does.
pub fn behaviour(text: &[u8]) -> Seen {
    static COMPILED: LazyLock<(Vec<(Behaviour, Regex)>, Regex)> = LazyLock::new(|| {
        let directives = DIRECTIVES.iter().map(|(one, source)| (*one, pattern(source)));
        (directives.collect(), pattern(RELAYS))
    });
    let (directives, relays) = &*COMPILED;
    let mut seen = Seen::new();
    let mut note = |one: Behaviour, at: usize| {
        if !matches!(line_at(text, at).trim_ascii_start().first(), Some(b'#' | b';')) {
            seen.entry(one).or_insert(at);
        }
    };
    for (one, directive) in directives {
        directive
            .find_iter(text)
            .for_each(|found| note(*one, found.start()));
    }
    for found in relays
        .find_iter(text)
        .filter(|found| places::has_odd_address(found.as_bytes()))
    {
        note(CallsAddress, found.start());
    }
    for (one, at) in of_variables(text) {
        note(one, at);
    }
    for found in LOADS.captures_iter(text) {
        if let Some(one) = places::of_loaded(&String::from_utf8_lossy(&found[1])) {
            note(one, found.get_match().start());
        }
    }
    for found in LIFECYCLE.captures_iter(text) {
        let script = String::from_utf8_lossy(&found[5]).replace("\\\"", "\"");
        for one in shell::within(&script, 1)
            .into_keys()
            .filter(|one| *one != Detaches)
        {
            note(one, found.get_match().start());
        }
    }
    // Any setting may be a command. Only what nobody writes as data counts there.
    let mut done = 0;
    while let Some(found) = MAY_RUN.find_at(text, done) {
        for one in of_embedded_commands(line_at(text, found.start())) {
            note(one, found.start());
        }
        done = memchr::memchr(b'\n', &text[found.end()..]).map_or(text.len(), |length| found.end() + length);
    }
    if SCRIPT_BLOCK.is_match(text) {
        for (one, at) in code::behaviour(Language::OtherScript, text, 1) {
            note(one, at);
        }
    }
    seen
}

/// What the variables that a text sets make programs load.
pub(crate) fn of_variables(text: &[u8]) -> impl Iterator<Item = (Behaviour, usize)> {
    VARIABLE.captures_iter(text).filter_map(|found| {
        let [name, value] = [1, 2].map(|group| String::from_utf8_lossy(&found[group]));
        Some((of_variable(&name, &value)?, found.get_match().start()))
    })
}

/// What it means to give a variable this value.
pub(crate) fn of_variable(name: &str, value: &str) -> Option<Behaviour> {
    patterns! {
        ALLOCATOR = r"lib(jemalloc|tcmalloc|mimalloc|eatmydata|faketime|asan)";
    }
    let value = value.trim_matches(['"', '\'', ' ']);
    if matches!(
        (name, value),
        ("HISTFILE", "/dev/null") | ("HISTSIZE" | "HISTFILESIZE", "0")
    ) {
        return Some(CoversTracks);
    }
    if !LOADER.is_match(name.as_bytes()) {
        return None;
    }
    if value.contains("data:text/javascript") {
        return Some(RunsEncoded);
    }
    // Java's options also name the folders of dumps and logs.
    let is_java = name.contains("JAVA") || name == "CATALINA_OPTS";
    let words = value.split([' ', ',']).filter(|word| match is_java {
        true => word.starts_with("-javaagent") || word.starts_with("-agentpath"),
        false => !word.contains("dir") || !word.starts_with("--"),
    });
    let mut paths = words.flat_map(|word| word.split([':', '=', '"', '\'']));
    // A variable such as `$PREFIX/tmp` does not name `/tmp`.
    if let Some(found) = paths
        .find_map(places::of_loaded)
        .filter(|_| !value.contains("-dir "))
    {
        // Tools that people install into their homes put hidden folders on the search path.
        return Some(if name == "PATH" && found == RunsHidden {
            InjectsCode
        } else {
            found
        });
    }
    let injects = match name {
        "LD_PRELOAD" | "LD_AUDIT" => value.contains(".so") && !ALLOCATOR.is_match(value.as_bytes()),
        "BASH_ENV" | "DOTNET_STARTUP_HOOKS" | "PYTHONSTARTUP" => {
            value.starts_with('/') && !places::is_in_home(value)
        }
        "PERL5OPT" | "PERL5DB" => value.contains("-M") || value.contains("-d") || value.contains('{'),
        "RUBYOPT" => value.contains("-r/") || value.contains("-r /"),
        "PYTHONWARNINGS" => value.contains("antigravity"),
        _ => NODE_LOADS.is_match(value.as_bytes()),
    };
    injects.then_some(InjectsCode)
}

fn of_embedded_commands(line: &[u8]) -> Vec<Behaviour> {
    let quoted = COMMAND
        .captures_iter(line)
        .filter_map(|found| found.get(1).or(found.get(2)));
    let value = line
        .iter()
        .position(|byte| b"=: \t".contains(byte))
        .map(|at| &line[at + 1..]);
    let piped = memchr::memchr(b'|', line).map(|at| &line[at + 1..]);
    let commands = quoted.map(|found| found.as_bytes()).chain(value).chain(piped);
    let of_command = |command: &[u8]| {
        let command = String::from_utf8_lossy(command).replace("\\\"", "\"");
        shell::within(command.trim_start_matches(['|', '$', '!', '=', ' ']), 1).into_keys()
    };
    let all = commands.flat_map(of_command);
    all.filter(|one| matches!(one, RemoteShell | RunsEncoded | RunsDownload | Miner))
        .collect()
}

/// The line around an offset, within [`LINE_BYTES_MAX`] on each side.
pub(crate) fn line_at(text: &[u8], at: usize) -> &[u8] {
    let (from, to) = (
        at.saturating_sub(LINE_BYTES_MAX),
        text.len().min(at + LINE_BYTES_MAX),
    );
    let start = memchr::memrchr(b'\n', &text[from..at]).map_or(from, |before| from + before + 1);
    let end = memchr::memchr(b'\n', &text[at..to]).map_or(to, |length| at + length);
    &text[start..end]
}
