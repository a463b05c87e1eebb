//! A story of the trace, with the truth behind each step.

use std::fmt;

use catalogue::trace::{Step, Traced, Verdict};
use trace::Lead;

use crate::hosts::Hosts;
use crate::world::{EventId, Party};

pub struct Story {
    pub traced: Traced,
    pub entry: Option<Claim>,
    /// Without the alert's own step.
    pub steps: Vec<Claim>,
}

pub struct Claim {
    pub step: Step,
    pub event: EventId,
    pub party: Party,
}

impl Story {
    pub fn trace(hosts: Hosts<'_>, lead: Lead) -> Story {
        let traced = hosts.trace(lead);
        let claim = |step: &Step| {
            step.kind?;
            let event = hosts
                .event_of(step)
                .unwrap_or_else(|| panic!("no row has the source of {step:?}"));
            Some(Claim {
                step: step.clone(),
                event,
                party: hosts.world.events[event].by.party,
            })
        };
        Story {
            entry: traced.entry.as_ref().and_then(claim),
            steps: traced.steps.iter().filter_map(claim).collect(),
            traced,
        }
    }

    /// Whether the steps are told as an attack. Otherwise they are ordinary work, or only show whom to ask.
    pub fn accuses(&self) -> bool {
        match self.traced.verdict {
            Verdict::Intrusion => true,
            Verdict::Unknown => self.entry.is_some(),
            Verdict::Explained => false,
        }
    }
}

impl fmt::Display for Claim {
    fn fmt(&self, to: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            to,
            "#{} ({:?}) {}: {}",
            self.event, self.party, self.step.host, self.step.text
        )
    }
}

impl fmt::Display for Story {
    fn fmt(&self, to: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(
            to,
            "{:?} on {:?}: {}",
            self.traced.verdict, self.traced.hosts, self.traced.summary
        )?;
        if let Some(entry) = &self.entry {
            writeln!(to, "entry: {entry}")?;
        }
        for claim in &self.steps {
            writeln!(to, "{} {:?} {claim}", claim.step.time, claim.step.certainty)?;
            for link in claim.step.why.iter().flatten() {
                writeln!(to, "      {link}")?;
            }
        }
        self.traced
            .trail_ends
            .iter()
            .try_for_each(|end| writeln!(to, "trail ends, {}: {}", end.code, end.text))
    }
}
