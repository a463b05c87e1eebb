//! The order and the groups in which people read the items of a plan.

use catalogue::contain::{Item, Step};

/// So many items of one kind become one line.
const GROUP_MIN: usize = 3;

/// Items that are read as one.
pub struct ItemGroup<'a> {
    pub items: Vec<&'a Item>,
    /// What they do, without their hosts.
    pub text: String,
    /// Their hosts, or else their connection.
    pub places: Vec<String>,
}

/// What stops the intruder now comes first. Equal items on several hosts are one group, and so are many items of one kind.
pub fn group_items<'a>(items: &[&'a Item]) -> Vec<ItemGroup<'a>> {
    let mut equal = Vec::<ItemGroup<'a>>::new();
    for item in by_urgency(items) {
        let is_same =
            |group: &&mut ItemGroup<'a>| group.text == item.text && group.items[0].breaks == item.breaks;
        match equal.iter_mut().find(is_same) {
            Some(group) => {
                group.items.push(item);
                group.places.extend_from_slice(item.places());
            }
            None => equal.push(ItemGroup {
                items: vec![item],
                text: item.text.clone(),
                places: item.places().to_vec(),
            }),
        }
    }
    let mut kinds = Vec::<Vec<ItemGroup<'a>>>::new();
    for mut group in equal {
        group.places.sort();
        group.places.dedup();
        match kinds.iter_mut().find(|kind| kind[0].is_like(&group)) {
            Some(kind) => kind.push(group),
            None => kinds.push(vec![group]),
        }
    }
    kinds.into_iter().flat_map(join).collect()
}

/// The items, beginning with those that stop the intruder now.
pub fn by_urgency<'a>(items: &[&'a Item]) -> Vec<&'a Item> {
    let mut sorted = items.to_vec();
    sorted.sort_by_key(|item| match item.change.step() {
        Step::Processes | Step::Sessions => 0,
        Step::Addresses | Step::Isolations => 1,
        Step::Keys | Step::Passwords | Step::Accounts | Step::AccessKeys | Step::ProviderAccounts => 2,
        _ => 3,
    });
    sorted
}

impl ItemGroup<'_> {
    fn is_like(&self, other: &ItemGroup<'_>) -> bool {
        let (own, others) = (self.items[0], other.items[0]);
        let verb = |text: &str| text.split(' ').next().map(str::to_owned);
        (
            own.change.step().action(),
            verb(&self.text),
            &own.breaks,
            &self.places,
        ) == (
            others.change.step().action(),
            verb(&other.text),
            &others.breaks,
            &other.places,
        )
    }
}

/// One group whose text has the common first words once, as in `Block A, B, C`.
fn join(groups: Vec<ItemGroup<'_>>) -> Vec<ItemGroup<'_>> {
    if groups.len() < GROUP_MIN {
        return groups;
    }
    let first = &groups[0].text;
    let mut starts = first.match_indices(' ').map(|(at, _)| &first[..=at]);
    let start = starts
        .rfind(|start| groups.iter().all(|group| group.text.starts_with(start)))
        .unwrap_or_default();
    let rests = Vec::from_iter(groups.iter().map(|group| &group.text[start.len()..]));
    let separator = if rests.iter().any(|rest| rest.contains(' ')) {
        "; "
    } else {
        ", "
    };
    vec![ItemGroup {
        text: format!("{start}{}", rests.join(separator)),
        places: groups[0].places.clone(),
        items: groups.iter().flat_map(|group| group.items.clone()).collect(),
    }]
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn group_items_begins_with_processes_and_joins_equal_items() {
        let item = |host: &str, text: &str, step: &str, parameters| -> Item {
            let fields = json!({
                "id": text, "step": step, "parameters": parameters, "hosts": [host], "text": text, "why": "", "certainty": "recorded",
            });
            serde_json::from_value(fields).unwrap()
        };
        let mut items = Vec::new();
        for (host, path) in ["a", "b"]
            .into_iter()
            .flat_map(|host| ["/x", "/y", "/z"].map(|path| (host, path)))
        {
            let parameters = json!({"path": path, "sha256": "", "secrets": false});
            items.push(item(host, &format!("Quarantine {path}"), "files", parameters));
        }
        let kill = json!({"signal": "KILL", "processes": [{"pid": 7, "start_ticks": 9}]});
        items.push(item("a", "End process 7", "processes", kill));
        let groups = group_items(&Vec::from_iter(&items));
        let lines = groups
            .iter()
            .map(|group| (group.text.as_str(), group.places.join(" "), group.items.len()));
        assert_eq!(
            Vec::from_iter(lines),
            [
                ("End process 7", "a".to_owned(), 1),
                ("Quarantine /x, /y, /z", "a b".to_owned(), 6)
            ]
        );
    }
}
