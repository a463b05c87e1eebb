use std::os::unix::fs::PermissionsExt;

use super::*;

#[test]
fn a_cluster_is_born_complete_and_only_once() {
    let parent = tempfile::tempdir().unwrap();
    let folder = parent.path().join("fleet");
    let members = ["c1=10.0.0.1", "c2=[fd00::2]:7500", "c3=10.0.0.3,enroll=9000"];
    let members = members.map(|text| text.parse().unwrap()).to_vec();
    let mut cluster = create(&folder, "cordon.internal", members.clone(), "ada").unwrap();
    assert_eq!(load(&folder).unwrap(), cluster);

    let home = folder.join("coordinators/c2");
    let identity = Identity::load(&home.join("identity")).unwrap();
    assert_eq!(
        identity.spiffe().to_string(),
        "spiffe://cordon.internal/coordinator/c2"
    );
    for role in Role::OFFLINE {
        Roots::load(&home.join(format!("roots/{role}.pem"))).unwrap();
    }
    IssuingCa::load(&home.join("issuers"), Role::Agent).unwrap();
    IssuingCa::load(&home.join("issuers"), Role::Coordinator).unwrap();
    assert!(!home.join("issuers/operator.key").exists());
    let config = fs::read_to_string(home.join("coordinator.toml")).unwrap();
    let config: toml::Table = config.parse().unwrap();
    assert_eq!(config["cluster"]["admin"].as_str(), Some("ada"));
    assert_eq!(config["listen"]["operator"].as_str(), Some("[::]:7500"));
    assert_eq!(
        config["cluster"]["member"][1]["enroll"].as_str(),
        Some("[fd00::2]:7503")
    );
    assert_eq!(
        config["cluster"]["member"][2]["enroll"].as_str(),
        Some("10.0.0.3:9000")
    );

    let operator = folder.join("operators/ada");
    let first = Identity::load(&operator.join("identity")).unwrap();
    let (_, second) = issue_operator(&folder, &cluster, "ada").unwrap();
    assert_ne!(first.key_sha256(), second.key_sha256());

    let (joined, member) = add_coordinator(&folder, &mut cluster, "c4=10.0.0.4".parse().unwrap()).unwrap();
    assert_eq!(member.raft_id, 4);
    assert!(
        fs::read_to_string(joined.join("coordinator.toml"))
            .unwrap()
            .contains("join = true")
    );

    assert!(matches!(
        create(&folder, "cordon.internal", members, "ada"),
        Err(InitError::NotEmpty { .. })
    ));
    let file = folder.join("kept");
    std::fs::write(&file, "here").unwrap();
    let refused = create(
        &file,
        "cordon.internal",
        vec!["c1=127.0.0.1".parse().unwrap()],
        "ada",
    );
    assert!(matches!(refused, Err(InitError::NotAFolder { .. })));
}

