"""SigmaHQ's rules for Windows must load, match the logs of their regression data, and not match changed copies."""

import json
import re
from collections.abc import Iterator
from pathlib import Path, PureWindowsPath
from typing import Any

import yaml
from fleet import Fleet

PROCESS_RULES_MIN = 1170


def check(f: Fleet, checkout: Path) -> None:
    folder = checkout / "rules/windows"
    assert publish(f, folder / "process_creation") >= PROCESS_RULES_MIN
    publish(f, folder)
    texts = (file.read_text() for file in folder.rglob("*.yml"))
    rules = {re.findall(r"^id: (\S+)", text, re.MULTILINE)[0]: text for text in texts}

    logs, expected = f.work / "evtx", set()
    logs.mkdir()
    for log in (checkout / "regression_data/rules/windows").rglob("*.evtx"):
        about = yaml.safe_load(log.with_name("info.yml").read_text())
        rule, name = yaml.safe_load(rules[about["rule_metadata"][0]["id"]]), f"{log.parent.name}.{log.name}"
        (logs / name).write_bytes(log.read_bytes())
        (logs / f"changed.{name}").write_bytes(change(log, rule))
        expected.add((name, rule["title"]))
    assert expected, f"{checkout} has no regression data"
    f.put("evtx", logs)

    for host, place in [("web-1", logs), ("pc-1", r"C:\evtx")]:
        scan = ["sigma=ruleset://windows", "within=3650d", "max_cpu=100%", "max_matches=10000", f"logs={place}"]
        found = {(PureWindowsPath(row["path"]).name, row["rule"]) for row in f.rows("do", "host.scan", host, "--", *scan, code=None)}
        wrong = found & {(f"changed.{name}", title) for name, title in expected}
        print(f"{host}: {len(expected & found)} of {len(expected)} logs match their rule, and {len(wrong)} changed copies do")
        assert expected <= found and not wrong, (expected - found, wrong, f.said)


def publish(f: Fleet, folder: Path) -> int:
    """Returns how many rules load."""
    total = len(list(folder.rglob("*.yml")))
    loaded = total - len(f.cordon("ruleset", "publish", folder.name.replace("_", "-"), folder)["refused"])
    print(f"{folder.name}: {loaded} of {total} rules load")
    return loaded


def change(log: Path, rule: dict[str, Any]) -> bytes:
    """The log with other letters and digits in the fields that the rule selects by."""
    selections = [value for name, value in rule["detection"].items() if not name.startswith("filter")]
    fields = {name.split("|")[0] for name, _ in leaves(selections)}
    content = log.read_bytes()
    if fields <= {"", "EventID"}:
        # A record of Sysmon has its number twice in a row, as the task and as the event.
        number = dict(leaves(selections))["EventID"]
        return content.replace(number.to_bytes(2, "little") * 2, b"\xff\0" * 2)
    values = {value for name, value in leaves(list(events(log.parent))) if name.replace(" ", "") in fields and isinstance(value, str)}
    # A shorter text could also be a part of the log's structure.
    for value in sorted((value for value in values if len(value) > 3), key=len, reverse=True):
        content = content.replace(value.encode("utf-16le"), re.sub(r"[0-9A-Za-z\x80-\uffff]", "q", value).encode("utf-16le"))
    return content


def events(folder: Path) -> Iterator[Any]:
    """The regression data has the records of each log as JSON too, one after the other."""
    text = "".join(file.read_text("utf-8-sig") for file in folder.glob("*.json"))
    while text := text.lstrip():
        event, end = json.JSONDecoder().raw_decode(text)
        text = text[end:]
        yield event


def leaves(value: Any, name: str = "") -> Iterator[tuple[str, Any]]:
    if isinstance(value, dict):
        for key, inner in value.items():
            yield from leaves(inner, name if key == "#text" else key)
    elif isinstance(value, list):
        for inner in value:
            yield from leaves(inner, name)
    else:
        yield name, value
