//! Any bytes as a script, as code and as settings.

#![no_main]

use behaviour::Language;
use libfuzzer_sys::fuzz_target;

fuzz_target!(|bytes: &[u8]| {
    use Language::*;
    for language in [Shell, Php, Python, JavaScript, OtherScript, Settings, Image] {
        behaviour::of(language, bytes);
    }
    values::redact(&String::from_utf8_lossy(bytes));
});
