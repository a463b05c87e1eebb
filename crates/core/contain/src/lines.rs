//! Takes the intruder's lines out of the team's files.

use catalogue::findings::{Remedy, Removal};
use catalogue::measure::{Kind, Subject};
use catalogue::table::timeline::EventKind;
use catalogue::trace::Certainty::Inferred;
use catalogue::trace::derived::command_of;
use catalogue::trace::{Indicator, IndicatorKind};
use checks::remedy::Row;

use crate::draft::Draft;
use crate::grounds::Grounds;
use crate::{host_of, of_kinds, rows_on, short};

impl Draft<'_> {
    /// The measure with which Cordon has taken a line out of a file.
    pub(crate) fn removed_line(&self, host: &str, file: &str) -> Option<&(Kind, String)> {
        let mut measures = rows_on(&self.survey.measures, host).iter();
        measures.find(|(kind, subject)| matches!(kind.parse_subject(subject), Subject::Line { path, .. } if path == file))
    }

    /// The table `startup` lacks an application's files. For those, only the intruder's command tells the line.
    fn take_out_appended_lines(&mut self, file: &Indicator) {
        let (host, path, survey) = (host_of(file), &file.value, self.survey);
        let is_listed = rows_on(&survey.startup, host).iter().any(|row| row.path == *path);
        if is_listed || self.row_of(host, path).is_none() {
            return;
        }
        let steps = self.story.steps.iter().filter(|step| step.host == host);
        // In a sandbox, a command has only the end of the path.
        let ends = path.match_indices('/').map(|(at, _)| &path[at..]);
        let spellings = Vec::from_iter(
            ends.filter(|end| end == path || (file.start_time.is_some() && end.rfind('/') > Some(0))),
        );
        let line_in = |command: &str, path: &str| {
            (appended_line(command, path).map(str::to_owned)).or_else(|| inserted_line(command, path))
        };
        let commands = steps.filter_map(command_of);
        for line in commands.filter_map(|command| spellings.iter().find_map(|path| line_in(command, path))) {
            let remedy = Remedy {
                path: Some(path.clone()),
                text: Some(line),
                ..Remedy::new(Removal::DisableService)
            };
            let subjects = Kind::Service.subjects(&checks::remedy::parameters(&remedy).into());
            if rows_on(&survey.measures, host)
                .iter()
                .all(|(_, subject)| !subjects.contains(subject))
            {
                self.add_traced_remedy(
                    host,
                    &remedy,
                    Grounds::of_indicator(file),
                    "The intruder's command adds this line.",
                );
            }
        }
    }

    pub(crate) fn take_out_lines(&mut self, file: &Indicator) {
        self.take_out_appended_lines(file);
        let host = host_of(file);
        for row in rows_on(&self.survey.startup, host)
            .iter()
            .filter(|row| row.path == file.value)
        {
            if let Some((grounds, why)) = row
                .text
                .as_deref()
                .and_then(|line| self.suspicion_of_line(file, line))
            {
                let remedies = Row::Startup(row.clone()).remedies();
                for remedy in remedies.iter().filter(|remedy| remedy.text.is_some()) {
                    self.add_traced_remedy(host, remedy, grounds, &why);
                }
            }
        }
    }

    /// Why a line of a file that the intruder has written is theirs.
    pub(crate) fn suspicion_of_line(&self, file: &Indicator, line: &str) -> Option<(Grounds, String)> {
        let host = host_of(file);
        let named = of_kinds(self.story, &[IndicatorKind::Address, IndicatorKind::File]);
        let named =
            named.filter(|one| one.host.as_deref().is_none_or(|own| own == host) && names(line, &one.value));
        // The team's own lines name the servers that it uses.
        let named = named.filter(|one| {
            one.kind != IndicatorKind::Address || self.other_users_of_address(&one.value).is_none()
        });
        let named = named.map(|one| {
            (
                Grounds::of_indicator(one),
                format!(
                    "The intruder wrote the file, and this line names {}.",
                    short(&one.value)
                ),
            )
        });
        let printers = ["echo '", "echo \"", "\\n' '"];
        let echoes = printers.map(|start| format!("{start}{}{}", line.trim(), &start[start.len() - 1..]));
        let typed = self.story.steps.iter().filter(|step| {
            step.host == host
                && command_of(step).is_some_and(|command| echoes.iter().any(|echo| command.contains(echo)))
        });
        let typed = typed.map(|step| {
            // A step has no last link. That of the file stands for it, unless only a shell history has the command.
            let of_file = file
                .last_link
                .filter(|_| step.row_kind() != Some(EventKind::History));
            let grounds = Grounds {
                last_link: step.certainty.max(of_file.unwrap_or(Inferred)),
                path: step.certainty,
            };
            (grounds, "The intruder typed this line.".to_owned())
        });
        named.chain(typed).max_by_key(|(grounds, _)| *grounds)
    }
}

/// Whether a line has a whole address or path, and not only a part of a longer one.
fn names(line: &str, value: &str) -> bool {
    let continues = |letter: char| letter.is_alphanumeric() || ".-_".contains(letter);
    line.match_indices(value)
        .any(|(at, _)| !line[..at].ends_with(continues) && !line[at + value.len()..].starts_with(continues))
}

/// The line of `echo 'LINE' >>PATH` or `echo 'LINE' | tee -a PATH`, if the shell writes it as it stands.
fn appended_line<'a>(command: &'a str, path: &str) -> Option<&'a str> {
    command.split("echo ").skip(1).find_map(|arguments| {
        let quote = arguments
            .chars()
            .next()
            .filter(|first| ['\'', '"'].contains(first))?;
        let (line, rest) = arguments[1..].split_once(quote)?;
        let mut operators = [">>", "| tee -a ", "| sudo tee -a "].into_iter();
        let target = operators.find_map(|operator| rest.trim_start().strip_prefix(operator))?;
        let is_expanded = line.contains('\\') || (quote == '"' && line.contains(['$', '`']));
        let is_exact = !is_expanded && !line.contains(values::HIDDEN) && !line.trim().is_empty();
        (is_exact && target.trim_start().split([' ', ';', '\'', '"']).next() == Some(path))
            .then(|| line.trim())
    })
}

/// The line of `sed -i '1i LINE' PATH` or `sed -i '$a LINE' PATH`. The recorder has such a command without its quotes.
fn inserted_line(command: &str, path: &str) -> Option<String> {
    let script = command.strip_prefix("sed -i ")?.strip_suffix(path)?.trim_end();
    let instruction = script.trim_start_matches(|letter: char| letter.is_ascii_digit() || letter == '$');
    let line = instruction
        .strip_prefix(['a', 'i'])
        .filter(|_| instruction.len() < script.len())?;
    // sed drops a backslash, unless it begins an escape such as `\n`.
    let has_escape = line
        .split('\\')
        .skip(1)
        .any(|rest| rest.is_empty() || rest.starts_with(char::is_alphanumeric));
    let is_exact = !has_escape && !line.contains(values::HIDDEN) && !line.trim().is_empty();
    is_exact.then(|| line.replace('\\', "").trim().to_owned())
}
