//! The id of a message within a mailbox. A UID changes with every move, and the sender chooses the `Message-ID`.

use sha2::{Digest as _, Sha256};

use super::reading::Fetched;

/// Written as `SIZE-HASH`. The size lets the server find the message. The hash covers its arrival and its headers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Identity {
    size_bytes: u32,
    hash: [u8; 12],
}

impl Identity {
    pub fn of(message: &Fetched) -> Identity {
        let digest = Sha256::new_with_prefix(message.received.as_second().to_be_bytes())
            .chain_update(&message.content)
            .finalize();
        Identity {
            size_bytes: message.size_bytes,
            hash: std::array::from_fn(|index| digest[index]),
        }
    }

    pub fn parse(id: &str) -> Option<Identity> {
        let (size, hash) = id.split_once('-')?;
        Some(Identity {
            size_bytes: size.parse().ok()?,
            hash: hex::decode(hash).ok()?.try_into().ok()?,
        })
    }

    pub fn size_bytes(&self) -> u32 {
        self.size_bytes
    }
}

impl std::fmt::Display for Identity {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}-{}", self.size_bytes, hex::encode(self.hash))
    }
}
