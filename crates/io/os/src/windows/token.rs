//! Whom a process acts as, and with which privileges.

use std::io;
use std::os::windows::io::{AsRawHandle as _, OwnedHandle};
use std::ptr::{null, null_mut};

use windows_sys::Win32::Foundation::{GetLastError, HANDLE, LUID};
use windows_sys::Win32::Security::Authorization::{ConvertSidToStringSidW, ConvertStringSidToSidW};
use windows_sys::Win32::Security::*;
use windows_sys::Win32::System::SystemServices::SE_GROUP_INTEGRITY;
use windows_sys::Win32::System::Threading::{GetCurrentProcess, OpenProcessToken};

use super::ffi::{Buffer, Local, check, check_code, own, text, text_at, wide};

pub(super) const ADMINISTRATORS: &str = "S-1-5-32-544";
/// Everyone, Authenticated Users, Interactive and Users.
const ORDINARY_GROUPS: [&str; 4] = ["S-1-1-0", "S-1-5-11", "S-1-5-4", "S-1-5-32-545"];
const LOW_INTEGRITY: &str = "S-1-16-4096";

/// The id of an account or a group, such as `S-1-5-18`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Sid(pub String);

impl Sid {
    /// # Safety
    /// The pointer must be that of a SID.
    pub(super) unsafe fn at(sid: PSID) -> io::Result<Sid> {
        let mut written = Local::default();
        // SAFETY: on success, Windows has allocated a text that ends with a zero.
        unsafe {
            check(ConvertSidToStringSidW(sid, (&raw mut written.0).cast()))?;
            Ok(Sid(text_at(written.0.cast())))
        }
    }

    /// Its last number, which identifies it within its domain.
    pub fn relative_id(&self) -> u32 {
        self.0
            .rsplit('-')
            .next()
            .and_then(|number| number.parse().ok())
            .unwrap_or(u32::MAX)
    }

    /// `DOMAIN\name`. This may wait for a domain controller.
    pub fn name(&self) -> io::Result<String> {
        let (sid, mut name, mut domain) = (parse(&self.0)?, [0; 257], [0; 257]);
        // SAFETY: both buffers have the given length.
        check(unsafe {
            LookupAccountSidW(
                null(),
                sid.0,
                name.as_mut_ptr(),
                &mut 257,
                domain.as_mut_ptr(),
                &mut 257,
                &mut 0,
            )
        })?;
        Ok(format!("{}\\{}", text(&domain), text(&name)))
    }
}

/// The access token of a process.
pub struct Token(OwnedHandle);

impl Token {
    /// That of this process, which may be changed.
    pub fn own() -> io::Result<Token> {
        // SAFETY: the call has no arguments.
        Token::open(
            unsafe { GetCurrentProcess() },
            TOKEN_QUERY
                | TOKEN_DUPLICATE
                | TOKEN_IMPERSONATE
                | TOKEN_ADJUST_PRIVILEGES
                | TOKEN_ADJUST_DEFAULT,
        )
    }

    /// That of another process.
    pub fn of(process: &OwnedHandle) -> io::Result<Token> {
        Token::open(process.as_raw_handle(), TOKEN_QUERY)
    }

    pub fn user(&self) -> io::Result<Sid> {
        self.sid(TokenUser)
    }

    pub fn group(&self) -> io::Result<Sid> {
        self.sid(TokenPrimaryGroup)
    }

    pub fn integrity(&self) -> io::Result<Sid> {
        self.sid(TokenIntegrityLevel)
    }

    /// Turns on a privilege, such as `SeBackupPrivilege`. Fails if the token lacks it.
    pub fn enable(&self, privilege: &str) -> io::Result<()> {
        self.adjust(privilege_id(privilege)?, SE_PRIVILEGE_ENABLED)
    }

    /// Gives up all other privileges for good.
    pub fn keep_only(&self, privileges: &[&str]) -> io::Result<()> {
        let kept = privileges
            .iter()
            .map(|name| privilege_id(name))
            .collect::<io::Result<Vec<_>>>()?;
        let answer = self.ask(TokenPrivileges)?;
        // SAFETY: the answer is a count, and as many structures of numbers.
        let held = unsafe { answer.items::<LUID_AND_ATTRIBUTES>(4, answer.first::<u32>() as usize) };
        held.iter()
            .filter(|held| kept.iter().all(|id| id.LowPart != held.Luid.LowPart))
            .try_for_each(|held| self.adjust(held.Luid, SE_PRIVILEGE_REMOVED))
    }

