//! Opens the host's record, for those who may read its logs.

use recording::Reader;

use crate::confined::{Fence, code_of_io};
use crate::path::bytes_of;
use crate::table::Query;
use crate::{Refusal, layout};

impl Query<'_> {
    /// Opens the record. The host's policy treats it like a file in `/var/log`. None: there is no record.
    ///
    /// # Errors
    /// `outside_policy`, `secret`, or as [`Fence::open_folder`].
    pub fn open_record(&self) -> Result<Option<Reader>, Refusal> {
        // A record within a container is not the agent's, and the container could have forged it.
        let Some(folder) = self.record.as_ref().filter(|_| self.fence.examined().is_none()) else {
            return Ok(None);
        };
        let whole = match self.fence.is_of_host() {
            true => &Fence::new(&[]),
            false => &self.fence,
        };
        let opened = match whole.resolve(folder).and_then(|real| whole.open_folder(&real)) {
            Err("not_found") => return Ok(None),
            opened => opened?,
        };
        let reader = Reader::open(opened).map_err(|error| code_of_io(&error))?;
        if reader.reach_ms().is_none() {
            return Ok(None);
        }
        let as_log = layout::logs().join(recording::FOLDER);
        if !self.fence.holds(&as_log) {
            return Err("outside_policy");
        }
        if let Some(check) = self.secrets {
            // The check also sees the real path, so the owner can make the record alone secret.
            let mut names = reader
                .pieces()
                .iter()
                .map(|piece| piece.name.as_str())
                .chain([recording::STATUS_FILE]);
            let file = names.find_map(|name| whole.open_through_links(&folder.join(name)).ok());
            check(&bytes_of(&as_log), file.ok_or("io")?)?;
        }
        Ok(Some(reader))
    }
}
