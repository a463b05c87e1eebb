//! The checks that come with Cordon.

use embedded::Collection::Checks;

use crate::Check;

/// All of them, sorted by name.
pub fn all() -> Vec<Check> {
    let parse = |(name, text): &(&str, &str)| {
        Check::parse(text).unwrap_or_else(|why| panic!("the library's check {name}: {why}"))
    };
    Checks.files().iter().map(parse).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn library_checks_pass_their_examples_and_have_the_names_of_their_files() {
        let wrong = Checks
            .files()
            .iter()
            .filter_map(|(name, text)| match Check::parse(text) {
                Ok(check) => (check.name() != *name).then(|| format!("{name}: it has another name")),
                Err(why) => Some(format!("{name}: {why}")),
            });
        assert_eq!(Vec::from_iter(wrong), [""; 0]);
        assert!(Checks.files().is_sorted());
    }
}
