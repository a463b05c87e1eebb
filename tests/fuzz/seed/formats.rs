//! The seeds of the targets `indicators` and `mapping`.

use indicators::List;

use super::office;

const SHEET: &str = r#"<worksheet><sheetData><row r="1"><c r="A1" t="s"><v>0</v></c><c t="inlineStr"><is><t>192.0.2.1</t></is></c></row><row><c><f>A1</f></c><c><v>1.5</v></c></row></sheetData></worksheet>"#;
const WORD: &str = "<w:body><w:p><w:t>a[.]example</w:t></w:p><w:tbl><w:tr><w:tc><w:t>192.0.2.1</w:t></w:tc></w:tr></w:tbl></w:body>";
const LISTS: &[&str] = &[
    "# note\n192.0.2.1 - 192.0.2.9\nC2: hxxp://a[.]example/x y.exe\nSHA256: a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1\na1a1a1a1a1a1a1a1a1a1a1a1a1a1a1a1\n0.0.0.0 b.example\n/tmp/x: Unix.Miner FOUND\n",
    "type,value,to_ids,comment\nip-dst,2001:db8::/32,1,\"a, \"\"b\"\"\"\nfilename,miner,0,a@b.example\n",
    r#"{"indicators": [{"value": "a.example", "revoked": false}, {"md5": "b2b2b2b2b2b2b2b2b2b2b2b2b2b2b2b2"}]}"#,
    r#"{"type": "bundle", "objects": [{"type": "indicator", "pattern": "[file:name = 'x' OR ipv4-addr:value IN ('192.0.2.1')]"}]}"#,
    r#"{"Event": {"Attribute": [{"type": "domain|ip", "value": "a.example|192.0.2.1", "to_ids": true}]}}"#,
    r#"<?xml version="1.0"?><!DOCTYPE r [<!ENTITY e "x">]><r xmlns:t="u"><t:i note='a > b' ip="192&#46;0.2.1"/><!-- c --><value><![CDATA[a.example]]>&e;&amp;</value></r>"#,
    r#"<ioc><IndicatorItem condition="is"><Context search="FileItem/FileName"/><Content type="string">miner</Content></IndicatorItem></ioc>"#,
    "<!DOCTYPE html><html><script>a<b</script><nav>x</nav><p>a&#91;.]example&nbsp;<table><tr><th>Type<th>Value<tr><td rowspan=2>ip<td colspan=2>192.0.2.1</table></html>",
    SHEET,
    WORD,
];

/// A list in each format, and a set.
pub fn lists() -> Vec<Vec<u8>> {
    let mut seeds: Vec<Vec<u8>> = LISTS.iter().map(|text| text.as_bytes().to_vec()).collect();
    let mut list = List::default();
    let workbook = office::workbook(SHEET.as_bytes());
    seeds.extend([
        office::zip(&[("word/document.xml", WORD.as_bytes())]),
        office::zip(&[("a.txt", LISTS[0].as_bytes()), ("b.xlsx", &workbook)]),
        workbook,
    ]);
    for seed in &seeds {
        list.read(seed, &[]).expect("every seed is a valid list");
    }
    seeds.push(list.encode().expect("it is small"));
    seeds
}

/// Each mapping of the library, and each input of its examples, behind the byte that the target expects.
pub fn mappings() -> Vec<Vec<u8>> {
    let mut seeds = Vec::new();
    for (choice, (_, text)) in (0..).zip(mapping::library::all()) {
        seeds.push([&[u8::MAX], text.as_bytes()].concat());
        for example in text.split("\n    input: ").skip(1) {
            let mut lines = example.lines();
            let first = lines.next().filter(|line| !line.starts_with(['|', '>']));
            let block = lines.map_while(|line| line.strip_prefix("      "));
            let input = Vec::from_iter(first.into_iter().chain(block)).join("\n");
            seeds.push([&[choice], input.trim_matches('\'').as_bytes()].concat());
        }
    }
    seeds
}
