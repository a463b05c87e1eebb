//! Where a server keeps the owner's, other people's and public folders (RFC 2342).

#[derive(Debug, Default)]
pub(super) struct Namespaces {
    personal: Vec<Namespace>,
    other_users: Vec<Namespace>,
    public: Vec<Namespace>,
}

#[derive(Debug)]
struct Namespace {
    prefix: String,
    /// None if folders have no subfolders.
    separator: Option<String>,
}

impl Namespaces {
    /// The response has three lists. Each is `NIL` or `(("PREFIX" "SEPARATOR")...)`. `imap-proto` cannot parse it.
    pub fn parse(line: &str) -> Option<Namespaces> {
        let mut characters = line.splitn(3, ' ').nth(2)?.chars();
        let mut lists: [Vec<Namespace>; 3] = Default::default();
        let (mut list, mut depth, mut previous, mut field) = (0, 0, ' ', 0);
        while let Some(character) = characters.next() {
            match character {
                '(' => {
                    depth += 1;
                    field = if depth == 2 { 0 } else { field };
                }
                ')' => depth -= 1,
                ' ' if depth == 0 && previous != ' ' => list += 1,
                ' ' if depth == 2 => field += 1,
                '{' => return None,
                '"' => {
                    let (text, list) = (unquote(&mut characters)?, lists.get_mut(list)?);
                    match (depth, field) {
                        (2, 0) => list.push(Namespace {
                            prefix: text,
                            separator: None,
                        }),
                        (2, 1) => list.last_mut()?.separator = Some(text),
                        _ => {}
                    }
                }
                _ => {}
            }
            previous = character;
        }
        let [personal, other_users, public] = lists;
        (list >= 2).then_some(Namespaces {
            personal,
            other_users,
            public,
        })
    }

    /// The names that a folder may have: as written, or in the owner's namespace with `/` as its separator. The first
    /// is needed because servers do not announce hidden namespaces.
    pub fn spellings(&self, folder: &str) -> Vec<String> {
        let mut names = vec![folder.to_owned()];
        let all = [&self.personal, &self.other_users, &self.public];
        if let Some(own) = self.personal.first()
            && !folder.eq_ignore_ascii_case("INBOX")
            && !all.into_iter().any(|list| contains(list, folder))
        {
            let path = folder.replace('/', own.separator.as_deref().unwrap_or("/"));
            names.push(format!("{}{path}", own.prefix));
        }
        names.dedup();
        names
    }

    pub fn is_of_other_user(&self, folder: &str) -> bool {
        contains(&self.other_users, folder)
    }

    /// Whether every mailbox lists this same folder.
    pub fn is_public(&self, folder: &str) -> bool {
        contains(&self.public, folder)
    }
}

/// An empty prefix does not count, because it would match the folders of all namespaces.
fn contains(list: &[Namespace], folder: &str) -> bool {
    list.iter()
        .any(|space| !space.prefix.is_empty() && folder.starts_with(&space.prefix))
}

/// Reads up to the closing quote.
fn unquote(characters: &mut impl Iterator<Item = char>) -> Option<String> {
    let mut text = String::new();
    loop {
        match characters.next()? {
            '"' => return Some(text),
            '\\' => text.push(characters.next()?),
            other => text.push(other),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::Namespaces;

    #[test]
    fn namespaces_tell_whose_a_folder_is() {
        let line = r#"* NAMESPACE (("" "/")) (("Other Users/" "/" "X" ("y"))("~" NIL)) (("Public/" "/"))"#;
        let spaces = Namespaces::parse(line).unwrap();
        let folders = ["Other Users/a", "~a", "Public/a", "X", "y"];
        assert_eq!(
            folders.map(|name| spaces.is_of_other_user(name)),
            [true, true, false, false, false]
        );
        assert_eq!(
            folders.map(|name| spaces.is_public(name)),
            [false, false, true, false, false]
        );
        assert_eq!(spaces.spellings("a/b"), ["a/b"]);
        assert!(Namespaces::parse("* NAMESPACE NIL (({5}").is_none());
    }

    #[test]
    fn namespaces_give_a_folder_the_owners_prefix() {
        let spaces = Namespaces::parse(r#"* NAMESPACE (("INBOX." ".")) NIL NIL"#).unwrap();
        assert_eq!(spaces.spellings("a/b"), ["a/b", "INBOX.a.b"]);
        assert_eq!(spaces.spellings("INBOX.a"), ["INBOX.a"]);
        assert_eq!(spaces.spellings("INBOX"), ["INBOX"]);
    }
}
