#!/usr/bin/env python3
"""Compares Cordon's verdicts on Sigma rules with those of pySigma's SQLite back end.

    pip install pysigma pysigma-backend-sqlite
    cargo build -p cordon-rulesets --example verdicts
    compare_with_pysigma.py target/debug/examples/verdicts [FILE_OR_FOLDER...]

Each rule is tested with the events of data/events.jsonl, and with events that are made of its own values, whole and
damaged. Without files it takes data/rules.yml, and writes pySigma's verdicts to data/verdicts.json for `cargo test`.
It exits with 1 if a verdict differs, if only Cordon refuses a rule, or if a rule matched no event or all of them.
"""

import base64
import ipaddress
import json
import random
import re
import sqlite3
import subprocess
import sys
from pathlib import Path

import yaml
from sigma.backends.sqlite import sqliteBackend
from sigma.collection import SigmaCollection

DATA = Path(__file__).parent / "data"
TEXT = "_text"
MADE_EVENTS = 400
# A value cannot be made of a regular expression, so these are tried.
SAMPLES = [
    "x" * 210, "curl -O http://192.0.2.1/a -d x -F y", "https://198.51.100.7/", "ls -lid / -D ", "/home/.hidden",
    "/usr/lib/python3.11/site-packages/", "/mail/tmp/abc123.tar.gz", "-W '41 42' ", "one\nTwo",
]

Event = dict[str, str]


def tests_of(selection: object) -> list[tuple[str, list[str], list[object]]]:
    """The field, modifiers and values of each test in one alternative of a selection."""
    if not isinstance(selection, dict):
        return [(TEXT, ["contains"], [selection])]
    tests = []
    for key, values in selection.items():
        field, *modifiers = key.split("|")
        values = values if isinstance(values, list) else [values]
        tests.append((field or TEXT, modifiers if field else modifiers + ["contains"], values))
    return tests


def example(value: object, modifiers: list[str], dice: random.Random) -> str:
    """A text that probably matches the value."""
    text = str(value).lower() if isinstance(value, bool) else str(value)
    if "re" in modifiers:
        return dice.choice([sample for sample in SAMPLES if re.search(text, sample, re.I | re.M)] or SAMPLES)
    if "cidr" in modifiers:
        return str(ipaddress.ip_network(text)[dice.choice([0, -1])] + dice.choice([0, 0, 1]))
    if {"lt", "lte", "gt", "gte"} & set(modifiers):
        return str(int(text) + dice.choice([-1, 0, 1]))
    fill = {"*": lambda: dice.choice(["", "x", "/a b"]), "?": lambda: "q"}
    text = re.sub(r"\\([*?\\])|[*?]", lambda found: found[1] or fill[found[0]](), text)
    if "base64offset" in modifiers:
        text = dice.choice(["", "a", "ab"]) + text + dice.choice(["", "z"])
    if {"base64", "base64offset"} & set(modifiers):
        text = base64.b64encode(text.encode()).decode()
    return text


def make_event(detection: dict[str, object], dice: random.Random) -> Event:
    pieces: dict[str, list[tuple[int, str]]] = {}
    addresses = {"DestinationIp", "SourceIp"}
    for name, selection in detection.items():
        if name == "condition" or dice.random() < (0.6 if name.startswith("filter") else 0.25):
            continue
        alternative = dice.choice(selection) if isinstance(selection, list) else selection
        for field, modifiers, values in tests_of(alternative):
            for value in values if "all" in modifiers else [dice.choice(values)]:
                if value is None:
                    continue
                text = example(value, modifiers, dice)
                if {"contains", "re"} & set(modifiers):
                    pieces.setdefault(field, []).append((1, text))
                elif "startswith" in modifiers or "endswith" in modifiers:
                    pieces.setdefault(field, []).append((0 if "startswith" in modifiers else 2, text))
                else:
                    pieces[field] = [(1, text)]
    event = {field: " ".join(text for _, text in sorted(texts)) for field, texts in pieces.items()}
    if event and dice.random() < 0.5:
        field = dice.choice(sorted(event))
        text = event.pop(field)
        damaged = dice.choice([text.swapcase(), text[1:], text[:-1], "x" + text, text + "x", "", None])
        # SQLite folds only ASCII. pySigma compares networks by prefixes of text, so it takes `10.0.0.1x` for an address.
        if damaged is not None and (text.isascii() or damaged != text.swapcase()) and field not in addresses:
            event[field] = damaged
    return event


