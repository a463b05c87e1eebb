//! Notices, their signals, and the settings of noticing.

use std::collections::BTreeMap;

use proto::v1;

crate::view! {
    pub struct Notices(reply: &v1::ListNoticesReply) {
        notices: Vec<Notice>, more: bool, on: bool, waiting_hosts: u64, silent_hosts: Vec<String>, silent_hosts_total: u64,
        tally: Option<SignalTally> = reply.tally.as_ref().map(SignalTally::new),
    }

    pub struct Precedent(precedent: &v1::Precedent) {
        id: u64, covers: String, grave: bool, lacks_approval: bool, notice: u64, incident: Option<String>, by: String, reason: String,
        from_ms: u64, until_ms: u64, uses: u64, used_ms: Option<u64>,
    }

    pub struct Notice(notice: &v1::Notice) {
        id: u64, host: String, status: String, weight: u32, raised_ms: u64, changed_ms: u64, summary: String,
        trace_run_id: Option<String>, signals: Vec<Signal>, alike: u64, alike_hosts: Vec<String>,
        question_run_id: Option<String>, incident: Option<String>, dismissed_by: Option<String>, reason: Option<String>,
        owner: Option<String>, pages_at_ms: Option<u64>, dismissal_covers: Vec<String>, trace_deleted: bool,
    }

    pub struct Signal(signal: &v1::Signal) {
        rule: String, title: String, level: String,
        time_ms: Option<u64> = signal.time_ms.map(i64::unsigned_abs),
        account: Option<String>, address: Option<String>, path: Option<String>,
        pid: Option<i32> = signal.pid,
        container: Option<String>,
    }

    pub struct SignalTally(tally: &v1::SignalTally) {
        days: u64, signals: u64, explained: u64, unknown: u64, intrusions: u64, alike: u64, not_followed: u64,
        not_followed_on: Vec<String>,
    }

    pub struct NoticeSettings(settings: &v1::NoticeSettings) {
        on: bool,
        /// The labels of the hosts on which Cordon may act alone. Null: none. Empty: all.
        hold: Option<BTreeMap<String, String>> = settings.hold.clone().map(|hosts| hosts.labels.into_iter().collect()),
        colleagues: BTreeMap<String, String> = settings.colleagues.clone().into_iter().collect(),
    }
}

impl Notices {
    /// What has become of all signals, and what nobody has looked at, in sentences.
    pub fn remarks(&self) -> Vec<String> {
        let tally = self.tally.as_ref();
        let others = self.silent_hosts_total - self.silent_hosts.len() as u64;
        let remarks = [
            (!self.on).then(|| "Noticing is off. `cordon notice configure --on` turns it on.".to_owned()),
            tally.map(|tally| {
                format!(
                    "Events noticed in {} days: {}. Traces that were explained: {}, unknown: {}, intrusions: {}.",
                    tally.days, tally.signals, tally.explained, tally.unknown, tally.intrusions
                )
            }),
            (tally.filter(|tally| tally.not_followed > 0)).map(|tally| {
                let hosts = tally.not_followed_on.join(", ");
                format!("Noticed but NOT traced, because there were too many: {}, from {hosts}.", tally.not_followed)
            }),
            (self.waiting_hosts > 0).then(|| format!("Hosts whose notices wait for a trace: {}.", self.waiting_hosts)),
            (self.silent_hosts_total > 0).then(|| {
                let more = if others > 0 { format!(" and {others} more") } else { String::new() };
                format!(
                    "These hosts notice nothing, because their agent has never connected, is older, runs on Windows, or has noticing turned off: {}{more}.",
                    self.silent_hosts.join(", ")
                )
            }),
        ];
        remarks.into_iter().flatten().collect()
    }
}

impl Notice {
    /// Says why it has no story, and how to get one. None: its trace was not deleted, or it was escalated since.
    pub fn remark_on_deleted_trace(&self) -> Option<String> {
        (self.trace_deleted && self.status == "explained").then(|| {
            format!(
                "Its trace was deleted as routine work. `cordon notice escalate {}` traces it again, opens an incident, and pages.",
                self.id
            )
        })
    }

    /// What a dismissal would teach, for people who have not decided yet.
    pub fn effects_of_dismissal(&self) -> impl Iterator<Item = String> {
        let all = self.dismissal_covers.iter();
        all.map(|covers| format!("A dismissal makes a precedent that lasts 30 days. {covers}"))
    }
}

impl Precedent {
    /// What it covers, and whether that holds yet.
    pub fn in_words(&self) -> String {
        if self.lacks_approval {
            format!(
                "{} The policy's approvers have not agreed to it, so it teaches no grave deeds.",
                self.covers
            )
        } else {
            self.covers.clone()
        }
    }
}

impl Signal {
    /// The things that it names.
    pub fn about(&self) -> String {
        let pid = self.pid.map(|pid| format!("process {pid}"));
        let parts = [&self.account, &self.address, &self.container, &self.path, &pid];
        Vec::from_iter(parts.into_iter().flatten().map(String::as_str)).join(", ")
    }
}
