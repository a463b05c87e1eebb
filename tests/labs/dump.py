#!/usr/bin/env python3
"""Writes the tables of a lab's hosts into the file of a scene. It runs where `cordon` works."""

import argparse
import csv
import gzip
import json
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any

Row = dict[str, Any]

FILE_KINDS = ["file_changed", "file_created", "file_read"]
# A query returns the kinds that describe a state, such as `process`, only if it names them.
OTHER_KINDS = [
    "account",
    "address",
    "authorized_key",
    "boot",
    "clock",
    "command",
    "connection",
    "failed_login",
    "file_deleted",
    "gap",
    "history",
    "incoming",
    "job",
    "log_cleared",
    "login",
    "package",
    "piece",
    "process",
    "request",
    "secret_file",
    "service",
    "source",
    "su",
    "sudo",
]
# As far back as a trace looks by default.
PAST_MS = 30 * 86_400_000
COMMAND_SECONDS_MAX = 900
# What a plan asks the hosts besides `timeline` and `files`, with the parameters of each query.
PLAN_TABLES: dict[str, Row] = {
    "accounts": {"equals": {"kind": ["user", "sudo"]}},
    "network": {"equals": {"kind": ["resolver"]}},
    "processes": {"include": ["provenance"]},
    "sockets": {},
    "ssh_keys": {},
}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--to", type=Path, required=True, help="the file to write")
    parser.add_argument("--about", required=True, help="what happens, in one sentence")
    parser.add_argument("--began-ms", type=int, required=True)
    parser.add_argument("--truth", type=Path, help="the truth.tsv of a story")
    parser.add_argument(
        "--private",
        action="append",
        default=[],
        help="a folder of this computer, which the scene then calls /lab",
    )
    parser.add_argument("hosts", nargs="+")
    arguments = parser.parse_args()

    with ThreadPoolExecutor() as pool:
        hosts = list(
            pool.map(lambda name: read_host(name, arguments.began_ms), arguments.hosts)
        )
    scene = {
        "about": arguments.about,
        "began_ms": arguments.began_ms,
        "ended_ms": now_ms(),
        "hosts": hosts,
    }
    if arguments.truth:
        with arguments.truth.open() as lines:
            rows = csv.DictReader(lines, delimiter="\t", quoting=csv.QUOTE_NONE)
            scene["truth"] = list(rows)
        with ThreadPoolExecutor() as pool:
            for host, tables in zip(hosts, pool.map(read_plan_tables, hosts)):
                host["tables"] = tables
        # A plan checks only the hosts of its story, and what is rare depends on the hosts that are compared.
        affected = {
            row["host"] for row in scene["truth"] if row["kind"] in ("entry", "host")
        }
        scene["findings"] = read_findings(sorted(affected) or arguments.hosts)

    text = json.dumps(scene, separators=(",", ":"))
    for private in arguments.private:
        text = text.replace(private, "/lab")
    unfinished = arguments.to.with_name(f".{arguments.to.name}.new")
    unfinished.write_bytes(gzip.compress(text.encode(), compresslevel=9, mtime=0))
    unfinished.replace(arguments.to)


def read_host(name: str, began_ms: int) -> dict[str, Any]:
    """Returns the name, the addresses and the rows of a host. The oldest row is first."""
    past_ms = now_ms() - PAST_MS
    rows = query(name, {"kind": OTHER_KINDS}, past_ms)

    # All files of the image are young, so only the files since the start of the recorder belong to the scene.
    recorder_starts = [
        row["time_ms"]
        for row in rows
        if row["kind"] == "source" and row["source"] == "record"
    ]
    if not recorder_starts:
        sys.exit(f"{name} has no record")
    rows += query(name, {"kind": FILE_KINDS}, min(began_ms, *recorder_starts))

    # The table has the output of a unit only if the query names the unit.
    units = {
        row["service"]
        for row in rows
        if "service" in row and (row["kind"] == "process" or row["source"] == "record")
    }
    output = {"kind": ["service"], "status": ["output"], "service": sorted(units)}
    rows += query(name, output, past_ms)

    unique = {json.dumps(row, sort_keys=True): row for row in rows}
    agent = json.loads(cordon("-o", "json", "agent", "show", name))
    return {
        "name": name,
        "addresses": agent["facts"]["addresses"],
        "rows": sorted(unique.values(), key=lambda row: row["time_ms"]),
    }


