//! The store by itself. `tests/tests/all/upkeep/archive.rs` has runs and incidents in a cluster.

use std::sync::Arc;

use engine::command::incidents::IncidentId;
use engine::id::{Digest, RunId};
use engine::state::AuditRecord;
use engine::state::history::archive::{Batch, Item};
use engine::state::incidents::Incident;
use engine::{State, Timestamp};

use crate::pages::PAGE_BYTES;
use crate::{AuditCursor, AuditRange, FILE_NAME, Recall, Store};

const RUN: RunId = RunId(uuid::Uuid::from_u128(7));

/// Batch N has incident N, and the audit's records 10 N - 9 to 10 N. Record 15 is about [`RUN`].
fn batch(number: u64) -> Arc<Batch> {
    let record = |sequence| AuditRecord {
        sequence,
        index: sequence,
        at: Timestamp(sequence),
        actor: format!("operator/{number}"),
        verb: "run.start".into(),
        subject: if sequence == 15 {
            RUN.to_string()
        } else {
            String::new()
        },
        detail: "{}".into(),
        hash: Digest::default(),
    };
    let mut incident = Incident::default();
    incident.id = IncidentId(number);
    let records = (10 * number - 9..=10 * number).map(|sequence| Arc::new(record(sequence)));
    Arc::new(Batch {
        number,
        at: Timestamp(number),
        items: vec![Item::Incident(Arc::new(incident)), Item::Audit(records.collect())],
    })
}

fn store_with(numbers: &[u64]) -> (Store, tempfile::TempDir) {
    let folder = tempfile::tempdir().unwrap();
    let store = Store::open(&folder.path().join(FILE_NAME)).unwrap();
    numbers.iter().for_each(|number| store.append(batch(*number)));
    store.flush().unwrap();
    (store, folder)
}

fn has_incident(store: &Store, number: u64) -> bool {
    let mut recall = Recall::new(store, State::default()).unwrap();
    recall.incidents(&[IncidentId(number)]).unwrap();
    recall.finish().incidents().get(IncidentId(number)).is_some()
}

#[test]
fn missing_batches_are_known_after_a_restart_and_filled_by_a_peer() {
    let ((store, folder), (peer, _folder)) = (store_with(&[1, 4]), store_with(&[1, 2, 3, 4, 5]));
    store.append(batch(5));
    drop(store);
    let store = Store::open(&folder.path().join(FILE_NAME)).unwrap();
    assert_eq!(store.missing(5), [2, 3, 5], "5 was never flushed");
    for number in store.missing(5) {
        assert_eq!(store.export(number).unwrap(), None);
        store
            .import(number, &peer.export(number).unwrap().unwrap())
            .unwrap();
    }
    assert_eq!(store.missing(5), [0; 0]);
    assert!((1..=5).all(|number| has_incident(&store, number)));
}

#[test]
fn import_refuses_every_cut_and_another_number() {
    let ((store, _folder), (peer, _other)) = (store_with(&[]), store_with(&[1]));
    let bytes = peer.export(1).unwrap().unwrap();
    assert!((0..bytes.len()).all(|end| store.import(1, &bytes[..end]).is_err()));
    assert!(store.import(2, &bytes).is_err());
    assert_eq!(store.missing(2), [1, 2]);
}

#[test]
fn a_damaged_item_is_never_passed_on_and_a_good_copy_replaces_it() {
    let (store, folder) = store_with(&[1, 2]);
    let good = store.export(2).unwrap().unwrap();
    drop(store);
    let path = folder.path().join(FILE_NAME);
    let (mut file, item) = (
        std::fs::read(&path).unwrap(),
        crate::format::encode_item(&batch(2).items[0]),
    );
    let at = file.windows(item.len()).position(|bytes| bytes == item).unwrap();
    file[at + 12] ^= 1;
    std::fs::write(&path, file).unwrap();

    let store = Store::open(&path).unwrap();
    assert!(has_incident(&store, 1) && !has_incident(&store, 2));
    assert_eq!((store.missing(2), store.export(2).unwrap()), (vec![2], None));
    store.import(2, &good).unwrap();
    assert!(has_incident(&store, 2) && store.missing(2).is_empty());
}

