//! How firmly a story ties an object to the intruder.

use catalogue::trace::{Certainty, Credential, Indicator};

/// One inferred link makes all that follows it inferred, which would leave most plans empty. So the last link decides
/// whether an item is in the plan, and the whole path decides how its reason is worded.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Grounds {
    /// From one of the intruder's visits to the object.
    pub last_link: Certainty,
    /// From the alert to the object.
    pub path: Certainty,
}

impl Grounds {
    pub const INFERRED: Grounds = Grounds {
        last_link: Certainty::Inferred,
        path: Certainty::Inferred,
    };

    pub fn of_indicator(indicator: &Indicator) -> Grounds {
        Grounds {
            last_link: indicator.last_link.unwrap_or(indicator.certainty),
            path: indicator.certainty,
        }
    }

    pub fn of_credential(credential: &Credential) -> Grounds {
        Grounds {
            last_link: credential.last_link.unwrap_or(credential.certainty),
            path: credential.certainty,
        }
    }

    /// Adds the doubt about the path to a reason that describes the last link.
    pub fn qualify(self, reason: &str) -> String {
        if self.path < self.last_link {
            format!("{reason} This is inferred: records tie it to a visit that was probably the intruder's.")
        } else {
            reason.to_owned()
        }
    }
}
