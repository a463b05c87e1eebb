//! The rules for code. Each describes a class of behaviour, and none a family of malware.

use values::path::TEMPORARY_FOLDERS;
use values::script::SHELLS;

use crate::Behaviour::{self, *};
use crate::Language::{self, JavaScript, OtherScript, Php, Python};

/// Something to look for in code. Its patterns may have the placeholders of [`expand`].
pub struct Rule {
    pub languages: &'static [Language],
    pub test: Test,
    /// Should be rare in ordinary code, and have no long counted repetition: all triggers form one automaton.
    pub trigger: &'static str,
    /// All of these must match near the trigger.
    pub near: &'static [&'static str],
}

/// What follows from a match of a rule.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Test {
    /// This behaviour.
    Is(Behaviour),
    /// The trigger ends with the opening bracket of a call. The origin of its arguments decides.
    Call(Sink),
    /// The trigger has an address, which may be an odd one.
    Address,
    /// The trigger has the path of code that is loaded.
    Loads,
    /// The trigger has a hidden path, which may be a usual one.
    HiddenFile,
    /// The trigger joins strings, which may spell a dangerous name.
    Pieces,
    /// The trigger decodes a string, which may be a dangerous name, an address or a command.
    Encoded,
    /// The file sets a variable that loads code.
    Variables,
}

/// What a function does with its arguments.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Sink {
    /// Runs them as code.
    Eval,
    /// Runs them as a command.
    Command,
    /// Reads them as objects, a template or the name of a module, which can run code.
    Interpret,
    /// Loads the file that they name. The trigger ends with their first letter.
    Load,
    /// Passes them to the function that a variable names.
    Variable,
    /// Writes them to a file.
    Write,
}

const ALL: &[Language] = &[Php, Python, JavaScript, OtherScript];

/// A call that fetches something.
pub const DOWNLOAD: &str = r#"\b(urlopen|curl_exec|wp_remote_(get|post)|(requests|httpx|axios)\.(get|post)|fetch|Net::HTTP\.get)\s*\(|\bhttps?(['"]\))?\.(get|request)\s*\(|file_get_contents\s*\(\s*['"]https?:"#;
/// A string that begins with the address of another host.
pub const URL: &str = r#"['"`](https?|wss?)://([^l1/'"`$\{]|l[^o]|1[^2])"#;
/// A call that sends something.
const SEND: &str = r#"\b(urlopen|Request|curl_init|curl_setopt|wp_remote_\w+|file_get_contents|fsockopen|(requests|httpx|axios)(['"]\))?\.(get|post|put)|fetch|sendBeacon|WebSocket|(create_)?[cC]onnect(ion)?|createConnection|sendto|HTTPS?Connection)\s*\(|\bhttps?(['"]\))?\.(get|request)\s*\(|\bnew Image\b|<script\b|\.src\s*=|\.open\(\s*['"](POST|GET)"#;
const WRITE: &str = r#"\b(file_put_contents|fwrite|fputs|error_log|(append|write)File(Sync)?|createWriteStream|FileHandler)\s*\(|\bopen\s*\([^\n]*['"][aw]b?\+?['"]"#;
/// A file in which nobody looks for records.
const COVERT_FILE: &str =
    r#"['"`]{temporary}/|sys_get_temp_dir|/\.[\w-]+(\.\w+)?['"`]|\.(jpe?g|png|gif|ico|css)['"`]"#;
