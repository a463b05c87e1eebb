//! Commands for nft in its own language (nft(8)). Pure: no IO.
//!
//! Not as JSON: nft 0.9.3 to 1.0.4 misread the link of a chain there, and bind it to a name that no link has.

/// The name of our tables.
pub const TABLE: &str = "cordon";

/// The family of the table for what the host sends, receives and forwards.
pub const INET: &str = "inet";

/// The family of the table for the frames of single links, whatever made them: raw sockets, macvlan, bridges.
pub const NETDEV: &str = "netdev";

/// After reassembly of fragments (-400), before everything else that hosts usually have (raw is -300).
const PRIORITY: i32 = -350;

const DAY_S: u64 = 24 * 60 * 60;

/// Commands that nft carries out in one transaction.
#[derive(Debug)]
pub struct NftTransaction {
    commands: Vec<String>,
}

impl NftTransaction {
    /// As nft reads it: one command a line.
    pub fn text(&self) -> String {
        self.commands.join("\n") + "\n"
    }

    /// The same rules in new tables of another name, which only the process that loads them can change.
    pub fn owned(&self, name: &str) -> NftTransaction {
        let mut commands: Vec<String> = Vec::new();
        for command in self.commands.iter().filter(|command| command.starts_with("add ")) {
            let renamed = command.replacen(TABLE, name, 1);
            if !command.starts_with("add table ") {
                commands.push(renamed);
            } else if !commands.last().is_some_and(|last| last.starts_with(&renamed)) {
                commands.push(format!("{renamed} {{ flags owner; }}"));
            }
        }
        NftTransaction { commands }
    }

    /// The number of objects that exist after the document is applied.
    pub fn objects(&self) -> usize {
        let count = |verb| {
            let commands = self.commands.iter();
            commands.filter(|command| command.starts_with(verb)).count()
        };
        // Each table is added, deleted and added again.
        count("add ") - count("delete ")
    }
}

/// Takes our tables away at once, whether they are there or not.
pub fn removal(with_links: bool) -> NftTransaction {
    let families: &[&str] = if with_links { &[INET, NETDEV] } else { &[INET] };
    let commands = families.iter().flat_map(|family| {
        [
            format!("add table {family} {TABLE}"),
            format!("delete table {family} {TABLE}"),
        ]
    });
    NftTransaction {
        commands: commands.collect(),
    }
}

/// Builds the commands that replace one of our tables.
pub struct Builder {
    family: &'static str,
    table: &'static str,
    commands: Vec<String>,
}

impl Builder {
    /// Begins with an empty table. It is added first, so that deleting it never fails; all of it is one
    /// transaction.
    pub fn new(family: &'static str) -> Self {
        Self::of_table(family, TABLE)
    }

    /// As [`Builder::new`], for another table than the isolation's.
    pub fn of_table(family: &'static str, table: &'static str) -> Self {
        let add = format!("add table {family} {table}");
        Builder {
            family,
            table,
            commands: vec![add.clone(), format!("delete table {family} {table}"), add],
        }
    }

    /// Removes the table instead of replacing it.
    pub fn removal(mut self) -> NftTransaction {
        self.commands.truncate(2);
        self.finish(None)
    }

    /// Combines this builder's commands and those of `other` into one transaction.
    pub fn finish(mut self, other: Option<Builder>) -> NftTransaction {
        self.commands
            .extend(other.into_iter().flat_map(|other| other.commands));
        NftTransaction {
            commands: self.commands,
        }
    }

    /// Adds a set with elements of type `kind`.
    pub fn set(&mut self, name: &str, kind: &str, elements: &[String]) {
        self.add_set(name, &format!("type {kind};"), elements);
    }

    /// The set whose elements the kernel drops when the isolation is over.
    pub fn lease(&mut self, kind: &str, keys: &[&str], lease_s: u64) {
        let elements: Vec<_> = keys.iter().map(|key| ((*key).to_owned(), lease_s)).collect();
        self.timed_set("lease", kind, &elements);
    }

    /// A set whose elements the kernel drops, each after its own number of seconds.
    pub fn timed_set(&mut self, name: &str, kind: &str, elements: &[(String, u64)]) {
        // Split into days and seconds, because nft parses at most eight digits per unit.
        let elements: Vec<String> = elements
            .iter()
            .map(|(key, seconds)| format!("{key} timeout {}d{}s", seconds / DAY_S, seconds % DAY_S))
            .collect();
        self.add_set(name, &format!("type {kind}; flags timeout;"), &elements);
    }

    /// A set that rules fill, and whose elements the kernel drops after so many seconds.
    pub fn dynamic_set(&mut self, name: &str, kind: &str, seconds: u64) {
        self.add_set(
            name,
            &format!("type {kind}; size 65535; flags dynamic, timeout; timeout {seconds}s;"),
            &[],
        );
    }

    fn add_set(&mut self, name: &str, kind: &str, elements: &[String]) {
        let elements = if elements.is_empty() {
            String::new()
        } else {
            format!(" elements = {};", any_of(elements))
        };
        self.add("set", name, &format!("{{ {kind}{elements} }}"));
    }

    /// A chain that others jump to.
    pub fn chain(&mut self, name: &str) {
        self.add("chain", name, "");
    }

    /// A chain that the kernel enters at a hook, of one link where the family asks for one.
    pub fn base_chain(&mut self, name: &str, hook: &str, link: Option<&str>) {
        let link = link.map(|link| format!(" device \"{link}\"")).unwrap_or_default();
        let base = format!("{{ type filter hook {hook}{link} priority {PRIORITY}; policy accept; }}");
        self.add("chain", name, &base);
    }

    /// A rule at the end of a chain.
    pub fn rule(&mut self, chain: &str, rule: &str) {
        self.add("rule", chain, rule);
    }

    fn add(&mut self, object: &str, name: &str, body: &str) {
        let command = format!("add {object} {} {} {name} {body}", self.family, self.table);
        self.commands.push(command.trim_end().to_owned());
    }
}

/// A set without a name.
pub fn any_of(elements: &[String]) -> String {
    format!("{{ {} }}", elements.join(", "))
}
