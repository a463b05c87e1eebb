//! The three databases in which rpm keeps the headers of installed packages.

use std::collections::BTreeSet;
use std::fs::File;
use std::ops::ControlFlow;

use crate::error::Refusal;
use crate::formats::sqlite::{Database, Value};
use crate::formats::{MALFORMED, RECORD_BYTES_MAX, be_u16, be_u32, le_u16, le_u32, read_at};

/// Takes one header.
pub type Visit<'a> = &'a mut dyn FnMut(&[u8]) -> ControlFlow<()>;

/// `rpmdb.sqlite`, of Fedora and of RHEL from version 9 on.
pub fn sqlite(file: &File, log: Option<&File>, visit: Visit<'_>) -> Result<(), Refusal> {
    Database::open(file, log)?.rows("Packages", |row| match row {
        [_, Value::Bytes(header)] => visit(header),
        _ => visit(&[]),
    })
}

/// `Packages`, a hash table of Berkeley DB, of RHEL up to version 8 and Amazon Linux 2.
pub fn berkeley(file: &File, visit: Visit<'_>) -> Result<(), Refusal> {
    const MAGIC: u32 = 0x0006_1561;
    const PAGE_HEADER_BYTES: usize = 26;
    const HASH_PAGES: [u8; 2] = [2, 13];
    const OVERFLOW_PAGE: u8 = 7;
    const ON_THIS_PAGE: u8 = 1;
    const ON_OVERFLOW_PAGES: u8 = 3;

    let meta = read_at(file, 0, 36)?;
    // The file has the byte order of the machine that made it.
    let is_big_endian = be_u32(&meta, 12)? == MAGIC;
    let u32_at = if is_big_endian { be_u32 } else { le_u32 };
    let u16_at = if is_big_endian { be_u16 } else { le_u16 };
    let (page_bytes, last_page) = (u32_at(&meta, 20)? as usize, u32_at(&meta, 32)?);
    if u32_at(&meta, 12)? != MAGIC || !(512..=65_536).contains(&page_bytes) {
        return Err(MALFORMED);
    }
    let read = |number: u32, bytes| read_at(file, u64::from(number) * page_bytes as u64, bytes);
    // Each overflow page is used once. This also ends the loops of a damaged file.
    let mut used = BTreeSet::new();
    let mut overflows = 0;
    for number in 1..=last_page {
        let kind = read(number, PAGE_HEADER_BYTES)?[25];
        overflows += usize::from(kind == OVERFLOW_PAGE);
        if !HASH_PAGES.contains(&kind) {
            continue;
        }
        let page = read(number, page_bytes)?;
        let offset = |index: usize| u16_at(&page, PAGE_HEADER_BYTES + 2 * index).map(usize::from);
        for pair in 0..usize::from(u16_at(&page, 20)?) / 2 {
            let (key_at, value_at) = (offset(2 * pair)?, offset(2 * pair + 1)?);
            // The key 0 holds the number of the next package.
            if u32_at(&page, key_at + 1)? == 0 {
                continue;
            }
            let header = match page.get(value_at..key_at).ok_or(MALFORMED)? {
                [ON_THIS_PAGE, header @ ..] => header.to_vec(),
                value @ [ON_OVERFLOW_PAGES, ..] => {
                    let (mut next, total) = (u32_at(value, 4)?, u32_at(value, 8)? as usize);
                    if total > RECORD_BYTES_MAX {
                        return Err("too_large");
                    }
                    let mut header = Vec::new();
                    while header.len() < total {
                        if !used.insert(next) {
                            return Err(MALFORMED);
                        }
                        let part = read(next, page_bytes)?;
                        let bytes = part[PAGE_HEADER_BYTES..].get(..usize::from(u16_at(&part, 22)?));
                        header
                            .extend_from_slice(bytes.filter(|_| part[25] == OVERFLOW_PAGE).ok_or(MALFORMED)?);
                        next = u32_at(&part, 16)?;
                    }
                    header
                }
                _ => return Err(MALFORMED),
            };
            if visit(&header).is_break() {
                return Ok(());
            }
        }
    }
    // A damaged page of the table looks like a free one, but nothing leads to the headers of its packages.
    match overflows == used.len() {
        true => Ok(()),
        false => Err(MALFORMED),
    }
}

/// `Packages.db`, rpm's own format, of SUSE.
pub fn ndb(file: &File, visit: Visit<'_>) -> Result<(), Refusal> {
    const PAGE_BYTES: usize = 4096;
    const HEADER_BYTES: usize = 32;
    const BLOCK_BYTES: usize = 16;

    let header = read_at(file, 0, HEADER_BYTES)?;
    if !header.starts_with(b"RpmP") || le_u32(&header, 4)? != 0 {
        return Err(MALFORMED);
    }
    let slots = read_at(
        file,
        0,
        (le_u32(&header, 12)? as usize).saturating_mul(PAGE_BYTES),
    )?;
    for slot in slots.get(HEADER_BYTES..).ok_or(MALFORMED)?.chunks(BLOCK_BYTES) {
        if !slot.starts_with(b"Slot") {
            return Err(MALFORMED);
        }
        let at = u64::from(le_u32(slot, 8)?) * BLOCK_BYTES as u64;
        if at == 0 {
            continue;
        }
        let head = read_at(file, at, BLOCK_BYTES)?;
        if !head.starts_with(b"BlbS") || head[4..8] != slot[4..8] {
            return Err(MALFORMED);
        }
        if visit(&read_at(
            file,
            at + BLOCK_BYTES as u64,
            le_u32(&head, 12)? as usize,
        )?)
        .is_break()
        {
            break;
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::FileExt;

    use super::*;

    #[test]
    fn berkeley_refuses_an_overflow_page_that_leads_to_itself() {
        let file = tempfile::tempfile().unwrap();
        file.set_len(3 * 512).unwrap();
        // The file claims four billion pages. Its one header has two bytes, from page 2 on, which holds one.
        let meta = [(12, 0x0006_1561), (20, 512), (32, u32::MAX)];
        let hash = [
            (20, 2),
            (25, 13),
            (26, 112),
            (28, 100),
            (100, 3),
            (104, 2),
            (108, 2),
            (113, 1),
        ];
        let overflow = [(16, 2), (22, 1), (25, 7)];
        for (page, numbers) in (0..).zip([&meta[..], &hash, &overflow]) {
            for (at, number) in numbers {
                file.write_all_at(&number.to_le_bytes(), page * 512 + at).unwrap();
            }
        }
        assert_eq!(berkeley(&file, &mut |_| ControlFlow::Break(())), Err(MALFORMED));
    }
}