const PASSWORD: &str = concat!(
    r#"\$_(POST|REQUEST)\s*\[\s*['"]\w*(pwd|pass|card|cvv)|PHP_AUTH_PW|add_(action|filter)\s*\(\s*['"](wp_)?authenticate"#,
    r#"|\b(json_encode|serialize|print_r|var_export|http_build_query)\s*\(\s*\$_(POST|REQUEST|COOKIE|ENV)\s*[,)]"#,
    r#"|\b(request\.(form|POST|json)|req\.body)(\.get\(|\[|\.)['"]?(pwd|pass|card|cvv)|\brequest\.authorization\b"#,
    r#"|\b(request|req)\.headers(\.get\(|\[|\.)['"]?([aA]uthorization|[cC]ookie)"#,
    r#"|JSON\.stringify\(\s*process\.env\s*[,)]|([^=\w]|(json|data|params)=)(dict|str|dumps|repr|urlencode)\(\s*(os|__import__\(.os.\))\.environ\s*\)|\b(data|json|body)\s*[=:]\s*(os\.environ|process\.env)\s*[,)}]"#,
    r#"|\.ssh/id_(rsa|ed25519)['"]|\.aws/credentials['"]|['"]/etc/shadow['"]"#,
);
const REQUEST_DATA: &str = r"\brequest\.(form|POST|get_data|get_json|headers|cookies)\b|\b(req|q)\.(body|headers|cookies)\b|\bngx\.req\.get_(body|post)|\$(password|passwd|pwd)\b";

const fn rule(
    languages: &'static [Language],
    test: Test,
    trigger: &'static str,
    near: &'static [&'static str],
) -> Rule {
    Rule {
        languages,
        test,
        trigger,
        near,
    }
}

