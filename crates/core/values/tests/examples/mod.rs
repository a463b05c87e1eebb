//! The examples on which check, trace and triage must agree. The tests of each crate include this file.

#![allow(dead_code, reason = "no crate uses every table")]

use values::AddressKind::{self, *};

pub const ADDRESSES: &[(&str, AddressKind)] = &[
    ("10.0.0.2", Private),
    ("172.31.0.2", Private),
    ("192.168.0.2", Private),
    ("fd00::2", Private),
    ("::ffff:10.0.0.2", Private),
    ("100.64.0.2", Shared),
    ("100.127.255.254", Shared),
    ("169.254.0.2", LinkLocal),
    ("fe80::2", LinkLocal),
    ("127.0.0.2", Loopback),
    ("::1", Loopback),
    ("0.0.0.0", Unspecified),
    ("::", Unspecified),
    ("224.0.0.251", Multicast),
    ("ff02::1", Multicast),
    ("255.255.255.255", Reserved),
    ("100.128.0.2", Public),
    ("172.32.0.2", Public),
    ("203.0.113.66", Public),
    ("2001:db8::2", Public),
];

/// Whether each folder is temporary.
pub const FOLDERS: &[(&str, bool)] = &[
    ("/tmp", true),
    ("/var/tmp", true),
    ("/dev/shm", true),
    ("/dev/mqueue", true),
    ("/run/shm", true),
    ("/run/lock", true),
    ("/var/run/lock", true),
    ("/var/lock", true),
    ("/tmpfiles", false),
    ("/srv/tmp", false),
];

/// Whether each program is a shell.
pub const PROGRAMS: &[(&str, bool)] = &[
    ("sh", true),
    ("ash", true),
    ("bash", true),
    ("dash", true),
    ("ksh", true),
    ("mksh", true),
    ("zsh", true),
    ("csh", true),
    ("tcsh", true),
    ("fish", true),
    ("flush", false),
    ("shred", false),
];

/// Whether each file that is uploaded to a web server is a script.
pub const UPLOADS: &[(&str, bool)] = &[
    ("a.php", true),
    ("a.php3", true),
    ("a.php4", true),
    ("a.php5", true),
    ("a.php7", true),
    ("a.php8", true),
    ("a.phtml", true),
    ("a.pht", true),
    ("a.phar", true),
    ("a.jsp", true),
    ("a.jspx", true),
    ("a.js", false),
    ("a.png", false),
    ("php", false),
];
