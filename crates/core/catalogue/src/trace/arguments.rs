//! What remains of a command or a request for those who may not see its arguments.

use std::net::IpAddr;

const METHODS: [&str; 7] = ["DELETE", "GET", "HEAD", "OPTIONS", "PATCH", "POST", "PUT"];

/// Hides the arguments in a sentence that quotes logs between backticks.
pub fn hide_in_sentence(sentence: &str) -> String {
    let parts = Vec::from_iter(sentence.split('`'));
    // With an odd number of backticks, any of the later parts may be a quotation.
    if parts.len().is_multiple_of(2) {
        return format!("{}`{}` ...", parts[0], hide_in_line(parts[1]));
    }
    let pairs = parts.chunks(2).map(|pair| match pair {
        [words, quoted] => format!("{words}`{}`", hide_in_line(quoted)),
        _ => pair.concat(),
    });
    pairs.collect()
}

/// The program of a command line, or the method and the path of a request. `...` stands for the rest.
pub fn hide_in_line(line: &str) -> String {
    let line = line.trim();
    let start = match line.split_once(' ') {
        Some((method, path)) if METHODS.contains(&method) && path.starts_with('/') => method.len() + 1,
        _ => 0,
    };
    let is_of_name = |letter: char| letter.is_alphanumeric() || "/._-+~@".contains(letter);
    match line[start..].find(|letter| !is_of_name(letter)) {
        Some(end) if line.parse::<IpAddr>().is_err() => {
            format!("{} ...", &line[..start + end]).trim_start().to_owned()
        }
        _ => line.to_owned(),
    }
}
