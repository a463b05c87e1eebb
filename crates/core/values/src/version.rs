//! The order of versions, as each package manager defines it.

use std::cmp::Ordering;

/// A way to write versions.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Scheme {
    /// By deb-version(7).
    Deb,
    /// By rpm-version(7). As in a dependency, a version without a release stands for all its releases.
    Rpm,
    /// By Semantic Versioning 2. Numbers that are left out are 0.
    Npm,
    /// By PEP 440.
    Python,
}

/// A piece of a version. The variants are in ascending order.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Piece<'a> {
    Before,
    End,
    After,
    Word(&'a str),
    /// The count of digits without leading zeros, and these digits. So a number can have any size.
    Number(usize, &'a str),
    Last,
}

const ZERO: Piece<'static> = Piece::Number(0, "");

impl Scheme {
    /// The scheme of a `kind` in the table `packages`.
    pub fn of(kind: &str) -> Option<Scheme> {
        match kind {
            "deb" => Some(Scheme::Deb),
            "rpm" => Some(Scheme::Rpm),
            "npm" => Some(Scheme::Npm),
            "python" => Some(Scheme::Python),
            _ => None,
        }
    }

    /// None: one of them is not a version of this scheme.
    pub fn compare(self, one: &str, other: &str) -> Option<Ordering> {
        let ((epoch, upstream, revision), theirs) = (split(one), split(other));
        let epochs = || Some(number(epoch.unwrap_or("0"))?.cmp(&number(theirs.0.unwrap_or("0"))?));
        Some(match self {
            _ if one.is_empty() || other.is_empty() => return None,
            Scheme::Deb => epochs()?
                .then(deb(upstream, theirs.1))
                .then(deb(revision.unwrap_or(""), theirs.2.unwrap_or(""))),
            Scheme::Rpm => {
                let releases = revision
                    .zip(theirs.2)
                    .map_or(Ordering::Equal, |(one, other)| rpm(one).cmp(&rpm(other)));
                epochs()?.then(rpm(upstream).cmp(&rpm(theirs.1))).then(releases)
            }
            Scheme::Npm => npm(one)?.cmp(&npm(other)?),
            Scheme::Python => python(&one.to_ascii_lowercase())?.cmp(&python(&other.to_ascii_lowercase())?),
        })
    }

    /// `version` without the epoch and the revision that a distribution adds, as far as `model` has none.
    pub fn shorten_like<'a>(self, version: &'a str, model: &str) -> &'a str {
        let ((epoch, _, revision), model) = (split(version), split(model));
        let length = |own: Option<&str>, theirs: Option<&str>| {
            own.filter(|_| theirs.is_none()).map_or(0, |own| own.len() + 1)
        };
        match self {
            Scheme::Deb | Scheme::Rpm => {
                &version[length(epoch, model.0)..version.len() - length(revision, model.2)]
            }
            Scheme::Npm | Scheme::Python => version,
        }
    }
}

/// `[EPOCH:]UPSTREAM[-REVISION]`.
fn split(version: &str) -> (Option<&str>, &str, Option<&str>) {
    let (epoch, rest) = version.split_once(':').unzip();
    let rest = rest.unwrap_or(version);
    let (upstream, revision) = rest.rsplit_once('-').unzip();
    (epoch, upstream.unwrap_or(rest), revision)
}

fn number(text: &str) -> Option<Piece<'_>> {
    let digits = text.trim_start_matches('0');
    (!text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit()))
        .then_some(Piece::Number(digits.len(), digits))
}

/// Removes and returns the letters at the start that pass the test.
fn take<'a>(text: &mut &'a str, test: impl Fn(&char) -> bool) -> &'a str {
    let start;
    (start, *text) = text.split_at(text.find(|letter| !test(&letter)).unwrap_or(text.len()));
    start
}

fn deb(mut one: &str, mut other: &str) -> Ordering {
    fn next<'a>(text: &mut &'a str) -> (Vec<i32>, Piece<'a>) {
        let ranks = take(text, |letter| !letter.is_ascii_digit())
            .bytes()
            .map(|byte| match byte {
                b'~' => -1,
                _ if byte.is_ascii_alphabetic() => i32::from(byte),
                _ => i32::from(byte) + 256,
            });
        (
            ranks.chain([0]).collect(),
            number(take(text, char::is_ascii_digit)).unwrap_or(ZERO),
        )
    }
    let mut order = Ordering::Equal;
    while order.is_eq() && !(one.is_empty() && other.is_empty()) {
        order = next(&mut one).cmp(&next(&mut other));
    }
    order
}