#[test]
fn find_audit_pages_in_both_directions_and_skips_by_run_and_time() {
    let (store, _folder) = store_with(&[1, 2, 3]);
    let ends = |cursor, range| {
        let records = store.find_audit(cursor, range).unwrap();
        records
            .first()
            .zip(records.last())
            .map(|(first, last)| (first.sequence, last.sequence))
    };
    let all = AuditRange::default();
    assert_eq!(ends(AuditCursor::After(0), all), Some((1, 10)));
    assert_eq!(ends(AuditCursor::After(10), all), Some((11, 20)));
    assert_eq!(ends(AuditCursor::After(24), all), Some((25, 30)));
    assert_eq!(ends(AuditCursor::After(30), all), None);
    assert_eq!(ends(AuditCursor::Before(u64::MAX), all), Some((30, 21)));
    assert_eq!(ends(AuditCursor::Before(21), all), Some((20, 11)));
    assert_eq!(ends(AuditCursor::Before(14), all), Some((13, 11)));
    assert_eq!(ends(AuditCursor::Before(1), all), None);
    let of_run = AuditRange {
        run: Some(RUN),
        ..all
    };
    assert_eq!(ends(AuditCursor::After(0), of_run), Some((11, 20)));
    assert_eq!(ends(AuditCursor::Before(99), of_run), Some((20, 11)));
    let late = AuditRange {
        since: Some(Timestamp(21)),
        ..all
    };
    assert_eq!(ends(AuditCursor::After(0), late), Some((21, 30)));
    assert!(store.has_actor("operator/2").unwrap() && !store.has_actor("operator/4").unwrap());
}

#[test]
fn a_zeroed_page_costs_only_its_own_items_also_after_a_crash() {
    let (store, folder) = store_with(&[1, 2, 3]);
    let path = folder.path().join(FILE_NAME);
    let unclosed = std::fs::read(&path).unwrap();
    drop(store);
    let (mut found, mut costly) = (0, 0);
    let pages = unclosed.chunks(PAGE_BYTES).enumerate();
    for (page, _) in pages.filter(|(_, bytes)| *bytes != [0; PAGE_BYTES]) {
        let mut bytes = unclosed.clone();
        bytes[page * PAGE_BYTES..][..PAGE_BYTES].fill(0);
        std::fs::write(&path, bytes).unwrap();
        let store = Store::open(&path).unwrap();
        let missing = store.missing(3);
        assert!(
            (1..=3).all(|number| has_incident(&store, number) || missing.contains(&number)),
            "page {page}"
        );
        store.discard_damaged_files(3).unwrap();
        assert_eq!(store.has_damaged_files(), !missing.is_empty(), "page {page}");
        found += store.damage_count();
        costly += u64::from(!missing.is_empty());
    }
    // The header, the list of tables, the list of batches, and the items.
    assert!(costly == 4 && found >= costly + 6, "{costly} of {found}");
}

#[test]
fn scrub_finds_a_bit_that_flips_in_an_index_of_the_open_file() {
    let (store, folder) = store_with(&[1, 2]);
    let path = folder.path().join(FILE_NAME);
    let (mut file, keys) = (std::fs::read(&path).unwrap(), b"operator/1operator/2");
    let at = file.windows(keys.len()).position(|bytes| bytes == keys).unwrap();
    file[at] ^= 1;
    std::fs::write(&path, file).unwrap();
    store.scrub(0, usize::MAX).unwrap();
    assert_eq!((store.damage_count(), store.missing(2)), (1, vec![]));
    assert!(store.has_actor("operator/1").unwrap());
}
