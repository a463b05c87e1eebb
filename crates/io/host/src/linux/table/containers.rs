//! The table `containers`.

use catalogue::table::containers::Container as Row;

use super::{Query, Rows, Stop, text};
use crate::containers::{self, Access, StateFiles};
use crate::{ActionError, process};

/// Reads the table.
///
/// # Errors
/// See [`Stop`].
pub fn read(query: &Query<'_>, rows: &mut Rows<'_, Row>) -> Result<(), Stop> {
    let boot_ms = process::tick_zero_ms().map_err(|code| ActionError::new(code, "cannot read /proc/stat"))?;
    let files = StateFiles::new(&query.fence);
    for container in containers::running(rows.gaps())? {
        let (described, pid) = (files.describe(&container, rows.gaps()), container.first.pid);
        let exe = container.open().ok().map(|first| first.executable());
        let exe = exe.and_then(|exe| {
            exe.inspect_err(|code| rows.gaps().add_of_process(pid, "exe", code))
                .ok()
        });
        let access = Access::of(&container, query.fence.mounts());
        rows.push(Row {
            container: container.short_id().to_owned(),
            name: described.name,
            image: described.image,
            runtime: described.runtime,
            image_id: described.image_id,
            pod: described.pod,
            pid,
            start_ticks: container.first.start_ticks,
            start_time: (boot_ms + process::ticks_to_ms(container.first.start_ticks)) / 1000,
            exe: exe.map(|exe| text(&exe.path)).unwrap_or_default(),
            processes: container.pids.len() as u32,
            owner: Some(described.owner),
            privileges: Some(access.privileges.iter().map(|one| (*one).to_owned()).collect()),
            host_mounts: Some(
                access
                    .host_mounts()
                    .map(|path| text(path.as_os_str().as_encoded_bytes()))
                    .collect(),
            ),
            root: container.root().to_string_lossy().into_owned(),
            id: container.id,
        })?;
    }
    Ok(())
}

impl Query<'_> {
    /// Asks only about one container. A table with the column `container` keeps its rows, or those of a whole pod. Any
    /// other reads its files, and the container's name is returned for its rows.
    ///
    /// # Errors
    /// As [`crate::confined::Fence::enter`].
    pub fn narrow_to_container(&mut self, table: &str, name: &str) -> Result<Option<String>, crate::Refusal> {
        if catalogue::table::find(table).is_none_or(|table| table.column("container").is_none()) {
            let (fence, name) = (self.fence.enter(name)?, self.fence.container(name)?.name());
            self.fence = fence;
            return Ok(Some(name));
        }
        let found = containers::find(self.fence.containers()?, name);
        match &found[..] {
            [] => return Err("not_found"),
            [first, _, ..] if !first.summary.is_called(name) => return Err("ambiguous"),
            _ => {}
        }
        let ids = found
            .iter()
            .map(|known| known.summary.id.as_str())
            .filter(|id| self.wants("container", *id));
        self.equals
            .insert("container".to_owned(), ids.map(Into::into).collect());
        Ok(None)
    }
}
