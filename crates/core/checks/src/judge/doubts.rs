//! Decides when a sign that a team can cause too gets its removal without being asked for.

use std::collections::BTreeSet;

use catalogue::findings::{Finding, Severity, Signal};

use super::groups::{is_shared, is_sign};
use crate::applications::{containing, file_of};

const ADVICE: &str = "Your own software can cause this too. It gets a removal because it has appeared on a compromised host since the baseline. If it is yours, skip the command.";

/// On a compromised host, gives their remedies to the doubtful signs that have appeared since the baseline.
///
/// The files of applications are left to `restoration`. Each release makes them new, also if their doubtful line is an old one.
pub fn resolve(findings: &mut [Finding], applications: &BTreeSet<String>) {
    if !is_compromised(findings) {
        return;
    }
    for sign in findings.iter_mut().filter(|one| is_new_sign(one)) {
        let found = &mut sign.r#match;
        let is_of_application = file_of(found).is_some_and(|path| containing(applications, path).is_some());
        let has_command = found.on_host.is_some() || found.reinstall.is_some();
        if let Some(remedies) = sign.if_hostile.take_if(|_| !is_of_application && !has_command) {
            found.remedies = remedies;
            found.advice = Some(ADVICE.to_owned());
        }
    }
}

/// Whether the host has got a sign of high severity since the baseline.
pub fn is_compromised(findings: &[Finding]) -> bool {
    findings
        .iter()
        .any(|one| is_new_sign(one) && one.severity == Severity::High)
}

pub fn is_new_sign(finding: &Finding) -> bool {
    is_sign(finding) && finding.signals.contains(&Signal::New) && !is_shared(finding)
}