    /// From now on the process cannot change ordinary files, keys of the registry or processes.
    pub fn lower_integrity(&self) -> io::Result<()> {
        let low = parse(LOW_INTEGRITY)?;
        let label = SID_AND_ATTRIBUTES {
            Sid: low.0,
            Attributes: SE_GROUP_INTEGRITY as u32,
        };
        // SAFETY: the label and its SID outlive the call.
        check(unsafe {
            SetTokenInformation(
                self.0.as_raw_handle(),
                TokenIntegrityLevel,
                (&raw const label).cast(),
                size_of_val(&label) as u32,
            )
        })
    }

    /// Runs `work` with only the rights that every user has.
    pub(super) fn as_ordinary_user<T>(&self, work: impl FnOnce() -> T) -> io::Result<T> {
        let groups = ORDINARY_GROUPS
            .into_iter()
            .map(parse)
            .collect::<io::Result<Vec<_>>>()?;
        let listed = Vec::from_iter(groups.iter().map(|sid| SID_AND_ATTRIBUTES {
            Sid: sid.0,
            Attributes: 0,
        }));
        let mut restricted = null_mut();
        // SAFETY: the list has the given length, and the new token has no other owner.
        unsafe {
            check(CreateRestrictedToken(
                self.0.as_raw_handle(),
                DISABLE_MAX_PRIVILEGE,
                0,
                null(),
                0,
                null(),
                listed.len() as u32,
                listed.as_ptr(),
                &mut restricted,
            ))?;
            check(ImpersonateLoggedOnUser(own(restricted)?.as_raw_handle()))?;
        }
        let result = work();
        // SAFETY: the call has no arguments.
        check(unsafe { RevertToSelf() }).map(|()| result)
    }

    fn open(process: HANDLE, access: u32) -> io::Result<Token> {
        let mut token = null_mut();
        // SAFETY: the new handle has no other owner.
        unsafe {
            check(OpenProcessToken(process, access, &mut token))?;
            own(token).map(Token)
        }
    }

    fn ask(&self, class: TOKEN_INFORMATION_CLASS) -> io::Result<Buffer> {
        // SAFETY: the buffer has this size.
        Buffer::fill(|buffer, size, needed| {
            check(unsafe { GetTokenInformation(self.0.as_raw_handle(), class, buffer, size, needed) })
        })
    }

    fn sid(&self, class: TOKEN_INFORMATION_CLASS) -> io::Result<Sid> {
        let answer = self.ask(class)?;
        // SAFETY: each of the callers' classes begins with a pointer to a SID in the same buffer.
        unsafe { Sid::at(answer.first()) }
    }

    fn adjust(&self, id: LUID, attributes: u32) -> io::Result<()> {
        let change = TOKEN_PRIVILEGES {
            PrivilegeCount: 1,
            Privileges: [LUID_AND_ATTRIBUTES {
                Luid: id,
                Attributes: attributes,
            }],
        };
        // SAFETY: the earlier state is not asked for.
        unsafe {
            check(AdjustTokenPrivileges(
                self.0.as_raw_handle(),
                0,
                &change,
                0,
                null_mut(),
                null_mut(),
            ))?;
            // The call also succeeds if the token lacks the privilege.
            check_code(GetLastError())
        }
    }
}

/// Whether this process has the rights of an administrator.
pub fn is_administrator() -> bool {
    let mut is_member = 0;
    // SAFETY: without a token, the call takes that of this thread.
    parse(ADMINISTRATORS)
        .is_ok_and(|group| unsafe { CheckTokenMembership(null_mut(), group.0, &mut is_member) } != 0)
        && is_member != 0
}

fn parse(sid: &str) -> io::Result<Local> {
    let mut parsed = Local::default();
    // SAFETY: the text ends with a zero.
    check(unsafe { ConvertStringSidToSidW(wide(sid).as_ptr(), &mut parsed.0) }).map(|()| parsed)
}

fn privilege_id(name: &str) -> io::Result<LUID> {
    let mut id = LUID::default();
    // SAFETY: the name ends with a zero.
    check(unsafe { LookupPrivilegeValueW(null(), wide(name).as_ptr(), &mut id) }).map(|()| id)
}
