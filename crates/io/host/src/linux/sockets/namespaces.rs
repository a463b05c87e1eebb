//! Finds the network namespaces, and opens the tables of each once.

use std::collections::HashSet;
use std::fs::File;
use std::io::ErrorKind;
use std::os::fd::AsFd;
use std::os::unix::ffi::OsStrExt;
use std::path::Path;

use rustix::fs::{Mode, OFlags};
use rustix::thread::{LinkNameSpaceType, move_into_link_name_space};

use super::diag::{Diag, IPV4, IPV6};
use super::{OWN_FOLDER, TABLES, Table};
use crate::Refusal;
use crate::confined::{code, code_of_io};
use crate::mounts::Mount;
use crate::running::{GONE, code_of_process};
use crate::table::Gaps;

/// The network namespaces that were seen so far.
#[derive(Debug)]
pub struct Namespaces {
    tables: Vec<(&'static str, &'static str)>,
    /// The inode of the table `tcp` of each. Unlike the namespace's own inode, it needs no right to inspect a process.
    seen: HashSet<u64>,
}

impl Namespaces {
    /// Only the tables of the protocols that `is_wanted` selects are opened.
    pub fn new(is_wanted: impl Fn(&str) -> bool) -> Namespaces {
        Namespaces {
            tables: TABLES
                .into_iter()
                .filter(|(_, protocol)| is_wanted(protocol))
                .collect(),
            seen: HashSet::new(),
        }
    }

    /// The tables of the namespace of a process or thread, by its folder in `/proc`. Empty if they were given before.
    pub fn of_folder(&mut self, folder: &str, gaps: &mut Gaps) -> Vec<Table> {
        self.open(folder, folder, gaps).unwrap_or_else(|code| {
            if code != GONE {
                gaps.add(format!("{folder}/net"), code);
            }
            Vec::new()
        })
    }

    /// The tables of a namespace that a mount keeps alive, as `ip netns add` makes one. Empty for any other mount.
    pub fn of_mount(&mut self, mount: &Mount, gaps: &mut Gaps) -> Vec<Table> {
        if mount.kind != "nsfs" || !mount.root.as_os_str().as_bytes().starts_with(b"net:") {
            return Vec::new();
        }
        let name = mount.point.to_string_lossy();
        let opened = within(&mount.point, OFlags::NOFOLLOW, || {
            self.open(OWN_FOLDER, &name, gaps)
        });
        opened.unwrap_or_else(|code| {
            if code != "not_found" {
                gaps.add(&mount.point, code);
            }
            Vec::new()
        })
    }

    /// `name` stands for the folder in gaps.
    fn open(&mut self, folder: &str, name: &str, gaps: &mut Gaps) -> Result<Vec<Table>, Refusal> {
        let identify = || {
            let stat = rustix::fs::stat(format!("{folder}/net/tcp"));
            stat.map(|stat| stat.st_ino).map_err(code_of_process)
        };
        let id = identify()?;
        if self.seen.contains(&id) {
            return Ok(Vec::new());
        }
        let namespace = rustix::fs::stat(format!("{folder}/ns/net")).ok();
        // Reading `tcp` and `tcp6` takes milliseconds even where there is no socket, and each container has them.
        let open_diags = || Ok([Diag::open().ok(), Diag::open().ok()]);
        let diags = match folder {
            OWN_FOLDER => open_diags(),
            _ => within(format!("{folder}/ns/net").as_ref(), OFlags::empty(), open_diags),
        };
        let [mut ipv4, mut ipv6] = diags.unwrap_or_default();
        let mut tables = Vec::new();
        for (file, protocol) in &self.tables {
            let path = format!("{name}/net/{file}");
            let diag = match *file {
                "tcp" => ipv4.take().zip(Some(IPV4)),
                "tcp6" => ipv6.take().zip(Some(IPV6)),
                _ => None,
            };
            match File::open(format!("{folder}/net/{file}")) {
                Ok(file) => tables.push(Table {
                    path,
                    protocol,
                    namespace: namespace.as_ref().map(|stat| stat.st_ino),
                    file,
                    diag,
                }),
                // The kernel lacks the protocol, or the process has ended.
                Err(error) if error.kind() == ErrorKind::NotFound => {}
                Err(error) => gaps.add(path, code_of_io(&error)),
            }
        }
        // Another process of the namespace then gives all its tables.
        if identify()? != id {
            return Err(GONE);
        }
        self.seen.insert(id);
        Ok(tables)
    }
}

/// Does `work` in a network namespace. Its thread ends at once, so nothing else runs there.
fn within<T: Send>(
    namespace: &Path,
    flags: OFlags,
    work: impl FnOnce() -> Result<T, Refusal> + Send,
) -> Result<T, Refusal> {
    let enter = || {
        let flags = flags | OFlags::RDONLY | OFlags::NONBLOCK | OFlags::CLOEXEC;
        let file = rustix::fs::open(namespace, flags, Mode::empty()).map_err(code)?;
        move_into_link_name_space(file.as_fd(), Some(LinkNameSpaceType::Network)).map_err(code)?;
        work()
    };
    std::thread::scope(|scope| {
        let thread = std::thread::Builder::new().spawn_scoped(scope, enter);
        thread.map_err(|_| "limit")?.join().unwrap_or(Err("internal"))
    })
}