def pysigma_verdicts(rule: str, detection: dict[str, object], events: list[Event]) -> list[bool]:
    backend = sqliteBackend()
    backend.fulltext_field = TEXT
    queries = backend.convert(SigmaCollection.from_yaml(rule))
    kinds = {field: "TEXT" for event in events for field in event} | {TEXT: "TEXT"}
    for selection in (selection for name, selection in detection.items() if name != "condition"):
        for alternative in selection if isinstance(selection, list) else [selection]:
            for field, modifiers, _ in tests_of(alternative):
                kinds[field] = "NUMERIC" if {"lt", "lte", "gt", "gte"} & set(modifiers) else kinds.get(field, "TEXT")
    # SQLite's names of columns ignore case, and Sigma's names of fields do not. The rule's spelling counts.
    used = [field for field in kinds if field == TEXT or any(field in query for query in queries)]
    database = sqlite3.connect(":memory:")
    database.create_function("regexp", 2, lambda pattern, text: text is not None and bool(re.search(pattern, text)))
    columns = ", ".join(f'"{field}" {kinds[field]} COLLATE NOCASE' for field in used)
    database.execute(f"CREATE TABLE logs (_number, {columns})")
    rows = [[number] + [({TEXT: ""} | event).get(field) for field in used] for number, event in enumerate(events)]
    database.executemany(f"INSERT INTO logs VALUES (?{', ?' * len(used)})", rows)
    found = {row[0] for query in queries for row in database.execute(query)}
    return [number in found for number in range(len(events))]


def main(program: str, *paths: str) -> int:
    files = [file for path in map(Path, paths) for file in (sorted(path.rglob("*.yml")) if path.is_dir() else [path])]
    texts = [file.read_text() for file in files or [DATA / "rules.yml"]]
    rules = [rule for text in texts for rule in re.split(r"^---\n", text, flags=re.M) if yaml.safe_load(rule)]
    own_events = [json.loads(line) for line in (DATA / "events.jsonl").read_text().splitlines()]
    cordon = subprocess.Popen([program], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
    recorded, faults, verdicts, matches = {}, 0, 0, 0
    for rule in rules:
        parsed = yaml.safe_load(rule)
        title, dice = parsed["title"], random.Random(parsed["title"])
        events = own_events + [make_event(parsed["detection"], dice) for _ in range(MADE_EVENTS)]
        print(json.dumps({"rule": rule, "events": events}), file=cordon.stdin, flush=True)
        ours, theirs = json.loads(cordon.stdout.readline()), pysigma_verdicts(rule, parsed["detection"], events)
        recorded[title] = [number + 1 for number in range(len(own_events)) if theirs[number]]
        verdicts, matches = verdicts + len(events), matches + sum(theirs)
        if "refused" in ours:
            fault = f"Cordon refuses it: {ours['refused']}"
        elif differing := [(event, own) for event, own, other in zip(events, ours["matches"], theirs) if own != other]:
            fault = f"{len(differing)} verdicts differ; Cordon says {differing[0][1]} to {differing[0][0]}"
        elif len(set(theirs)) == 1:
            fault = f"every verdict is {theirs[0]}, so the comparison shows little"
        else:
            continue
        faults += 1
        print(f"{title}: {fault}")
    if not files:
        lines = (f"  {json.dumps(title)}: {json.dumps(numbers)}" for title, numbers in recorded.items())
        (DATA / "verdicts.json").write_text("{\n" + ",\n".join(lines) + "\n}\n")
    print(f"{len(rules) - faults} of {len(rules)} rules agree, in {verdicts} verdicts with {matches} matches")
    return int(faults > 0 or not rules)


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]) if len(sys.argv) > 1 else __doc__)
