//! The library's playbooks as a cluster can run them. One that is being upgraded gets frozen, older texts.

use catalogue::coverage;
use client::{Client, Result};
use playbook::library::{for_level, has_text};

/// The feature level that today's texts of the commands' playbooks need.
const CURRENT_LEVEL: u32 = 4;

const NO_COVERAGE: &str = "until all coordinators are upgraded (feature level 3), no search of this playbook counts \
    as complete: it calls no host clean, and releases none that it had to search";

const EMPTY_LIST_RESTORES_ALL: &str = "until all coordinators are upgraded (feature level 5), the cluster gets an older \
    text of this playbook, in which the answer `hosts: []` restores ALL hosts. Publish it again after the upgrade";

/// The library of one cluster.
#[derive(Clone, Copy, Debug)]
pub struct Library {
    pub(crate) level: u32,
}

impl Library {
    /// Today's texts, to check a request before the cluster is asked.
    pub const NEWEST: Library = Library { level: u32::MAX };

    /// Asks the cluster for its feature level.
    ///
    /// # Errors
    /// The call failed.
    pub async fn of(client: &mut Client) -> Result<Library> {
        let level = crate::compat::feature_level(client).await?;
        Ok(Library { level })
    }

    /// Whether the cluster runs today's texts of the commands' playbooks, and takes the options of a run that go with them.
    pub fn is_current(self) -> bool {
        self.level >= CURRENT_LEVEL
    }

    /// Whether the cluster knows `settings` and the optional fields of forms.
    pub fn knows_settings(self) -> bool {
        self.level >= 5
    }

    /// Whether the cluster keeps the ways back of an incident.
    pub fn knows_ways_back(self) -> bool {
        self.level >= 5
    }

    pub(crate) fn find(self, name: &str) -> Option<&'static str> {
        for_level(playbook::library::find(name)?, self.level)
    }
}

/// The text to send to the cluster for a playbook, and a warning if that does less. Only the library's texts differ.
///
/// # Errors
/// A call failed.
pub async fn text_for(client: &mut Client, text: String) -> Result<(String, Option<String>)> {
    if !has_text(&text) {
        return Ok((text, None));
    }
    let level = Library::of(client).await?.level;
    let chosen = for_level(&text, level);
    let does_less = level < coverage::LEVEL && chosen != for_level(&text, coverage::LEVEL);
    let restores_all = level == 4 && chosen == Library { level }.find("ransomware-response");
    let warning = does_less
        .then_some(NO_COVERAGE)
        .or(restores_all.then_some(EMPTY_LIST_RESTORES_ALL));
    Ok((chosen.map_or(text, str::to_owned), warning.map(str::to_owned)))
}