#[test]
fn a_lost_member_gives_its_place_to_a_new_one() {
    let parent = tempfile::tempdir().unwrap();
    let folder = parent.path().join("fleet");
    let members = ["c1=10.0.0.1", "c2=10.0.0.2:7500,listen=10.0.0.2", "c3=10.0.0.3"];
    let members = members.map(|text| text.parse().unwrap()).to_vec();
    let mut cluster = create(&folder, "d", members, "ada").unwrap();
    let old_key = fs::read(folder.join("coordinators/c2/identity/key.pem")).unwrap();

    // It works any number of times: the list does not grow, and no id returns.
    for round in 0..10 {
        let replaced = replace_coordinator(&folder, &mut cluster, "c2", None).unwrap();
        assert_eq!(replaced.member.raft_id, 4 + round);
        let same = Member {
            raft_id: replaced.old.raft_id,
            ..replaced.member.clone()
        };
        assert_eq!(same, replaced.old);
        assert_eq!(load(&folder).unwrap(), cluster);
        let config = fs::read_to_string(replaced.home.join("coordinator.toml")).unwrap();
        assert!(
            config.contains("join = true") && !config.contains("admin"),
            "{config}"
        );
        assert!(replaced.home.join(FIRST_START_FILE).exists());
        let listed = config.parse::<toml::Table>().unwrap()["cluster"]["member"].clone();
        assert_eq!(listed.as_array().unwrap().len(), 3, "{config}");
    }
    let kept = fs::read(folder.join("coordinators/c2.replaced-2/identity/key.pem")).unwrap();
    assert_eq!(kept, old_key);

    // With another name and address, and also if the folder is gone.
    fs::remove_dir_all(folder.join("coordinators/c1")).unwrap();
    let elsewhere = "c4=10.0.0.4".parse().unwrap();
    let replaced = replace_coordinator(&folder, &mut cluster, "c1", Some(elsewhere)).unwrap();
    assert_eq!((replaced.member.raft_id, replaced.aside), (14, None));
    let names: Vec<&str> = cluster
        .members
        .iter()
        .map(|member| member.name.as_str())
        .collect();
    assert_eq!(names, ["c3", "c2", "c4"]);

    // It replaces neither another member nor a folder with keys.
    let taken = "c9=10.0.0.3".parse().unwrap();
    let refused = replace_coordinator(&folder, &mut cluster, "c2", Some(taken)).unwrap_err();
    assert!(matches!(refused, InitError::Twice { .. }), "{refused}");
    fs::create_dir(folder.join("coordinators/c9")).unwrap();
    let there = "c9=10.0.0.9".parse().unwrap();
    let refused = replace_coordinator(&folder, &mut cluster, "c2", Some(there)).unwrap_err();
    assert!(matches!(refused, InitError::FolderThere { .. }), "{refused}");
    let refused = replace_coordinator(&folder, &mut cluster, "c1", None).unwrap_err();
    assert!(matches!(refused, InitError::NoSuchMember { .. }), "{refused}");
    assert_eq!(load(&folder).unwrap(), cluster);
}

#[test]
fn loose_keys_are_not_used() {
    let parent = tempfile::tempdir().unwrap();
    let folder = parent.path().join("fleet");
    create(&folder, "d", vec!["c1=h".parse().unwrap()], "ada").unwrap();
    let identity = folder.join("operators/ada/identity");
    fs::set_permissions(identity.join("key.pem"), fs::Permissions::from_mode(0o640)).unwrap();
    let refusal = Identity::load(&identity).err().unwrap().to_string();
    assert!(
        refusal.contains("mode 0640") && refusal.contains("chmod 600"),
        "{refusal}"
    );
    fs::set_permissions(identity.join("key.pem"), fs::Permissions::from_mode(0o600)).unwrap();
    fs::set_permissions(&identity, fs::Permissions::from_mode(0o755)).unwrap();
    let refusal = Identity::load(&identity).err().unwrap().to_string();
    assert!(
        refusal.contains("mode 0755") && refusal.contains("chmod 700"),
        "{refusal}"
    );
}

#[test]
fn members_that_make_no_sense_are_refused() {
    for text in [
        "c1",
        "=h",
        "C1=h",
        "c1=",
        "c1=h:0",
        "c1=h:x",
        "c1=h:65533",
        "c1=h\"x",
        "c1=h,agent",
        "c1=h,web=1",
        "c1=h,agent=0",
    ] {
        assert!(text.parse::<Member>().is_err(), "{text:?} was accepted");
    }
    let same = vec!["c1=h".parse().unwrap(), "c2=h".parse().unwrap()];
    assert!(matches!(
        check_members(&same),
        Err(InitError::Twice { what: "address", .. })
    ));
}

#[test]
fn a_member_on_the_loopback_is_heard_there_alone() {
    for (host, listens) in [
        ("127.0.0.1", "127.0.0.1:7400"),
        ("10.0.0.1", "0.0.0.0:7400"),
        ("c1.internal", "0.0.0.0:7400"),
    ] {
        let member: Member = format!("c1={host}").parse().unwrap();
        assert_eq!(member.listen_address(7400), listens);
    }
}
