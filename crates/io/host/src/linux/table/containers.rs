//! The table `containers`.

use catalogue::table::containers::Container as Row;

use super::{Query, Rows, Stop, text};
use crate::containers::{self, StateFiles};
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
            processes: container.processes,
            root: container.root().to_string_lossy().into_owned(),
            id: container.id,
        })?;
    }
    Ok(())
}

impl Query<'_> {
    /// Asks only about one container. A table with the column `container` keeps its rows, any other reads its files.
    ///
    /// # Errors
    /// As [`crate::confined::Fence::enter`].
    pub fn narrow_to_container(&mut self, table: &str, name: &str) -> Result<(), crate::Refusal> {
        if catalogue::table::find(table).is_none_or(|table| table.column("container").is_none()) {
            self.fence = self.fence.enter(name)?;
            return Ok(());
        }
        let id = self.fence.container(name)?.short_id();
        let ids = Vec::from_iter(self.wants("container", id).then(|| id.into()));
        self.equals.insert("container".to_owned(), ids);
        Ok(())
    }
}