#[rustfmt::skip]
pub const RULES: &[Rule] = &[
    // Calls that run their arguments.
    rule(&[Php], Test::Call(Sink::Eval), r"(?i)\b(eval|create_function)\s*(/\*[^*]*\*/\s*)*\(", &[]),
    rule(&[Php], Test::Is(RunsRequest), r"(?i)\bassert\s*\(\s*@?((stripslashes|base64_decode)\s*\(\s*)?\$_(GET|POST|REQUEST|COOKIE)\s*\[[^\]\n]*\]\s*\)", &[]),
    rule(&[Php], Test::Call(Sink::Command), r"(?i)\b(system|exec|shell_exec|passthru|popen|proc_open|pcntl_exec)\s*(/\*[^*]*\*/\s*)*\(", &[]),
    rule(&[Php], Test::Call(Sink::Variable), r"\$\w+(\[[^\]\n]*\])?\(", &[r"\$_(GET|POST|REQUEST|COOKIE|SERVER)\b"]),
    rule(&[Php], Test::Call(Sink::Write), r"\bfile_put_contents\s*\(", &[]),
    rule(&[Python], Test::Call(Sink::Eval), r"\b(exec|eval)\s*\(", &[]),
    rule(&[Python], Test::Call(Sink::Interpret), r"\b((pickle|marshal)\.loads|render_template_string|import_module)\s*\(", &[]),
    rule(&[Python], Test::Call(Sink::Command), r"\b(system|popen|Popen|check_output|check_call|getoutput|getstatusoutput|exec[lv]p?e?)\s*\(", &[]),
    rule(&[Python], Test::Call(Sink::Command), r"\b(run|call)\s*\(", &[r"\bsubprocess\b|\bshell\s*=\s*True"]),
    rule(&[JavaScript], Test::Call(Sink::Eval), r"\b(eval|Function|runIn(This|New)?Context|_compile)\s*\(", &[]),
    rule(&[JavaScript], Test::Is(RunsDownload), r"\.then\(\s*eval\s*\)", &[]),
    rule(&[JavaScript], Test::Call(Sink::Command), r"\b(execSync|execFile|execFileSync|spawn|spawnSync|fork)\s*\(", &[]),
    rule(&[JavaScript], Test::Call(Sink::Command), r"\bexec\s*\(", &[r"child_process|\b(cp|childProcess)\.exec\b|[^.\w]exec\s*\([^/]"]),
    rule(&[OtherScript], Test::Call(Sink::Eval), r"\b(eval|instance_eval|loadstring|defineClass)\s*\(", &[]),
    rule(&[OtherScript], Test::Call(Sink::Command), r"\b(system|exec|popen|os\.execute|ProcessBuilder)\s*\(", &[]),

    // PHP's further ways to run a request.
    rule(&[Php], Test::Is(RunsRequest), r"\$_(GET|POST|REQUEST|COOKIE)\s*\[[^\]\n]*\]\s*\(", &[]),
    rule(&[Php], Test::Is(RunsRequest), r"(=|\becho|\bprint)\s*`[^`\n]*\$_(GET|POST|REQUEST|COOKIE)\b[^`\n]*`\s*[;?]", &[]),
    rule(&[Php], Test::Is(RunsRequest), r"(?i)\b(call_user_func(_array)?|array_map|register_shutdown_function|file_put_contents)\s*\(\s*@?\$_(GET|POST|REQUEST|COOKIE)\s*\[", &[]),
    rule(&[Php], Test::Is(RunsRequest), r#"(?i)\b(call_user_func(_array)?|array_map|array_filter|array_walk|ob_start)\s*\([^;\n]*['"](system|exec|shell_exec|passthru|assert)['"]"#, &[r"\$_(GET|POST|REQUEST|COOKIE)\b"]),
    rule(&[Php], Test::Is(RunsRequest), r#"\$\w+\s*=\s*['"](system|shell_exec|passthru|assert)['"]\s*;"#, &[r"\$\w+\(\s*@?\$_(GET|POST|REQUEST|COOKIE|SERVER)\b"]),
    rule(&[Php], Test::Is(RunsRequest), r#"\bpreg_replace\s*\(\s*['"][^'"\n]*[/#~|][a-z]*e[a-z]*['"]\s*,\s*@?\$_(GET|POST|REQUEST|COOKIE)"#, &[]),
    rule(&[Php], Test::Is(RunsRequest), r"\bextract\s*\(\s*\$_(GET|POST|REQUEST|COOKIE)\s*\)\s*(;|&&)\s*@?(die\()?\$\w+\(", &[]),
    rule(&[Php], Test::Is(RunsRequest), r#"\b(include|require)(_once)?[\s(@]+(\$_(GET|POST|REQUEST|COOKIE)\b|['"]php://input)"#, &[]),
    rule(&[Php], Test::Is(RunsRequest), r#"\b(move_uploaded_file|copy)\s*\(\s*\$_FILES[^,\n]*,\s*((__DIR__\s*\.\s*)?['"]\.?/['"]\s*\.\s*)?(basename\()?\$_(FILES|GET|POST|REQUEST)"#, &[]),

    // Code that is loaded from an odd place.
    rule(&[Php], Test::Call(Sink::Load), r"\b(include|require)(_once)?[\s(@]+\$", &[r#"['"]{temporary}/|sys_get_temp_dir|/\.\w|base64_decode"#]),
    rule(&[JavaScript], Test::Call(Sink::Load), r"\brequire\s*\(\s*[a-z]", &[r#"['"]{temporary}\b|tmpdir\(|['"/]\.\w"#]),
    rule(&[JavaScript], Test::Is(RunsRequest), r"\brequire\s*\(\s*req\.(query|body|headers)\b", &[]),
    rule(&[Php], Test::Is(RunsData), r#"\b(include|require)(_once)?[\s(@]+[$'"_A-Zd][^;\n]*\.(ico|png|jpe?g|gif|log)['"][\s)]*;"#, &[]),
    rule(&[Php], Test::Is(RunsEncoded), r#"\b(include|require)(_once)?[\s(@]+(base64_decode|['"](data:[^'"\n]*base64|php://filter|[^'"\n]*\\(x[2-7][0-9a-f]|[01][0-7][0-7])))"#, &[]),
    rule(&[Php], Test::Is(RunsDownload), r#"\b(include|require)(_once)?[\s(@]+['"]https?://"#, &[]),
    rule(&[Php], Test::Is(RunsTemporary), r"\b(include|require)(_once)?[\s(@]+sys_get_temp_dir\b", &[]),
    rule(&[Php], Test::Loads, r#"\b(include|require)(_once)?[\s(@]+([\w()]+\s*\.\s*)?['"]({temporary}/|[^'"\n]*/\.\w)[^'"\n]*['"]"#, &[]),
    rule(&[Python, JavaScript, OtherScript], Test::Loads,
        r#"\b(require|import|dlopen|CDLL|LoadLibrary|run_path|SourceFileLoader|spec_from_file_location|path\.(insert|append)|addsitedir|dofile)\s*\((\w+,\s*|['"]\w+['"],\s*)?['"]({temporary}\b|[^'"\n]*/\.\w)[^'"\n]*['"]"#, &[]),
    rule(&[Python], Test::Is(RunsTemporary), r"^{temporary}(/[\w./-]*)?$", &[r"\A[^ ]*\z"]),
    rule(&[JavaScript], Test::Is(RunsData), r#"\b(eval|Function)\s*\([^;\n]*readFileSync\([^;\n]*\.(ico|png|jpe?g|gif|log)['"]"#, &[]),
    rule(&[Python, JavaScript], Test::Variables, r#"\b(NODE_OPTIONS|node_args|interpreter_args|LD_PRELOAD|PYTHONPATH)['"\]]*\s*[=:]\s*\[?['"]"#, &[]),

    // A shell on a connection.
    rule(ALL, Test::Is(RemoteShell), r#"['"]((/usr)?/bin/{shell}|(ba)?sh)( -i[^'"\n]*)?['"]"#, &[
        r#"\b(fsockopen|stream_socket_(client|server)|create_connection|createConnection|TCPSocket|Socket|sockaddr_in|socket\.socket|AF_INET)\b|\bnet(['"]\))?\.(connect|createServer)\b"#,
        r"\b(dup2|fileno|proc_open|pty\.spawn|STDIN|getInputStream)\b|\.pipe\(|<&",
    ]),

    // Secrets that leave, or are recorded.
    rule(ALL, Test::Is(StealsSecrets), PASSWORD, &[SEND, URL]),
    rule(ALL, Test::Is(StealsSecrets), PASSWORD, &[WRITE, COVERT_FILE]),
    rule(&[Php], Test::Is(StealsSecrets), PASSWORD, &[r#"[^\w>]mail\s*\(\s*['"][\w.+-]+@"#]),
    rule(ALL, Test::Is(StealsSecrets), r#"['"`]{temporary}/|/\.[\w-]+\.(log|txt|dat)['"`]"#, &[WRITE, REQUEST_DATA]),
    rule(&[JavaScript, Php], Test::Is(StealsSecrets), r#"\bdocument\.cookie\s*[^=\s.]|\[type=.?password|\b(cc|card)[_-]?(number|num|cvv|cvc)\b|\bnew FormData\("#, &[
        r#"(\bsendBeacon\s*\(|\bImage\(?\)?\)?\.src\s*=)\s*['"`](https?:)?//"#,
    ]),
    rule(&[JavaScript], Test::Is(StealsSecrets), r"\.(json|send|end)\(\s*(JSON\.stringify\(\s*)?process\.env\s*\)", &[]),
    rule(&[Python], Test::Is(StealsSecrets), r"\b(jsonify|JsonResponse|return)[\s(]+(dict|str)\(os\.environ\)", &[r"\brequest\b|@\w+\.(route|get|post)\("]),
    rule(ALL, Test::Address, r#"['"`](\w+://[^'"`\s]*\d\.\d+\.\d+\.\d+|\d+\.\d+\.\d+\.\d+['"`]\s*[,)])[^'"`\s]?"#, &[SEND]),
    rule(ALL, Test::HiddenFile, r#"['"`]{temporary}/\.[^'"`\s./][^'"`\s]*"#, &[]),

    // Ways in.
    rule(ALL, Test::Is(GrantsAccess), r"\bssh-(rsa|ed25519) AAAA", &[r"authorized_keys", WRITE]),
    rule(&[Php], Test::Is(GrantsAccess), r"\bwp_(create|insert)_user\s*\(", &[
        r#"['"]administrator['"]"#,
        r#"wp_create_user\s*\([^,\n]+,\s*['"]|user_pass['"]\s*=>\s*['"]\S|\$\w*(pass|pw)\w*\s*=\s*['"][^'"]"#,
    ]),
    rule(&[Php], Test::Is(GrantsAccess), r"\bwp_set_auth_cookie\s*\(", &[r"\$_(GET|POST|REQUEST|COOKIE|SERVER)\b", r#"wp_set_auth_cookie\s*\(\s*(\d|\$_)|['"]administrator['"]|get_user_by\s*\([^,]+,\s*['"\d]"#]),
    rule(&[Php], Test::Is(GrantsAccess), r#"\b(md5|sha1)\s*\(\s*@?\$(_GET|_POST|_REQUEST|_COOKIE|password)[^\n;]*===?\s*['"][0-9a-f]{8}"#, &[]),
    rule(ALL, Test::Is(GrantsAccess), r#"\b(password|passwd|pwd)\s*===?\s*['"][^'"\s]+\d[^'"\s]*['"]"#, &[r"(?i)\breturn\s+(true|\$?user|get_user|User\.)"]),

    // WordPress plugins and accounts that take themselves off their lists.
    rule(&[Php], Test::Is(CoversTracks), r#"add_action\s*\(\s*['"]pre_user_query"#, &[r"user_login\s*(!=|<>)"]),
    rule(&[Php], Test::Is(CoversTracks), r#"add_filter\s*\(\s*['"]all_plugins"#, &[r"\bunset\s*\([^;]*__FILE__"]),

    // Pages that differ for search engines and their visitors.
    rule(&[Php], Test::Is(AltersPages), r"HTTP_(USER_AGENT|REFERER)", &[
        r"(?i)google|bingbot|yahoo",
        r#"(?i)Location:\s*https?://\w|(file_get_contents|curl_init|wp_remote_get)\s*\(\s*['"]https?://"#,
    ]),

    // Disguises.
    rule(ALL, Test::Pieces, r#"['"][a-zA-Z_]\w*['"](\s*[.+]\s*['"]\w+['"])+"#, &[]),
    rule(ALL, Test::Encoded, r#"\b(base64_decode|b64decode|atob|Buffer\.from|str_rot13|strrev)\s*\(\s*b?['"][\w+/=]{4,}['"]"#, &[]),
    rule(&[JavaScript], Test::Is(Obfuscated), r"\b_0x[0-9a-f]{4,6}(\(0x|\[0x|\[\d)", &[]),
    rule(&[JavaScript, Python], Test::Is(Obfuscated), r#"\b(require|__import__)\s*\(\s*(Buffer\.from|atob|String\.fromCharCode|chr\(|[\w.]*b64decode|['"](\\x[67]|\\u00[67]))"#, &[]),
    rule(&[Php], Test::Is(Obfuscated), r#"(\$\{|\$\w+\s*=\s*)"(\\x[4-7][0-9a-fA-F]|\\1[0-7][0-7]){4,}"\s*[;}]"#, &[r"\$\w+\(|\$\{"]),
    rule(&[Php], Test::Is(Obfuscated), r"(chr\((9[57-9]|1[01]\d|12[012])\)\s*\.\s*){4}", &[]),
];

/// Makes `{temporary}` in a pattern match any temporary folder, and `{shell}` the name of any shell.
pub fn expand(source: &str) -> String {
    let any_of = |words: &[&str]| format!("(?:{})", words.join("|"));
    source
        .replace("{temporary}", &any_of(&TEMPORARY_FOLDERS))
        .replace("{shell}", &any_of(&SHELLS))
}
