//! Small archives and workbooks, for the seeds and the target `indicators`.

use std::io::{Cursor, Write};

use zip::ZipWriter;
use zip::write::SimpleFileOptions;

pub fn zip(files: &[(&str, &[u8])]) -> Vec<u8> {
    let mut zip = ZipWriter::new(Cursor::new(Vec::new()));
    for (index, (name, content)) in files.iter().enumerate() {
        // Every second file is ZIP64.
        let options = SimpleFileOptions::DEFAULT.large_file(index % 2 == 1);
        zip.start_file(*name, options).expect("names differ");
        zip.write_all(content).expect("it is in memory");
    }
    zip.finish().expect("it is in memory").into_inner()
}

/// A workbook with one sheet and one shared string.
pub fn workbook(sheet: &[u8]) -> Vec<u8> {
    zip(&[
        (
            "xl/workbook.xml",
            br#"<workbook><sheets><sheet name="A" r:id="r1"/></sheets></workbook>"#,
        ),
        (
            "xl/_rels/workbook.xml.rels",
            br#"<Relationships><Relationship Id="r1" Type="/worksheet" Target="worksheets/1.xml"/></Relationships>"#,
        ),
        ("xl/sharedStrings.xml", b"<sst><si><t>a.example</t></si></sst>"),
        ("xl/worksheets/1.xml", sheet),
    ])
}
