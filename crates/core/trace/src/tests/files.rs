//! The history of a file decides how the story lists it.

use catalogue::table::timeline::EventKind::{FileChanged, FileCreated, FileDeleted};
use catalogue::trace::IndicatorKind;

use super::recorded::{DROP, Task};
use super::*;

/// A stranger has a shell on `web`.
fn break_in() -> (Site, Task) {
    let mut site = Site::recording();
    let session = site.login("web", (-100, 100), "ann", STRANGER, "ann");
    let shell = site.shell("web", -100, "ann", &session, STRANGER);
    site.implant(&shell);
    (site, shell)
}

impl Site {
    fn write(&mut self, task: &Task, second: i64, kind: EventKind, path: &str, mode: &str) {
        self.act(task, second, kind, path).mode = Some(mode.to_owned());
    }

    /// As an older agent tells it, which does not name the old path beside the new one.
    fn rename(&mut self, task: &Task, second: i64, from: &str, to: &str) {
        self.act(task, second, FileDeleted, from).path = Some(from.to_owned());
        self.act(task, second, FileChanged, to);
    }

    fn files(&self) -> Vec<String> {
        let indicators = self.trace("web", DROP).indicators.into_iter();
        let files =
            indicators.filter(|one| matches!(one.kind, IndicatorKind::File | IndicatorKind::ChangedFile));
        let describe = |one: catalogue::trace::Indicator| {
            let detail = one.detail.map_or(one.kind.as_str(), |detail| detail.as_str());
            format!("{detail} {} {}", one.value, one.moved_from.unwrap_or_default())
                .trim()
                .to_owned()
        };
        files.map(describe).collect()
    }
}

#[test]
fn renamed_program_is_the_teams_and_its_wrapper_is_the_intruders() {
    let (mut site, shell) = break_in();
    let mover = site.run(&shell, -50, "/usr/bin/mv /usr/bin/ps /usr/bin/ps.real");
    site.rename(&mover, -50, "/usr/bin/ps", "/usr/bin/ps.real");
    site.write(&shell, -49, FileCreated, "/usr/bin/ps", "0755");
    assert_eq!(
        site.files(),
        ["file /usr/bin/ps", "moved /usr/bin/ps.real /usr/bin/ps"]
    );
}

#[test]
fn scratch_file_that_replaces_a_table_of_cron_is_an_edit() {
    let (mut site, shell) = break_in();
    let editor = site.run(&shell, -50, "/usr/bin/crontab -");
    site.write(
        &editor,
        -50,
        FileCreated,
        "/var/spool/cron/crontabs/tmp.a",
        "0600",
    );
    site.rename(
        &editor,
        -50,
        "/var/spool/cron/crontabs/tmp.a",
        "/var/spool/cron/crontabs/ann",
    );
    assert_eq!(site.files(), ["changed_file /var/spool/cron/crontabs/ann"]);
}

#[test]
fn archive_is_a_leftover_and_deleted_data_is_damage() {
    let (mut site, shell) = break_in();
    site.write(&shell, -50, FileCreated, "/home/ann/notes.tgz", "0644");
    site.write(&shell, -49, FileCreated, "/home/ann/own.txt", "0644");
    let remover = site.run(&shell, -48, "/usr/bin/rm own.txt orders.csv");
    for path in ["/home/ann/own.txt", "/home/ann/orders.csv"] {
        site.act(&remover, -48, FileDeleted, path).path = Some(path.to_owned());
    }
    assert_eq!(
        site.files(),
        ["harmless /home/ann/notes.tgz", "destroyed /home/ann/orders.csv"]
    );
    assert!(site.trace("web", DROP).summary.contains("destroyed data"));
}

#[test]
fn file_of_a_sandbox_is_listed_by_its_path_on_the_host() {
    let (mut site, shell) = break_in();
    site.write(&shell, -50, FileCreated, "/etc/rc.local", "0755");
    site.last().host_path = Some("/srv/jail/etc/rc.local".to_owned());
    assert_eq!(site.files(), ["file /srv/jail/etc/rc.local"]);
}

#[test]
fn file_among_dependencies_is_listed_once_it_has_run() {
    let (mut site, shell) = break_in();
    for path in ["/srv/app/vendor/library", "/srv/app/vendor/tool"] {
        site.write(&shell, -50, FileCreated, path, "0755");
    }
    site.run(&shell, -40, "/srv/app/vendor/tool");
    assert_eq!(site.files(), ["file /srv/app/vendor/tool"]);
}
