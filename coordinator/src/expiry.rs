//! The certificates that a node depends on, and when people must hear that one ends.

use std::path::Path;
use std::time::{Duration, SystemTime};

use certs::Validity;

const DAY: Duration = Duration::from_secs(24 * 3600);
/// How long before its end a CA is warned of. Every host must learn its successor.
const CA_WARN_AHEAD: Duration = Duration::from_secs(180 * 24 * 3600);
/// The same for other certificates.
pub(crate) const WARN_AHEAD: Duration = Duration::from_secs(14 * 24 * 3600);

/// What a certificate is for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum CertificateKind {
    /// A CA of the cluster. Its name is its role.
    Ca,
    /// A coordinator's own.
    Coordinator,
    /// One that the configuration names. Its name is the key.
    File,
}

impl CertificateKind {
    pub(crate) const ALL: [CertificateKind; 3] = [Self::Ca, Self::Coordinator, Self::File];

    /// The name in messages between coordinators.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Ca => "ca",
            Self::Coordinator => "coordinator",
            Self::File => "file",
        }
    }

    pub(crate) fn warn_ahead(self) -> Duration {
        match self {
            Self::Ca => CA_WARN_AHEAD,
            Self::Coordinator | Self::File => WARN_AHEAD,
        }
    }
}

/// A certificate with its dates.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CertificateDates {
    /// What it is for.
    pub kind: CertificateKind,
    /// Which of that kind it is.
    pub name: String,
    /// Its dates.
    pub validity: Validity,
}

/// Whether it is time to warn. A short-lived certificate is renewed by a program, which gets three quarters of its life.
pub(crate) fn ends_soon(validity: Validity, ahead: Duration, now: SystemTime) -> bool {
    let life = validity.not_after.duration_since(validity.not_before);
    now + ahead.min(life.unwrap_or_default() / 4) >= validity.not_after
}

/// The end as words: `ends on 2027-01-31 09:00 UTC, in 12 days`, or `ended on ...`.
pub(crate) fn end_in_words(end: SystemTime, now: SystemTime) -> String {
    let date = jiff::Timestamp::try_from(end).unwrap_or(jiff::Timestamp::MAX);
    let date = date.strftime("%Y-%m-%d %H:%M UTC");
    match end.duration_since(now).map(|left| left.as_secs() / DAY.as_secs()) {
        Err(_) => format!("ended on {date}"),
        Ok(0 | 1) => format!("ends on {date}"),
        Ok(days) => format!("ends on {date}, in {days} days"),
    }
}

/// The dates of the certificate that ends first. A chain needs all of its certificates.
pub(crate) fn first_to_end<'a>(ders: impl Iterator<Item = &'a [u8]>) -> Option<Validity> {
    dates(ders).min_by_key(|validity| validity.not_after)
}

/// The dates of the certificate that ends last. Bundles of authorities often keep ones that nobody uses any more.
pub(crate) fn last_to_end<'a>(ders: impl Iterator<Item = &'a [u8]>) -> Option<Validity> {
    dates(ders).max_by_key(|validity| validity.not_after)
}

/// TLS refuses a malformed certificate when it is used, whatever its dates.
fn dates<'a>(ders: impl Iterator<Item = &'a [u8]>) -> impl Iterator<Item = Validity> {
    ders.filter_map(|der| certs::leaf::validity_of(der).ok())
}

/// The dates of the `cert_file` or `ca_file` of a section. Whoever opens the section reports an unusable file.
pub(crate) fn of_file(section: &str, key: &str, file: &Path) -> Option<CertificateDates> {
    of_pem(section, key, &certs::files::read_public(file).ok()?)
}

/// As [`of_file`], from the file's content.
pub(crate) fn of_pem(section: &str, key: &str, content: &[u8]) -> Option<CertificateDates> {
    let pem = certs::text::pem_text(content);
    let all = certs::tls::certificates(&pem).ok()?;
    let ders = all.iter().map(|der| &der[..]);
    Some(CertificateDates {
        kind: CertificateKind::File,
        name: format!("{section}.{key}"),
        validity: match key {
            "ca_file" => last_to_end(ders)?,
            _ => first_to_end(ders)?,
        },
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ends_soon_leaves_short_lived_certificates_time_for_their_renewal() {
        let day = |days: u32| SystemTime::UNIX_EPOCH + DAY * days;
        let first_warning = |kind: CertificateKind, days| {
            let validity = Validity {
                not_before: day(0),
                not_after: day(days),
            };
            (0..=days).find(|now| ends_soon(validity, kind.warn_ahead(), day(*now)))
        };
        assert_eq!(first_warning(CertificateKind::Ca, 3_652), Some(3_472));
        assert_eq!(first_warning(CertificateKind::File, 90), Some(76));
        assert_eq!(first_warning(CertificateKind::Coordinator, 7), Some(6));
        assert_eq!(
            end_in_words(day(31), day(19)),
            "ends on 1970-02-01 00:00 UTC, in 12 days"
        );
        assert_eq!(end_in_words(day(31), day(32)), "ended on 1970-02-01 00:00 UTC");
    }
}
