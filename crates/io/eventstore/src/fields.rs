//! Visits the fields of a valid JSON object without building it.

/// Ends each name of a path. UTF-8 never contains this byte, so a name with a dot is not mistaken for two.
const NAME_END: u8 = 0xff;
const DEPTH_MAX: usize = 64;

/// Takes a field's path and its JSON text. None: the value is an object, whose fields follow.
pub(crate) type Visit<'v, 'a> = &'v mut dyn FnMut(&[u8], Option<&'a str>);

/// A path as [`walk`] spells it.
pub(crate) fn path_of(names: &[String]) -> Vec<u8> {
    names
        .iter()
        .flat_map(|name| name.bytes().chain([NAME_END]))
        .collect()
}

/// Visits all fields. A list is one value. Returns None if the text is not an object.
pub(crate) fn walk<'a>(json: &'a str, visit: Visit<'_, 'a>) -> Option<()> {
    Walker {
        json,
        at: 0,
        path: Vec::with_capacity(64),
    }
    .object(0, visit)
}

struct Walker<'a> {
    json: &'a str,
    at: usize,
    path: Vec<u8>,
}

impl<'a> Walker<'a> {
    fn object(&mut self, depth: usize, visit: Visit<'_, 'a>) -> Option<()> {
        if self.next_token()? != b'{' || depth > DEPTH_MAX {
            return None;
        }
        self.at += 1;
        let parent = self.path.len();
        while self.next_token()? != b'}' {
            let name = self.value()?;
            match name.contains('\\') {
                true => self
                    .path
                    .extend(serde_json::from_str::<String>(name).ok()?.bytes()),
                false => self
                    .path
                    .extend_from_slice(name.strip_prefix('"')?.strip_suffix('"')?.as_bytes()),
            }
            self.path.push(NAME_END);
            if self.next_token()? == b'{' {
                visit(&self.path, None);
                self.object(depth + 1, visit)?;
            } else {
                let value = self.value()?;
                visit(&self.path, Some(value));
            }
            self.path.truncate(parent);
        }
        self.at += 1;
        Some(())
    }

    /// Skips separators, and returns the byte after them.
    fn next_token(&mut self) -> Option<u8> {
        loop {
            match self.byte()? {
                b' ' | b'\t' | b'\r' | b'\n' | b',' | b':' => self.at += 1,
                byte => return Some(byte),
            }
        }
    }

    fn value(&mut self) -> Option<&'a str> {
        let (start, mut depth) = (self.at, 0usize);
        loop {
            match self.byte()? {
                b' ' | b'\t' | b'\r' | b'\n' | b',' | b':' | b'}' if depth == 0 => {
                    return self.json.get(start..self.at);
                }
                b'"' => self.skip_to_closing_quote()?,
                b'[' | b'{' => depth += 1,
                b']' | b'}' => depth = depth.checked_sub(1)?,
                _ => {}
            }
            self.at += 1;
        }
    }

    fn skip_to_closing_quote(&mut self) -> Option<()> {
        loop {
            self.at += 1 + memchr::memchr2(b'"', b'\\', self.json.as_bytes().get(self.at + 1..)?)?;
            if self.byte()? == b'"' {
                return Some(());
            }
            self.at += 1;
        }
    }

    fn byte(&self) -> Option<u8> {
        self.json.as_bytes().get(self.at).copied()
    }
}
