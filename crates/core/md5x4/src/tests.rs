use std::io::{self, ErrorKind, Read};

use md5::{Digest as _, Md5};

use super::{CHUNK_BYTES, Digest, LANES, Lanes};

#[derive(Clone)]
struct Stream {
    number: usize,
    content: Vec<u8>,
    position: usize,
    read_bytes_max: usize,
    /// Returned once, at this position.
    error: Option<(usize, ErrorKind)>,
}

impl Read for Stream {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if let Some((_, kind)) = self.error.take_if(|(at, _)| *at == self.position) {
            return Err(kind.into());
        }
        let end = self.error.map_or(self.content.len(), |(at, _)| at);
        let count = (end - self.position).min(buffer.len()).min(self.read_bytes_max);
        buffer[..count].copy_from_slice(&self.content[self.position..][..count]);
        self.position += count;
        Ok(count)
    }
}

/// Streams of these lengths, each with other bytes.
fn streams(lengths: impl IntoIterator<Item = usize>) -> Vec<Stream> {
    let stream = |(number, length): (usize, usize)| Stream {
        number,
        content: (0..length)
            .map(|at| (at + at / 251 + 37 * number) as u8)
            .collect(),
        position: 0,
        read_bytes_max: usize::MAX,
        error: None,
    };
    lengths.into_iter().enumerate().map(stream).collect()
}

/// Compares each outcome with that of the crate `md-5`, with one to four busy lanes.
#[track_caller]
fn check(streams: &[Stream]) {
    let expected = |stream: &Stream| match stream.error {
        Some((_, kind)) if kind != ErrorKind::Interrupted => Err(kind),
        _ => Ok(Digest::from(Md5::digest(&stream.content))),
    };
    for width in 1..=LANES {
        let mut lanes = Lanes::default();
        let mut waiting = streams.iter().cloned();
        let mut busy = Vec::new();
        loop {
            for stream in waiting.by_ref().take(width - busy.len()) {
                busy.push(stream.number);
                lanes.push(stream);
            }
            assert_eq!(lanes.is_full(), busy.len() == LANES);
            assert_eq!(lanes.oldest().map(|stream| &stream.number), busy.first());
            if busy.is_empty() {
                break;
            }
            if let Some((Stream { number, .. }, outcome)) = lanes.advance() {
                let outcome = outcome.map_err(|error| error.kind());
                assert_eq!(
                    outcome,
                    expected(&streams[number]),
                    "stream {number}, {width} lanes"
                );
                busy.retain(|other| *other != number);
            }
        }
        assert!(lanes.advance().is_none());
    }
}

#[test]
fn digests_are_right_around_the_borders_of_blocks_and_padding() {
    check(&streams(0..=260));
    check(&streams((0..=260).rev()));
}

#[test]
fn digests_are_right_around_the_border_of_a_read() {
    check(&streams(CHUNK_BYTES - 66..=CHUNK_BYTES + 66));
}

#[test]
fn lanes_are_refilled_beside_a_long_stream() {
    let short = (0..40).map(|number| number * number * 7);
    check(&streams(
        [9 * CHUNK_BYTES + 5, 0, 2 * CHUNK_BYTES].into_iter().chain(short),
    ));
}

#[test]
fn short_reads_do_not_change_digests() {
    let mut streams = streams([1000, 120, 3000, 4096, 777, 2000, 3 * CHUNK_BYTES]);
    for (stream, bytes_max) in streams.iter_mut().zip([1, 7, 63, 64, 65, 1000, CHUNK_BYTES - 1]) {
        stream.read_bytes_max = bytes_max;
    }
    check(&streams);
}

#[test]
fn read_error_ends_only_its_stream_and_interruption_ends_none() {
    let length = CHUNK_BYTES + 200;
    for kind in [ErrorKind::Other, ErrorKind::WouldBlock, ErrorKind::Interrupted] {
        for failing in 0..LANES {
            for at in [0, 63, 64, CHUNK_BYTES + 1, length] {
                let mut streams = streams([length; LANES + 1]);
                streams[failing].error = Some((at, kind));
                check(&streams);
            }
        }
    }
}

#[test]
fn advance_reads_an_endless_stream_one_chunk_at_a_time() {
    let mut lanes = Lanes::default();
    lanes.push(io::repeat(0).take(u64::MAX));
    assert!(lanes.advance().is_none());
    assert_eq!(u64::MAX - lanes.oldest().unwrap().limit(), CHUNK_BYTES as u64);
}
