//! A leader whose disk fails is soon replaced by a healthy member.

use super::Check;

/// How long the cluster may be without a healthy leader.
pub(crate) const REPLACED_US_MAX: u64 = 3_000_000;

/// The check at the deadline for replacing the leader.
#[derive(Debug, Default)]
pub struct Service {}

impl Service {
    /// `serving`: the nodes that lead and could serve; `ill`: the one whose disk failed while it led.
    pub fn check(&self, ill: u64, serving: Vec<u64>) -> Check {
        if serving.iter().any(|node| *node != ill) {
            return Ok(());
        }
        let who = match serving.is_empty() {
            true => "nobody".to_owned(),
            false => format!("still node {ill}"),
        };
        Err((
            "service",
            format!(
                "{} s after the disk of node {ill}, which led, had failed, {who} leads",
                REPLACED_US_MAX / 1_000_000
            ),
        ))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn somebody_else_must_lead() {
        let judge = Service::default();
        assert_eq!(judge.check(1, vec![2]), Ok(()));
        assert!(judge.check(1, vec![1]).is_err());
        assert!(judge.check(1, Vec::new()).is_err());
    }
}
