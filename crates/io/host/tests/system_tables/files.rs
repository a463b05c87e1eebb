use std::fs::{File, FileTimes, Permissions};
use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::time::{Duration, UNIX_EPOCH};

use host::confined::Fence;
use host::table::Query;
use host::table::files::read;

use crate::system::{System, ask, cells};

#[test]
fn files_lists_a_folder_a_file_or_a_timeline() {
    let system = System::new();
    system.write("/srv/a/b", "abc");
    system.link("/srv/up", "/etc");
    system.link("/alias", "srv");
    let list = |path: &str, depth, changed_since_ms| {
        let (rows, gaps) = ask(
            read,
            &Query {
                paths: vec![path.into()],
                depth,
                changed_since_ms,
                ..system.query()
            },
        );
        [cells(&rows, "path type target"), gaps].concat()
    };
    assert_eq!(
        list("/alias/", None, None),
        ["/srv/a|directory|", "/srv/up|symlink|/etc"]
    );
    assert_eq!(list("/srv", Some(0), None), ["/srv|directory|"]);
    assert_eq!(list("/srv/a/b", None, None), ["/srv/a/b|regular|"]);
    assert_eq!(
        list("/srv", None, Some(0)),
        ["/srv/a|directory|", "/srv/a/b|regular|", "/srv/up|symlink|/etc"]
    );
    assert_eq!(list("/srv", None, Some(i64::MAX)), [""; 0]);
    assert_eq!(list("/absent", None, None), ["/absent not_found"]);
}

#[test]
fn files_have_owner_mode_and_four_times_and_keep_them() {
    let system = System::new();
    system.write("/x", "abc");
    let file = File::open(system.at("/x")).unwrap();
    let at = |seconds| UNIX_EPOCH + Duration::from_secs(seconds);
    file.set_times(FileTimes::new().set_accessed(at(1)).set_modified(at(2)))
        .unwrap();
    file.set_permissions(Permissions::from_mode(0o4750)).unwrap();
    let facts = file.metadata().unwrap();
    system.write("/etc/passwd", format!("me:x:{}:0:::\n", facts.uid()));

    let query = Query {
        paths: vec!["/x".into()],
        include: vec!["hash".into()],
        ..system.query()
    };
    let rows = ask(read, &query).0;
    let born = facts
        .created()
        .ok()
        .map(|time| time.duration_since(UNIX_EPOCH).unwrap().as_secs() as i64);
    assert_eq!(cells(&rows, "user mode size atime mtime"), ["me|4750|3|1|2"]);
    assert_eq!(
        (rows[0].ctime, rows[0].changed_ms / 1000, rows[0].btime),
        (facts.ctime(), facts.ctime(), born)
    );
    assert!(rows[0].sha256.as_ref().unwrap().starts_with("ba7816bf"));
    assert_eq!(file.metadata().unwrap().atime(), 1);
}

#[test]
fn files_stay_within_the_roots_of_the_policy() {
    let system = System::new();
    system.write("/srv/open/a", "");
    system.write("/srv/closed/b", "");
    system.link("/srv/open/out", "../closed");
    let srv = system.at("/srv").canonicalize().unwrap();
    let mut query = Query::new(Fence::new(&[srv.join("open")]));
    query.paths = vec![srv.clone(), srv.join("open/out"), srv.join("closed/b")];
    query.depth = Some(9);
    let (rows, gaps) = ask(read, &query);
    assert_eq!(cells(&rows, "filename"), ["a", "out"]);
    let expected = [
        " partly_outside_policy",
        "/closed/b outside_policy",
        "/open/out outside_policy",
    ];
    assert_eq!(gaps, expected.map(|gap| format!("{}{gap}", srv.display())));
}
