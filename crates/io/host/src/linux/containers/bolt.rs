//! Looks up one value in a database of bbolt, in which containerd keeps its containers.
//!
//! containerd holds the file's lock, which the libraries for this format would wait for. So this reads without it. A page
//! that is written meanwhile can only make a lookup fail, or give a value that its reader refuses.

use std::fs::File;
use std::os::unix::fs::FileExt;

const MAGIC: u32 = 0xed0c_daed;
/// The header of a page, one element of a page, and the header of a bucket all have this size.
const HEADER_BYTES: usize = 16;
const BRANCH_PAGE: u16 = 1;
const PAGE_BYTES_MAX: u64 = 16 << 20;
const DEPTH_MAX: usize = 16;

/// The value of the last key. The keys before it name the buckets that lead there.
pub(super) fn get(file: &File, keys: &[&str]) -> Option<Vec<u8>> {
    let first = read(file, 0, 80)?;
    let page_bytes = u64::from(u32::from_ne_bytes(bytes(&first, 24)?));
    // Transactions write to the two first pages in turn.
    let metas = [first, read(file, page_bytes, 80)?].into_iter();
    let metas = metas.filter(|meta| bytes(meta, 16).map(u32::from_ne_bytes) == Some(MAGIC));
    let newest = metas.max_by_key(|meta| bytes(meta, 64).map(u64::from_ne_bytes))?;
    let read_page = |number: u64| {
        let at = number.checked_mul(page_bytes)?;
        let further = u32::from_ne_bytes(bytes(&read(file, at, HEADER_BYTES as u64)?, 12)?);
        read(file, at, (1 + u64::from(further)) * page_bytes)
    };
    keys.iter().try_fold(newest[32..48].to_vec(), |bucket, key| {
        let mut page = match u64::from_ne_bytes(bytes(&bucket, 0)?) {
            // A small bucket has its page right behind its header.
            0 => bucket.get(HEADER_BYTES..)?.to_vec(),
            root => read_page(root)?,
        };
        for _ in 0..DEPTH_MAX {
            if u16::from_ne_bytes(bytes(&page, 8)?) != BRANCH_PAGE {
                return value_in_leaf(&page, key.as_bytes());
            }
            page = read_page(child_of_branch(&page, key.as_bytes())?)?;
        }
        None
    })
}

/// An element has the offset and the length of its first key, and the number of a page.
fn child_of_branch(page: &[u8], key: &[u8]) -> Option<u64> {
    let first_key =
        |element: &[u8]| Some(element.get(number(element, 0)?..)?.get(..number(element, 4)?)? <= key);
    let element = elements(page)?.rfind(|element| first_key(element) == Some(true))?;
    bytes(element, 8).map(u64::from_ne_bytes)
}

/// An element has flags, the offset and the length of its key, and the length of the value behind that key.
fn value_in_leaf(page: &[u8], key: &[u8]) -> Option<Vec<u8>> {
    elements(page)?.find_map(|element| {
        let (own, rest) = element
            .get(number(element, 4)?..)?
            .split_at_checked(number(element, 8)?)?;
        rest.get(..number(element, 12)?)
            .filter(|_| own == key)
            .map(<[u8]>::to_vec)
    })
}

/// The page from each element on, because its offset counts from there.
fn elements(page: &[u8]) -> Option<impl DoubleEndedIterator<Item = &[u8]>> {
    let count = usize::from(u16::from_ne_bytes(bytes(page, 10)?));
    Some((1..=count).filter_map(|at| page.get(at * HEADER_BYTES..)))
}

fn read(file: &File, at: u64, length: u64) -> Option<Vec<u8>> {
    let mut content = vec![0; Some(length).filter(|length| *length <= PAGE_BYTES_MAX)? as usize];
    file.read_exact_at(&mut content, at).ok().map(|()| content)
}

fn number(content: &[u8], at: usize) -> Option<usize> {
    Some(u32::from_ne_bytes(bytes(content, at)?) as usize)
}

fn bytes<const N: usize>(content: &[u8], at: usize) -> Option<[u8; N]> {
    content.get(at..)?.first_chunk().copied()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// containerd 1.7 wrote it on a node of the test cluster, with one pod.
    const DATABASE: &[u8] = include_bytes!("meta.db.gz");
    const ID: &str = "679f6a219c5bb4f9101a155bb6feceee8119c312b8232667a774d7daa77a6fd4";

    #[test]
    fn values_are_found_and_damaged_pages_only_lose_them() {
        let mut file = tempfile::tempfile().expect("a file");
        let length = std::io::copy(&mut flate2::read::GzDecoder::new(DATABASE), &mut file).expect("unpacks");
        let image = |id| get(&file, &["v1", "k8s.io", "containers", id, "image"]);
        let expected = Some(b"localhost/busybox:1".to_vec());
        assert_eq!((image(ID), image("other")), (expected.clone(), None));
        for at in (0..length)
            .step_by(4096)
            .flat_map(|page| (page..page + 96).step_by(4))
        {
            let before = read(&file, at, 4).expect("reads");
            file.write_all_at(&[0xff; 4], at).expect("writes");
            assert!([&None, &expected].contains(&&image(ID)), "{at}");
            file.write_all_at(&before, at).expect("writes");
        }
    }
}
