//! The history of bash, zsh, fish and their like.

/// Remembers the time that bash writes in a line of its own before a command.
#[derive(Default)]
pub struct Parser {
    time_ms: Option<i64>,
}

impl Parser {
    /// The command of a line, with its time if the shell keeps one.
    pub fn parse<'a>(&mut self, line: &'a str) -> Option<(Option<i64>, &'a str)> {
        let time = |seconds: &str| {
            seconds
                .parse::<u32>()
                .ok()
                .filter(|_| seconds.len() >= 9)
                .map(|at| i64::from(at) * 1000)
        };
        if let Some(time_ms) = line.strip_prefix('#').and_then(time) {
            self.time_ms = Some(time_ms);
            return None;
        }
        let of_zsh = line.strip_prefix(": ").and_then(|rest| {
            let (times, command) = rest.split_once(';')?;
            Some((Some(time(times.split(':').next()?)?), command))
        });
        Some(of_zsh.unwrap_or((self.time_ms.take(), line))).filter(|(_, command)| !command.is_empty())
    }
}

/// Remembers the command that fish writes in the line before its time.
#[derive(Default)]
pub struct FishParser {
    command: Option<String>,
}

impl FishParser {
    /// The command that this line completes, with its time.
    pub fn parse(&mut self, line: &str) -> Option<(Option<i64>, String)> {
        if let Some(escaped) = line.strip_prefix("- cmd: ") {
            let parts = Vec::from_iter(escaped.split(r"\\").map(|part| part.replace(r"\n", "\n")));
            return Some((None, self.command.replace(parts.join(r"\"))?));
        }
        let seconds = line.trim_start().strip_prefix("when: ")?.parse::<u32>().ok();
        Some((
            seconds.map(|seconds| i64::from(seconds) * 1000),
            self.command.take()?,
        ))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn history_has_the_times_of_bash_and_zsh() {
        let mut parser = Parser::default();
        let lines = ["id", "#1000000000", "ls", "#1 note", ": 1000000001:0;a;b", ""];
        assert_eq!(
            Vec::from_iter(lines.into_iter().filter_map(|line| parser.parse(line))),
            [
                (None, "id"),
                (Some(1_000_000_000_000), "ls"),
                (None, "#1 note"),
                (Some(1_000_000_001_000), "a;b")
            ]
        );
    }
}
