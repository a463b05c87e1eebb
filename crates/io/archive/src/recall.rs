//! Puts archived runs, incidents, custody records and audit records back into a clone of the state.

use std::collections::BTreeSet;

use engine::State;
use engine::command::incidents::IncidentId;
use engine::id::RunId;
use engine::state::history::archive::Item;
use redb::ReadTransaction;

use crate::format::damaged;
use crate::tables::{
    AUDIT_OF_RUN, INCIDENTS, INCIDENTS_OF_RUN, MANIFESTS, Place, RUNS, key_of, outlasts_retention,
};
use crate::{AuditRange, CustodyKey, Error, Store};

/// The most archived runs that a report considers besides those of its incident.
const RELATED_RUNS_MAX: usize = 1_000;

/// A clone of the state that is being filled. What the archive does not have stays absent.
///
/// All methods fail if the disk does.
pub struct Recall<'a> {
    store: &'a Store,
    transaction: ReadTransaction,
    state: State,
}

impl<'a> Recall<'a> {
    /// Begins with a clone of the state.
    pub fn new(store: &'a Store, state: State) -> Result<Recall<'a>, Error> {
        Ok(Recall {
            transaction: store.read()?,
            store,
            state,
        })
    }

    /// The state with all that was recalled.
    pub fn finish(self) -> State {
        self.state
    }

    /// Recalls runs, each with its whole tree.
    pub fn runs(&mut self, ids: &[RunId]) -> Result<(), Error> {
        let (runs, manifests) = (
            self.transaction.open_table(RUNS)?,
            self.transaction.open_table(MANIFESTS)?,
        );
        for id in ids {
            if self.state.run(id).is_some() {
                continue;
            }
            let Some(place) = runs.get(key_of(*id))?.map(|entry| entry.value().0) else {
                continue;
            };
            let Some(Item::Tree(tree)) = self.read(place)? else {
                continue;
            };
            let hashes = BTreeSet::from_iter(tree.runs.iter().map(|run| run.manifest_hash));
            for hash in &hashes {
                if self.state.manifest(hash).is_none()
                    && let Some(position) = manifests.get((place.0, hash.0))?
                {
                    self.item((place.0, position.value()))?;
                }
            }
            // A damaged manifest was noted, and takes its runs with it until the batch is replaced.
            if hashes.iter().all(|hash| self.state.manifest(hash).is_some()) {
                self.state.recall(Item::Tree(tree)).map_err(damaged)?;
            }
        }
        Ok(())
    }

    /// Recalls incidents without their runs.
    pub fn incidents(&mut self, ids: &[IncidentId]) -> Result<(), Error> {
        let incidents = self.transaction.open_table(INCIDENTS)?;
        for id in ids {
            if self.state.incidents().get(*id).is_none()
                && let Some(place) = incidents.get(id.0)?
            {
                self.item(place.value())?;
            }
        }
        Ok(())
    }

    /// Recalls the runs of incidents that the state has.
    pub fn runs_of(&mut self, ids: &[IncidentId]) -> Result<(), Error> {
        let incidents = ids.iter().filter_map(|id| self.state.incidents().get(*id));
        let runs = Vec::from_iter(incidents.flat_map(|incident| incident.runs.iter().copied()));
        self.runs(&runs)
    }

    /// Recalls the incidents to which these runs or their ancestors belong, and returns those that were archived.
    pub fn incidents_of(&mut self, runs: &[RunId]) -> Result<Vec<IncidentId>, Error> {
        let links = self.transaction.open_table(INCIDENTS_OF_RUN)?;
        let mut ids = Vec::new();
        for run in runs.iter().flat_map(|run| self.state.line_of(*run)).map(key_of) {
            for link in links.range((run, 0)..=(run, u64::MAX))? {
                ids.push(IncidentId(link?.0.value().1));
            }
        }
        self.incidents(&ids)?;
        Ok(ids)
    }

    /// Recalls an incident with its runs.
    pub fn whole_incident(&mut self, id: IncidentId) -> Result<(), Error> {
        self.incidents(&[id])?;
        self.runs_of(&[id])
    }

    /// Recalls the custody records with this key.
    pub fn custody(&mut self, key: &CustodyKey) -> Result<(), Error> {
        let parts = self.store.custody_of(&self.state, key)?;
        for part in parts.collect::<Result<Vec<_>, _>>()? {
            self.state.recall_custody(&part);
        }
        Ok(())
    }

    /// Recalls the custody records of these runs and their descendants. Call it after the runs are there.
    pub fn custody_of_runs(&mut self, runs: &[RunId]) -> Result<(), Error> {
        let all = self.state.with_descendants(runs).into_iter();
        let keys = Vec::from_iter(all.map(|run| CustodyKey::Run(run.id)));
        keys.iter().try_for_each(|key| self.custody(key))
    }

    /// Recalls the custody records of an incident's runs and attached files. Call it after the incident is there.
    pub fn custody_of_incident(&mut self, id: IncidentId) -> Result<(), Error> {
        let Some(incident) = self.state.incidents().get(id) else {
            return Ok(());
        };
        let (runs, files) = (incident.runs.clone(), incident.evidence.clone());
        self.custody_of_runs(&runs)?;
        files
            .into_iter()
            .try_for_each(|sha256| self.custody(&CustodyKey::File(sha256)))
    }

    /// Recalls the newest runs that touched the hosts of an incident in its time. Call it after the incident is there.
    pub fn runs_related_to(&mut self, id: IncidentId) -> Result<(), Error> {
        let Some(incident) = self.state.incidents().get(id) else {
            return Ok(());
        };
        let (hosts, period) = (
            self.state.hosts_touched_by(incident),
            incident.period_of_related_runs(),
        );
        let newest = RunId(uuid::Uuid::max());
        let related = self
            .store
            .find_runs(newest, *period.start(), RELATED_RUNS_MAX, &|run| {
                period.contains(&run.created_at) && hosts.iter().any(|host| run.may_target(host))
            })?;
        self.runs(&related)
    }

    /// Recalls the audit's records about these runs and their descendants. Call it once, after the runs are there.
    pub fn audit_of(&mut self, runs: &[RunId]) -> Result<(), Error> {
        let links = self.transaction.open_table(AUDIT_OF_RUN)?;
        let (mut keys, mut subjects) = (BTreeSet::new(), BTreeSet::new());
        for run in self.state.with_descendants(runs) {
            subjects.insert(run.id.to_string());
            for link in links.range((key_of(run.id), 0)..=(key_of(run.id), u64::MAX))? {
                keys.insert(link?.0.value().1);
            }
        }
        let mut records = Vec::new();
        for key in keys {
            let all = self
                .store
                .audit_item(&self.transaction, key, AuditRange::default())?;
            records.extend(
                all.into_iter()
                    .filter(|record| subjects.contains(&record.subject)),
            );
        }
        self.state.recall(Item::Audit(records)).map_err(damaged)
    }

    /// The state so far.
    pub fn state(&self) -> &State {
        &self.state
    }

    fn item(&mut self, place: Place) -> Result<(), Error> {
        match self.read(place)? {
            Some(item) => self.state.recall(item).map_err(damaged),
            None => Ok(()),
        }
    }

    /// What has expired is gone at once on all coordinators, though each deletes it later.
    fn read(&self, place: Place) -> Result<Option<Item>, Error> {
        let item = self.store.item(&self.transaction, place)?;
        Ok(item
            .filter(|item| place.0 > self.state.archive().expired || outlasts_retention(&self.state, item)))
    }
}
