//! Makes a world and an alert from a seed.

use std::fmt;

use crate::dice::Dice;
use crate::intrusion::{Intrusion, Plan};
use crate::life::{self, Novelty};
use crate::world::*;

/// The longest delay of an alert.
pub const DELAY_MS_MAX: i64 = 8 * HOUR;

pub struct Scenario {
    pub world: World,
    pub intrusion: Option<Intrusion>,
    pub alert: Alert,
    /// When the intrusion or the novelty begins.
    pub began_ms: i64,
    /// What the alert is about if there is no intrusion. Otherwise it happens beside the intrusion.
    novelty: Novelty,
    /// The events that ordinary life crowds around.
    moments: Vec<Context>,
}

impl Scenario {
    pub fn new(seed: u64) -> Scenario {
        let mut dice = Dice::new(seed);
        let began_ms = START_MS + dice.roll(13 * DAY..26 * DAY);
        let now_ms = began_ms + dice.roll(26 * HOUR..2 * DAY);
        let plan = (!dice.one_in(4)).then(|| Plan::draw(&mut dice));
        let (novelty, novelty_ms) = (dice.pick(&Novelty::ALL), began_ms + dice.roll(0..5 * MINUTE));
        let mut world = World::new(dice, now_ms);
        if has_recorder(seed) {
            for setup in &mut world.setups {
                setup.recorded_since_ms = world.dice.pick(&[
                    Some(START_MS),
                    Some(START_MS),
                    Some(START_MS),
                    Some(began_ms - HOUR),
                    Some(began_ms - HOUR),
                    None,
                ]);
            }
        }
        life::install(&mut world);
        let intrusion = plan.map(|plan| Intrusion::carry_out(&mut world, plan, began_ms));
        let harmless = life::innovate(&mut world, novelty, novelty_ms);
        let alerts = intrusion
            .as_ref()
            .map_or(&harmless, |intrusion| &intrusion.alerts);
        let alert = world.dice.pick(alerts);
        assert!(
            alert.by.time_ms + DELAY_MS_MAX < now_ms,
            "the alert must precede the trace"
        );
        for Alert { by, object } in alerts {
            if let Object::File(path) = object
                && world.dice.one_in(3)
            {
                let time_ms = by.time_ms + world.dice.roll(MINUTE..DELAY_MS_MAX);
                life::inspect(&mut world, by.host, path, time_ms);
            }
        }
        life::live(&mut world);
        let logins = world.events.iter().filter(|event| {
            event.by.party == Party::Intruder && matches!(event.action, Action::Login { .. })
        });
        let moments = alerts
            .iter()
            .map(|alert| alert.by)
            .chain(logins.map(|event| event.by))
            .collect();
        let mut scenario = Scenario {
            world,
            intrusion,
            alert,
            began_ms,
            novelty,
            moments,
        };
        scenario.add_crowd();
        scenario
    }

    /// The name of the entry, or else of the novelty.
    pub fn kind(&self) -> String {
        match &self.intrusion {
            Some(intrusion) => format!("{:?}", intrusion.plan.entry),
            None => format!("{:?}", self.novelty),
        }
    }

    /// Adds innocent activity where it confuses most. All earlier events keep their ids.
    pub fn add_crowd(&mut self) {
        life::crowd(&mut self.world, self.alert.by);
        for _ in 0..4 {
            let moment = self.world.dice.pick(&self.moments);
            life::crowd(&mut self.world, moment);
        }
    }
}

/// Whether most hosts of this seed have a recorder. Some of these records are weeks old, and some an hour.
pub fn has_recorder(seed: u64) -> bool {
    seed % 2 == 1
}

impl fmt::Display for Scenario {
    fn fmt(&self, to: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(intrusion) = &self.intrusion {
            write!(to, "{:?} beside ", intrusion.plan)?;
        }
        let Alert { by, object } = &self.alert;
        write!(
            to,
            "{:?}, alert {object:?} on {} {:?}, proxy {:?}",
            self.novelty,
            by.host.name(),
            self.world.setup(by.host),
            self.world.proxy
        )
    }
}
