//! Real servers on machines of a world, started by the scripts in `tests/testbed/servers/`.
//!
//! Each server has its machine's address and its usual ports, so worlds run side by side. It runs in a PID namespace
//! that ends with the machine: the kernel stops all its processes, also after a panic, Ctrl-C or SIGKILL.

mod gateway;
mod recipe;

use std::net::IpAddr;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};

pub use gateway::{OUTSIDE_ADDRESSES, route_through};
pub use recipe::{Recipe, require};

use crate::{Launch, Machine, World, WorldError};

/// A running server on a machine of its own. Dropping it stops the server.
pub struct Server {
    machine: Machine,
    folder: PathBuf,
}

impl Server {
    /// Starts the server on a new machine, and waits until it answers.
    pub async fn start(world: &mut World, recipe: Recipe) -> Result<Server, WorldError> {
        Server::start_with(world, recipe, &[]).await
    }

    /// Like `start`, with settings that the head of the recipe's script describes.
    pub async fn start_with(
        world: &mut World,
        recipe: Recipe,
        settings: &[(&str, &str)],
    ) -> Result<Server, WorldError> {
        let name = format!("server-{}", world.machines + 1);
        let machine = world.machine(&name).await?;
        let folder = start_on(world, &machine, recipe, settings).await?;
        Ok(Server { machine, folder })
    }

    /// The address that it listens on.
    pub fn address(&self) -> IpAddr {
        self.machine.address()
    }

    /// The path of a file in its folder.
    pub fn path(&self, name: &str) -> PathBuf {
        self.folder.join(name)
    }

    /// The machine that it runs on.
    pub fn machine(&self) -> &Machine {
        &self.machine
    }

    /// Like [`Machine::shell`], with the variables `ADDRESS` and `DIR` of the recipe.
    pub async fn shell(&self, script: &str) -> Result<String, WorldError> {
        let launch = with_location(Launch::shell(script), &self.machine, &self.folder);
        self.machine.stdout_of(launch).await
    }

    /// Kills the server.
    pub async fn stop(self) -> Result<(), WorldError> {
        self.machine.shut_down().await
    }
}

/// Starts a server on an existing machine, and returns the server's folder. In a world of namespaces, an agent on that
/// machine sees the server's accounts and processes.
pub async fn start_on(
    world: &World,
    machine: &Machine,
    recipe: Recipe,
    settings: &[(&str, &str)],
) -> Result<PathBuf, WorldError> {
    require(&[recipe])?;
    let script = recipe.script();
    let name = format!("{}-{}", machine.name(), script.name);
    world.write(&format!("{name}/common.sh"), recipe::COMMON)?;
    let path = world.write(&format!("{name}/recipe.sh"), script.text)?;
    let folder = world.folder().join(&name);
    // Daemons that drop root must reach their files, whatever the umask is.
    for path in [world.folder(), &folder] {
        std::fs::create_dir_all(path)
            .and_then(|()| std::fs::set_permissions(path, std::fs::Permissions::from_mode(0o755)))
            .map_err(|source| WorldError::File {
                path: path.to_owned(),
                source,
            })?;
    }

    let mut arguments = vec!["--ipc"];
    if !world.isolation_support().is_real() {
        // A machine on the loopback has no mount and PID namespaces of its own.
        arguments.extend(["--pid", "--kill-child", "--mount-proc"]);
    }
    let path = path.to_string_lossy();
    arguments.extend(["bash", &path]);
    let mut launch = with_location(Launch::system("unshare", &arguments), machine, &folder);
    for (name, value) in settings {
        launch = launch.with_env(name, *value);
    }
    machine.spawn(&name, launch).await?;
    machine.ready(&name).await?;
    Ok(folder)
}

fn with_location(launch: Launch, machine: &Machine, folder: &Path) -> Launch {
    launch
        .with_env("ADDRESS", machine.address().to_string())
        .with_env("DIR", folder.to_string_lossy())
}
