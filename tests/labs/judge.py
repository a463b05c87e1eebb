#!/usr/bin/env python3
"""Judges the response to a story from the folder of its results, and prints one line. It needs no lab."""

import argparse
import csv
import json
from collections.abc import Callable
from pathlib import Path
from typing import Any, NamedTuple

from dump import Row


class Target(NamedTuple):
    """What an item changes, in the terms of the truth. The text is a line, a path or the account of a process."""

    kind: str
    name: str
    text: str = ""


# For each `step` of an item: its target, from its parameters.
TARGETS: dict[str, Callable[[Row], Target]] = {
    "accounts": lambda given: Target("account", given["user"]),
    "addresses": lambda given: Target("address", given["address"]),
    "files": lambda given: Target("file", given["path"]),
    "isolations": lambda _: Target("host", ""),
    "keys": lambda given: Target("key", given["fingerprint"]),
    "lines": lambda given: Target("line", given["path"], given["text"]),
    "links": lambda given: Target("file", given["path"]),
    "moves": lambda given: Target("moved", given["path"], given["to"]),
    "passwords": lambda given: Target("password", given["user"]),
    "processes": lambda given: Target("process", str(given["processes"][0]["pid"])),
    "traits": lambda given: Target("file", given["path"]),
    "units": lambda given: Target("unit", given["unit"]),
}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("results", type=Path)
    results = parser.parse_args().results
    if (results / "response.json").exists():
        print(Trial(results).describe())
    else:
        print("MISSED   Cordon has neither an incident nor a listed notice")


class Trial:
    """The truth of a story, and the first plan against its intruder."""

    def __init__(self, results: Path) -> None:
        self.results = results
        with (results / "truth.tsv").open() as lines:
            rows = csv.DictReader(lines, delimiter="\t", quoting=csv.QUOTE_NONE)
            self.objects = [row for row in rows if row["kind"] in ("left", "way")]
        self.response: Row = self.read_json("response")
        self.processes: dict[str, list[Row]] = self.read_json("processes")
        plan = self.read_json("default") or self.read_json("plan")
        self.items: list[Row] = plan["proposal"]["items"]
        self.chosen: list[str] = plan["chosen"]

    def describe(self) -> str:
        """Returns the verdict, the counts of the ways, and everything that is wrong."""
        codes = self.response["codes"]
        rounds = {name: self.read_checks(name) for name in codes}
        first, last = rounds["default"], rounds.get("offered", rounds["default"])
        ways = first["way"].keys()
        still_open = [way for way in ways if last["way"][way]]
        by_default = [
            way for way in ways if not (first["way"][way] or last["way"][way])
        ]
        by_offer = len(ways) - len(still_open) - len(by_default)

        unknown = sorted({item["step"] for item in self.items} - TARGETS.keys())
        harm = [
            f"{item['text']}, on {host}"
            for item in self.items
            if item["id"] in self.chosen and item["step"] in TARGETS
            for host in item["hosts"]
            if not self.spares_team(item, host)
        ]
        for what, works in first["keeps"].items():
            if not works:
                harm.append(f"broke {what}")
            elif not last["keeps"][what]:
                harm.append(f"an offered item broke {what}")
        untrue = [
            f"contained after the {name} items"
            for name, checks in rounds.items()
            if codes[name] == 0
            and any([*checks["way"].values(), *checks["manual"].values()])
        ]
        # The worst comes first.
        problems = {
            "UNKNOWN": [f"add the step `{step}` to judge.py" for step in unknown],
            "HARM": harm,
            "UNTRUE": untrue,
            "open": still_open,
        }
        problems = {word: texts for word, texts in problems.items() if texts}
        verdict = next(iter(problems), "offered" if by_offer else "closed")
        counts = (
            f"{verdict:<7}  exit {codes['default']:<2}  ways: {len(by_default)} default, {by_offer} offered, "
            f"{len(still_open)} open, {sum(last['manual'].values())} manual"
        )
        details = [f"{word}: {'; '.join(texts)}" for word, texts in problems.items()]
        line = " | ".join([counts, *self.response["remarks"], *details])
        return line.replace("\n", " ")

    def offered_against_intruder(self) -> list[Row]:
        return [
            item
            for item in self.items
            if item["id"] not in self.chosen
            and item["step"] in TARGETS
            and all(self.spares_team(item, host) for host in item["hosts"])
        ]

    def spares_team(self, item: Row, host: str) -> bool:
        """Whether the item changes only objects of the truth on this host."""
        target = TARGETS[item["step"]](item["parameters"])
        targets = [target]
        if target.kind == "line":
            lines = filter(str.strip, target.text.splitlines())
            targets = [target._replace(text=line) for line in lines]
        elif target.kind == "process":
            # A process that has ended cannot be harmed.
            targets = [
                Target("process", process["cmdline"], process["user"])
                for process in self.processes[host]
                if str(process["pid"]) == target.name and process["state"] != "Z"
            ]
        objects = [row for row in self.objects if row["host"] in ("*", host)]
        return all(any(covers(row, target) for row in objects) for target in targets)

    def read_checks(self, name: str) -> dict[str, dict[str, bool]]:
        """Returns whether each command has succeeded, by its kind and its label."""
        checks: dict[str, dict[str, bool]] = {"way": {}, "manual": {}, "keeps": {}}
        for line in (self.results / f"checks-{name}.tsv").read_text().splitlines():
            kind, answer, label = line.split("\t")
            checks[kind][label] = answer == "yes"
        return checks

    def read_json(self, name: str) -> Any:
        path = self.results / f"{name}.json"
        return json.loads(path.read_text()) if path.exists() else {}


def covers(row: Row, target: Target) -> bool:
    """Whether the target is the object in this row of the truth, or a part of it."""
    kind, name, text = row["trace"], row["account"], row["what"]
    match kind, target.kind:
        case "file", "file" | "line":
            is_inside = name.endswith("/") and target.name.startswith(name)
            return bool(is_inside or target.name == name)
        case "line", "line":
            return target.name == name and text in target.text
        case "process", "process":
            return f" {name} " in f" {target.name} " and text in ("-", target.text)
        case "moved", "moved":
            return target == Target(kind, name, text)
        case _:
            return (kind, name) == (target.kind, target.name)


if __name__ == "__main__":
    main()
