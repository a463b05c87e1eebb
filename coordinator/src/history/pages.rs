//! Lists of runs and of incidents that merge the state and the archive, page by page.

use std::sync::Arc;

use archive::RunHeader;
use engine::command::incidents::IncidentId;
use engine::id::RunId;
use engine::state::Run;
use engine::state::incidents::Incident;
use engine::{State, Timestamp};

use super::{EVER, History};
use crate::error::ApiError;

/// The size of the first page. Most lists are short, and should not read much of the archive.
const FIRST_PAGE: usize = 32;
/// Each further page is twice as long, up to this.
const PAGE_MAX: usize = 512;

/// Some ids, the newest first, and a state that has what they name.
pub(crate) struct Page<Id> {
    pub state: State,
    pub ids: Vec<Id>,
}

/// All runs of the state, and the wanted ones of the archive.
pub(crate) struct RunPages<'a> {
    history: &'a History,
    state: State,
    before: RunId,
    since: Timestamp,
    is_wanted: Arc<dyn Fn(&RunHeader<'_>) -> bool + Send + Sync>,
    /// The next archived runs.
    archived: Vec<RunId>,
    /// Where the search in the archive continues. None: it has ended.
    searched_to: Option<RunId>,
    size: usize,
}

impl History {
    /// The runs before an id. Archived ones are left out unless they started at `since` or later, and are wanted.
    pub fn runs(
        &self,
        state: State,
        before: Option<RunId>,
        since: Timestamp,
        is_wanted: impl Fn(&RunHeader<'_>) -> bool + Send + Sync + 'static,
    ) -> RunPages<'_> {
        let before = before.unwrap_or(RunId(uuid::Uuid::max()));
        RunPages {
            history: self,
            searched_to: (!state.archive().is_empty()).then_some(before),
            state,
            before,
            since,
            is_wanted: Arc::new(is_wanted),
            archived: Vec::new(),
            size: FIRST_PAGE,
        }
    }

    /// The next incidents before a number. A reader with a scope needs their runs too. None: there are no more.
    pub async fn incidents(
        &self,
        state: &State,
        before: IncidentId,
        reader: &str,
    ) -> Result<Option<Page<IncidentId>>, ApiError> {
        let find = move |store: &archive::Store| store.find_incidents(before, FIRST_PAGE);
        let mut ids = self.search(state.archive().last, find).await?;
        ids.extend(
            state
                .incidents()
                .before(before)
                .take(FIRST_PAGE)
                .map(|incident| incident.id),
        );
        keep_newest(&mut ids, FIRST_PAGE);
        if ids.is_empty() {
            self.depend_on(EVER);
            return Ok(None);
        }
        let (wanted, has_scope) = (ids.clone(), !state.scope_of(reader).is_whole_fleet());
        let recalled = self.recall(state.clone(), move |recall| {
            recall.incidents(&wanted)?;
            if has_scope {
                recall.runs_of(&wanted)
            } else {
                Ok(())
            }
        });
        let state = recalled.await?;
        let oldest = ids.last().and_then(|id| state.incidents().get(*id));
        self.depend_on(oldest.map_or(EVER, |incident| incident.opened_at));
        Ok(Some(Page { state, ids }))
    }
}

impl RunPages<'_> {
    /// Leaves the archive out, for a list that wants no finished run.
    pub fn without_archive(mut self) -> Self {
        (self.searched_to, self.since) = (None, Timestamp(u64::MAX));
        self
    }

    /// None: there are no more.
    pub async fn next(&mut self) -> Result<Option<Page<RunId>>, ApiError> {
        let size = self.size;
        self.size = (2 * size).min(PAGE_MAX);
        if let Some(before) = self.searched_to.filter(|_| self.archived.len() < size) {
            let (since, is_wanted) = (self.since, self.is_wanted.clone());
            let find = move |store: &archive::Store| store.find_runs(before, since, size, &*is_wanted);
            let found = self.history.search(self.state.archive().last, find).await?;
            self.searched_to = found.last().copied().filter(|_| found.len() == size);
            self.archived.extend(found);
        }
        let live = self.state.runs_before(&self.before).take(size).map(|run| run.id);
        let mut ids = Vec::from_iter(live.chain(self.archived.iter().copied()));
        keep_newest(&mut ids, size);
        let Some(&last) = ids.last() else {
            self.history.depend_on(self.since);
            return Ok(None);
        };
        self.before = last;
        self.archived.retain(|id| *id < last);
        let state = self.history.with_runs(self.state.clone(), ids.clone()).await?;
        let reached = state.run(&last).map_or(EVER, |run| run.created_at);
        self.history.depend_on(reached.max(self.since));
        Ok(Some(Page { state, ids }))
    }
}

impl Page<RunId> {
    pub fn runs(&self) -> impl Iterator<Item = &Run> {
        self.ids.iter().filter_map(|id| self.state.run(id))
    }
}

impl Page<IncidentId> {
    /// The incidents that a person may see, without the merged ones.
    pub fn seen_by<'a>(&'a self, person: &'a str) -> impl Iterator<Item = &'a Incident> {
        self.ids
            .iter()
            .filter(|id| self.state.incidents().resolve(**id) == **id)
            .filter_map(|id| self.state.incident_in_queue_of(Some(person), *id).ok())
    }

    /// All incidents but the merged ones.
    pub fn unmerged(&self) -> impl Iterator<Item = &Incident> {
        let incidents = self.state.incidents();
        let own = self.ids.iter().filter(|id| incidents.resolve(**id) == **id);
        own.filter_map(|id| incidents.get(*id))
    }

    /// Where the next page begins.
    pub fn end(&self) -> IncidentId {
        self.ids.last().copied().unwrap_or_default()
    }
}

/// What left the state after it was cloned is in both lists.
fn keep_newest<Id: Ord>(ids: &mut Vec<Id>, count: usize) {
    ids.sort_unstable_by(|one, other| other.cmp(one));
    ids.dedup();
    ids.truncate(count);
}