def read_plan_tables(host: dict[str, Any]) -> dict[str, list[Row]]:
    """Returns the rows from which a plan is made. Those of files are about each path that the scene has written, renamed or deleted."""
    queries = dict(PLAN_TABLES)
    written = {
        row.get("host_path", row["path"])
        for row in host["rows"]
        if row["kind"] in ("file_changed", "file_created", "file_deleted")
    }
    paths = sorted(path for path in written if path.startswith("/"))
    if paths:
        queries["files"] = {
            "paths": paths,
            "include": ["hash", "provenance"],
            "missing": "allow",
        }
        queries["startup"] = {"equals": {"path": paths}, "include": ["provenance"]}
    return {
        table: rows_of(host["name"], ask(host["name"], {"table": table, **parameters}))
        for table, parameters in queries.items()
    }


def read_findings(hosts: list[str]) -> list[Row]:
    """Returns the output of `check.judge`, which the playbook `contain-propose` passes to the planner."""
    started = json.loads(cordon("-o", "json", "check", *hosts))
    run = json.loads(cordon("-o", "json", "run", "show", started["run_id"], "--tasks"))
    (judged,) = (
        task["output"] for task in run["tasks"] if task["action"] == "check.judge"
    )
    return rows_of("the check", judged | {"rows": judged["findings"]})


def query(
    host: str, equals: dict[str, list[str]], since_ms: int, before_ms: int | None = None
) -> list[Row]:
    """Returns all matching rows, without their empty cells. A query with too many rows is split."""
    parameters = {
        "table": "timeline",
        "equals": equals,
        "changed_since": format_time(since_ms),
    }
    if before_ms is not None:
        parameters["changed_before"] = format_time(before_ms)
    answer = ask(host, parameters)
    is_truncated = (answer.get("whole_list") or answer).get("truncated", False)
    if is_truncated or any(gap["code"] == "too_many" for gap in answer["gaps"]):
        return query_halves(host, equals, since_ms, before_ms)
    return rows_of(host, answer)


def rows_of(host: str, answer: dict[str, Any]) -> list[Row]:
    """Returns all rows of an answer, without their empty cells."""
    whole_list = answer.get("whole_list")
    for gap in answer["gaps"]:
        # Many of the files that a scene has written are gone again.
        if gap["code"] != "not_found":
            print(f"{host} has a gap: {json.dumps(gap)}", file=sys.stderr)
    rows = answer["rows"]
    if whole_list:
        lines = cordon("evidence", "get", whole_list["sha256"], "--to", "-")
        rows = [json.loads(line) for line in lines.splitlines()]
        if len(rows) != whole_list["entries"]:
            sys.exit(f"{host} sent {len(rows)} rows, expected {whole_list['entries']}")
    return [
        {column: cell for column, cell in row.items() if cell is not None}
        for row in rows
    ]


def query_halves(
    host: str, equals: dict[str, list[str]], since_ms: int, before_ms: int | None
) -> list[Row]:
    """Splits a query by its kinds, or by time if it has only one kind."""
    kinds = equals["kind"]
    if len(kinds) > 1:
        first = query(host, equals | {"kind": kinds[::2]}, since_ms, before_ms)
        return first + query(host, equals | {"kind": kinds[1::2]}, since_ms, before_ms)
    middle_ms = (since_ms + (before_ms or now_ms())) // 2
    if middle_ms == since_ms:
        sys.exit(f"{host} has too many rows of the kind {kinds[0]} in one millisecond")
    first = query(host, equals, since_ms, middle_ms)
    return first + query(host, equals, middle_ms, before_ms)


def ask(host: str, parameters: dict[str, Any]) -> dict[str, Any]:
    """Returns the output of one `host.query`, as the agent sent it."""
    words = [
        f"{name}={value if isinstance(value, str) else json.dumps(value)}"
        for name, value in parameters.items()
    ]
    started = cordon("-o", "json", "do", "host.query", host, "--", *words)
    run = cordon("-o", "json", "run", "show", json.loads(started)["run_id"], "--tasks")
    (task,) = json.loads(run)["tasks"]
    if task["status"] != "succeeded":
        sys.exit(f"the query of {host} is {task['status']}: {task['error']}")
    output: dict[str, Any] = task["output"]
    return output


def cordon(*arguments: str) -> bytes:
    """Runs the command, and returns its standard output."""
    ended = subprocess.run(
        ["cordon", *arguments],
        stdin=subprocess.DEVNULL,
        capture_output=True,
        timeout=COMMAND_SECONDS_MAX,
        check=False,
    )
    # The code 9 means that a trace or a check has found something, and 10 that an answer has a gap, which `query` judges.
    if ended.returncode not in (0, 9, 10):
        sys.exit(f"cordon {' '.join(arguments)} failed: {ended.stderr.decode()}")
    return ended.stdout


def format_time(time_ms: int) -> str:
    moment = datetime.fromtimestamp(0, UTC) + timedelta(milliseconds=time_ms)
    return moment.isoformat(timespec="milliseconds").replace("+00:00", "Z")


def now_ms() -> int:
    return time.time_ns() // 1_000_000


if __name__ == "__main__":
    main()