fn rpm(mut text: &str) -> Vec<Piece<'_>> {
    let mut pieces = Vec::new();
    while !text.is_empty() {
        let marks = take(&mut text, |letter| !letter.is_ascii_alphanumeric()).matches(['~', '^']);
        pieces.extend(marks.map(|mark| if mark == "~" { Piece::Before } else { Piece::After }));
        let word = take(&mut text, char::is_ascii_alphabetic);
        pieces.extend((!word.is_empty()).then_some(Piece::Word(word)));
        pieces.extend(number(take(&mut text, char::is_ascii_digit)));
    }
    pieces.push(Piece::End);
    pieces
}

/// The numbers of `1.2.0`, without the zeros at the end.
fn release(text: &str) -> Option<Vec<Piece<'_>>> {
    let mut pieces: Vec<_> = text.split('.').map(number).collect::<Option<_>>()?;
    while pieces.pop_if(|last| *last == ZERO).is_some() {}
    pieces.push(Piece::End);
    Some(pieces)
}

fn npm(text: &str) -> Option<Vec<Piece<'_>>> {
    let text = text.trim_start_matches('v').split('+').next()?;
    let Some((numbers, before)) = text.split_once('-') else {
        return Some([release(text)?, vec![Piece::Last]].concat());
    };
    // Here numbers come before words.
    let names = before.split('.').flat_map(|name| {
        number(name).map_or([Piece::After, Piece::Word(name)], |number| {
            [Piece::Before, number]
        })
    });
    Some(release(numbers)?.into_iter().chain(names).collect())
}

fn python(text: &str) -> Option<Vec<Piece<'_>>> {
    const SEPARATORS: [char; 3] = ['.', '-', '_'];
    let (text, local) = text.split_once('+').unwrap_or((text, ""));
    let text = text.trim_start_matches('v');
    let (epoch, mut rest) = text.split_once('!').unwrap_or(("0", text));
    let numbers = take(&mut rest, |letter| letter.is_ascii_digit() || *letter == '.').trim_end_matches('.');
    let (mut pre, mut post, mut dev) = (None, None, None);
    while !rest.is_empty() {
        rest = rest.trim_start_matches(SEPARATORS);
        let mut words = "alpha a beta b c rc preview pre post rev r dev".split(' ');
        let word = words.find(|word| rest.starts_with(word)).unwrap_or("");
        rest = rest[word.len()..].trim_start_matches(SEPARATORS);
        let written = number(take(&mut rest, char::is_ascii_digit));
        let count = written.unwrap_or(ZERO);
        match word {
            "a" | "alpha" | "b" | "beta" => pre = Some([Piece::Word(&word[..1]), count]),
            "c" | "rc" | "pre" | "preview" => pre = Some([Piece::Word("c"), count]),
            "post" | "rev" | "r" => post = Some(count),
            "" if post.is_none() => post = Some(written?),
            "dev" => dev = Some(count),
            _ => return None,
        }
    }
    let mut pieces = [vec![number(epoch)?], release(numbers)?].concat();
    let stage = if dev.is_some() && post.is_none() {
        Piece::Before
    } else {
        Piece::Last
    };
    pieces.extend(pre.unwrap_or([stage, ZERO]));
    pieces.extend([post.unwrap_or(Piece::Before), dev.unwrap_or(Piece::Last)]);
    pieces.extend(
        local
            .split_terminator(SEPARATORS)
            .map(|name| number(name).unwrap_or(Piece::Word(name))),
    );
    Some(pieces)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn versions_have_the_order_of_their_scheme() {
        for (scheme, ascending) in [
            (
                Scheme::Deb,
                "3~~ 3~rc1 3=0:3-0=03 3-1~bpo 3-1 3a 3+b 3.0.9-1 3.0.14 3.99999999999999999999 1:1",
            ),
            (
                Scheme::Rpm,
                "3~rc1 3=03 3^git 3a 3.0=3_0 3.0.9-2.el9 3.0.9-10.el9 3.0.14=3.0.14-1 1:1",
            ),
            (
                Scheme::Npm,
                "3.0.0-2 3.0.0-10 3.0.0-a 3.0.0-a.1 3=v3.0.0=3.0.0+b 3.0.9 3.0.14",
            ),
            (
                Scheme::Python,
                "3.dev1 3a1.dev1 3a1=3.0-Alpha.1 3rcdev 3rc1 3=3.0 3+a 3+1 3.post1.dev1 3.post1=3-1 3.9 3.14 1!1",
            ),
        ] {
            let ranks = ascending.split(' ').enumerate();
            let ranked =
                Vec::from_iter(ranks.flat_map(|(rank, same)| same.split('=').map(move |one| (rank, one))));
            for (rank, one) in &ranked {
                for (other_rank, other) in &ranked {
                    assert_eq!(
                        scheme.compare(one, other),
                        Some(rank.cmp(other_rank)),
                        "{one} {other}"
                    );
                }
            }
            assert_eq!(
                (scheme.compare("", "1"), scheme.compare("1é:1", "1")),
                (None, None)
            );
        }
    }
}
