use rulesets::artifacts::{Set, Source};

const DEFINITIONS: &str = "# Ours
---
name: Jobs
aliases: [OldJobs]
sources:
- type: FILE
  attributes: {paths:['/var/jobs/*']}
  supported_os: [Linux]
- type: FILE
  attributes: {paths: [/private/jobs]}
  supported_os: [Darwin]
- type: COMMAND
  attributes: {cmd: /bin/atq, args: [-q, a]}
- type: ARTIFACT_GROUP
  attributes: {names: [All]}
supported_os: [Darwin, Linux]
---
name: All
sources:
- type: ARTIFACT_GROUP
  attributes: {names: [OldJobs, Hives, Broken]}
---
name: Hives
sources: [{type: REGISTRY_KEY, attributes: {keys: [x]}}]
supported_os: [Windows]
---
name: Broken
sources: [{type: FILE}]
";

#[test]
fn resolve_follows_groups_and_aliases_for_linux() {
    let set = Set::load(DEFINITIONS, "linux");
    assert_eq!((set.count(), set.refused.len()), (3, 1));
    assert_eq!(
        set.resolve("All").unwrap(),
        [
            ("All", &Source::Member("Broken".into())),
            ("Jobs", &Source::File("/var/jobs/*".into())),
            ("Jobs", &Source::Command("/bin/atq -q a".into())),
        ]
    );
    assert_eq!(set.resolve("Hives").unwrap(), []);
    assert!(set.resolve("job").unwrap_err().ends_with("similar: Jobs"));
    assert!(set.resolve("Broken").unwrap_err().ends_with("has no `paths`"));
}
