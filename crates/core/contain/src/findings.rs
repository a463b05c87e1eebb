//! Turns the findings of a check into items. The remedies are those of `cordon check`.
//!
//! A check says what a thing does, and not whose it is. The team also pipes downloads into shells. So the story decides
//! whether a remedy is in the plan.

use catalogue::findings::{Finding, Remedy, Removal, Severity};
use catalogue::table::timeline::RECORD;
use catalogue::trace::Certainty::{self, Inferred, Recorded};
use catalogue::trace::derived::command_of;
use catalogue::trace::{Detail, Indicator, IndicatorKind};
use checks::judge::{grouped, is_sign};

use crate::draft::Draft;
use crate::files::WRITTEN;
use crate::grounds::Grounds;
use crate::{rows_on, short};

/// What the story says about the object of a remedy.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Author {
    Intruder,
    /// The intruder has written to the file, but the remedy would also take what the team has in it.
    Both,
    /// The story does not have the object, although the host's record covers the intrusion.
    Other,
    Unknown,
}

impl Draft<'_> {
    pub(crate) fn remove_findings(&mut self) {
        for group in grouped(&self.survey.findings) {
            let (first, remedies) = (&group[0], checks::remedy::of_group(group));
            let (host, found) = (first.host.as_str(), &first.r#match);
            let sure = remedies
                .iter()
                .map(|remedy| (*remedy, Some(self.certainty_of_remedy(first, remedy))));
            let doubtful = group.iter().flat_map(|one| {
                let all = one.if_hostile.iter().flatten();
                all.map(|remedy| (remedy, self.certainty_of_doubtful_remedy(first, one, remedy)))
            });
            let all = Vec::from_iter(sure.chain(doubtful));
            let why = format!("A check found: {}.", found.title.trim_end_matches('.'));
            for (remedy, certainty) in all {
                // The item for the whole fleet already has this key.
                let key = remedy.fingerprint.as_ref();
                let known = key.and_then(|key| self.certainty_of_key(host, key));
                let is_moved = self
                    .written_file(host, remedy)
                    .is_some_and(|file| file.detail == Some(Detail::Moved));
                if let Some(certainty) = certainty
                    && known < Some(certainty)
                    && !is_moved
                {
                    self.add_remedy(host, remedy, certainty, &why);
                }
            }
            let needs_people = group
                .iter()
                .any(|one| one.r#match.on_host.is_some() || one.r#match.reinstall.is_some());
            let is_put_back = self.moved_file_of(host, &found.place).is_some();
            if first.severity == Severity::High && (remedies.is_empty() || needs_people) && !is_put_back {
                self.add_task(format!(
                    "Clean {} on {host} by hand, as `cordon check {host}` says. {why}",
                    short(&found.place)
                ));
            }
        }
    }

    fn certainty_of_remedy(&self, finding: &Finding, remedy: &Remedy) -> Certainty {
        match (self.author_of(&finding.host, remedy), finding.severity) {
            (Author::Intruder | Author::Unknown, Severity::High) => Recorded,
            (Author::Intruder, _) => self.trusted(Recorded),
            _ => Inferred,
        }
    }

    /// For a remedy that the check proposes only if the thing turns out to be hostile. None: it is not worth an item.
    fn certainty_of_doubtful_remedy(
        &self,
        first: &Finding,
        own: &Finding,
        remedy: &Remedy,
    ) -> Option<Certainty> {
        match self.author_of(&own.host, remedy) {
            Author::Intruder if is_sign(own) => Some(self.trusted(Recorded)),
            Author::Intruder | Author::Both => Some(Inferred),
            Author::Other | Author::Unknown => (first.severity > Severity::Low).then_some(Inferred),
        }
    }

    fn author_of(&self, host: &str, remedy: &Remedy) -> Author {
        // The recorder does not see a change of mode or flags, but it has the command that made it.
        let is_named = |path: &String| {
            let steps = self.story.steps.iter().filter(|step| step.host == host);
            let mut words = steps.filter_map(command_of).flat_map(str::split_whitespace);
            words.any(|word| word.starts_with('/') && word.rfind('/') > Some(0) && path.ends_with(word))
        };
        if remedy.only.is_some() && remedy.path.as_ref().is_some_and(is_named) {
            return Author::Intruder;
        }
        let has_record = self.has_record_of_intrusion(host);
        let Some(file) = self.written_file(host, remedy) else {
            let process = remedy
                .pid
                .and_then(|pid| self.indicator(&[IndicatorKind::Process], host, &pid.to_string()));
            let account = (remedy
                .user
                .as_ref()
                .filter(|_| remedy.action == Removal::DisableAccount))
            .and_then(|user| self.indicator(&[IndicatorKind::Account], host, user));
            let key = (remedy.fingerprint.as_ref())
                .and_then(|key| self.indicator(&[IndicatorKind::Key], host, key));
            // A check reports each key of root, so it adds nothing to the story's guess.
            if key.is_some_and(|key| Grounds::of_indicator(key).last_link == Inferred) {
                return Author::Both;
            }
            return match process.or(account).or(key) {
                Some(_) => Author::Intruder,
                None if has_record => Author::Other,
                None => Author::Unknown,
            };
        };
        if file.kind == IndicatorKind::File {
            let is_in_doubt = has_record && Grounds::of_indicator(file).last_link == Inferred;
            let is_theirs = self.is_same_file(file) && !(is_in_doubt && remedy.text.is_none());
            return if is_theirs { Author::Intruder } else { Author::Both };
        }
        let is_theirs = |line: &str| self.suspicion_of_line(file, line).is_some();
        let rows = rows_on(&self.survey.startup, host).iter();
        let mut lines = rows
            .filter(|row| row.path == file.value)
            .filter_map(|row| row.text.as_deref());
        match &remedy.text {
            // If their line is known, another line that looks bad is the team's.
            Some(line) if is_theirs(line) || !lines.any(is_theirs) => Author::Intruder,
            None if remedy.only.is_some() => Author::Intruder,
            _ => Author::Both,
        }
    }

    /// The story's entry for the file that a remedy changes, or for the file of its unit.
    fn written_file(&self, host: &str, remedy: &Remedy) -> Option<&Indicator> {
        let of_unit = || self.file_of_unit(host, remedy.unit.as_deref()?);
        self.indicator(&WRITTEN, host, remedy.path.as_deref().or_else(of_unit)?)
    }

    /// Whether the host was recording when the story began. The story then has what the intruder wrote there.
    fn has_record_of_intrusion(&self, host: &str) -> bool {
        let (mut sources, first) = (self.story.sources.iter(), self.story.visits.first());
        first.is_some_and(|first| {
            sources.any(|source| source.host == host && source.name == RECORD && source.since <= first.began)
        })
    }
}
