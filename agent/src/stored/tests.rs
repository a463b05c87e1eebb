use super::*;

#[test]
fn any_flipped_bit_cut_or_wipe_is_noticed_and_loses_nothing() {
    for (name, content) in [
        ("ledger.json", &br#"[{"mode":33188}]"#[..]),
        ("session-mark", b"9f86d081"),
    ] {
        let folder = tempfile::tempdir().unwrap();
        let (file, whole) = (folder.path().join(name), seal::sealed(content));
        let flipped = (0..whole.len() * 8).map(|bit| {
            let mut bytes = whole.clone();
            bytes[bit / 8] ^= 1 << (bit % 8);
            bytes
        });
        // The content alone is what an older agent writes.
        let cut = (0..whole.len())
            .filter(|end| *end != content.len())
            .map(|end| whole[..end].to_vec());
        let faults = Vec::from_iter(flipped.chain(cut).chain([vec![0; whole.len()]]));
        for victim in [file.clone(), beside(&file, COPY)] {
            write(&file, content).unwrap();
            for bytes in &faults {
                fs::write(&victim, bytes).unwrap();
                assert_eq!(
                    inspect(&file).unwrap(),
                    Condition::Repairable(content.to_vec()),
                    "{bytes:?}"
                );
            }
        }
    }
}

#[test]
fn older_agents_read_the_file_and_what_they_write_counts() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("ledger.json");
    write(&file, b"[1]").unwrap();
    assert_eq!(
        serde_json::from_slice::<Vec<u8>>(&fs::read(&file).unwrap()).unwrap(),
        [1]
    );
    fs::write(&file, b"[2]").unwrap();
    scrub::mend_records(folder.path());
    assert_eq!(inspect(&file).unwrap(), Condition::Intact(b"[2]".to_vec()));
    assert!(scrub::noticed(folder.path()).is_empty());
}

#[test]
fn a_missing_file_comes_back_from_its_copy_unless_it_may_be_deleted() {
    for (name, comes_back) in [
        ("ledger.json", true),
        ("key.pem", true),
        ("pinned-id", false),
        ("isolation.json", false),
    ] {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join(name);
        write(&file, b"[1]").unwrap();
        fs::remove_file(&file).unwrap();
        assert_eq!(
            scrub::examine(folder.path()).len(),
            usize::from(comes_back),
            "{name}"
        );
        assert_eq!(read(&file).unwrap(), comes_back.then(|| b"[1]".to_vec()));
        scrub::repair_at_start(folder.path());
        scrub::mend_records(folder.path());
        assert_eq!(file.exists(), comes_back, "{name}");
    }
}

#[test]
fn a_text_that_is_cut_like_its_copy_is_not_used() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("session-mark");
    for cut in [&file, &beside(&file, COPY)] {
        fs::write(cut, "9f86").unwrap();
    }
    assert_eq!(inspect(&file).unwrap(), Condition::Lost);
}

#[test]
fn a_file_without_an_intact_copy_is_kept_and_stays_reported() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("ledger.json");
    fs::write(&file, b"Z1]").unwrap();
    assert_eq!(read(&file).unwrap_err().kind(), ErrorKind::InvalidData);
    write(&file, b"[]").unwrap();
    assert_eq!(fs::read(lost_content(&file).unwrap()).unwrap(), b"Z1]");
    for again in [&file, &beside(&file, COPY)] {
        replace(again, b"Z2]", SECRET_MODE).unwrap();
    }
    assert!(read(&file).is_err() && read(&file).is_err());
    assert_eq!(
        scrub::noticed(file.parent().unwrap())
            .iter()
            .filter(|damage| damage.is_loss)
            .count(),
        2
    );
    assert!(scrub::noticed(folder.path())[0].is_loss);
}
