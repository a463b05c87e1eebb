#!/usr/bin/env python3
"""Replays the public log invictus-ir/o365_dataset through a story and a plan. Exits with 1 if they lack an addition of the intruder."""

import argparse
import json
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

from tenant import Json, Tenant, parameters_of, read_export, server_for, time_of

# A model read the log and chose these: it does not say who is an intruder.
VICTIM = "a.thulile@dutchmasterz.onmicrosoft.com"
INTRUDER = "62.149.20.10"
BEGAN = datetime(2021, 4, 16, 12, 7, tzinfo=UTC)
ENDED = datetime(2021, 4, 16, 12, 16, tzinfo=UTC)
LOG_ENDS = datetime(2021, 4, 17, tzinfo=UTC)
WAIT_SECONDS_MAX = 120


@dataclass(frozen=True)
class Cordon:
    program: Path
    config: Path

    def run(self, *arguments: str) -> subprocess.CompletedProcess[str]:
        command = [str(self.program), "--config", str(self.config), *arguments]
        return subprocess.run(
            command,
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            check=False,
        )

    def text(self, *arguments: str) -> str:
        """The exit code also says what was found, so only a missing output is a failure."""
        result = self.run(*arguments)
        if not result.stdout:
            sys.exit(f"cordon {' '.join(arguments)}: {result.stderr}")
        return result.stdout

    def json(self, *arguments: str) -> Any:
        return json.loads(self.text("-o", "json", *arguments))

    def await_success(self, *arguments: str) -> None:
        deadline = time.monotonic() + WAIT_SECONDS_MAX
        while (result := self.run(*arguments)).returncode != 0:
            if time.monotonic() > deadline:
                sys.exit(f"cordon {' '.join(arguments)}: {result.stderr}")
            time.sleep(1)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("programs", type=Path, help="the folder of Cordon's programs")
    parser.add_argument("data", type=Path, help="the folder of auditrecords.csv")
    parser.add_argument("--port", type=int, default=37400, help="the first of four")
    arguments = parser.parse_args()

    records = read_export(arguments.data / "auditrecords.csv", LOG_ENDS)
    tenant = Tenant(shift=datetime.now(UTC) - LOG_ENDS)
    for record in records:
        tenant.add(record)
    server = server_for(tenant)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    url = f"http://127.0.0.1:{server.server_port}"

    with cluster(arguments.programs, arguments.port, url) as cordon:
        confirm_theft(cordon, tenant, records)
        plan = cordon.run("incident", "contain", "1", "--dry-run")
        print(cordon.text("incident", "story", "1"), plan.stdout, plan.stderr)
        steps = cordon.json("incident", "story", "1")["story"]["steps"]
        ways = cordon.json("incident", "show", "1")["attack"]["ways_back"]
    sys.exit(0 if count(records, steps, ways) else 1)


@contextmanager
def cluster(programs: Path, port: int, graph_url: str) -> Iterator[Cordon]:
    with tempfile.TemporaryDirectory() as folder:
        root = Path(folder) / "cluster"
        member = ["--member", f"c1=127.0.0.1:{port}", "--operator", "responder"]
        init = [str(programs / "cordon"), "init", str(root), "--approvers", "0"]
        subprocess.run([*init, *member], check=True, capture_output=True)
        home = root / "coordinators" / "c1"
        (home / "token").touch(mode=0o600)
        (home / "token").write_text("made-up")
        with (home / "coordinator.toml").open("a") as config:
            for kind in ("entra-id", "microsoft-365"):
                config.write(f'[connections.{kind}]\nkind = "{kind}"\n')
                config.write(f'url = "{graph_url}"\ntoken_file = "token"\n')
        command = [str(programs / "cordon-coordinator"), "--config", config.name]
        with subprocess.Popen(command, stdout=sys.stderr) as process:
            try:
                operator = root / "operators" / "responder" / "config.toml"
                cordon = Cordon(programs / "cordon", operator)
                cordon.await_success("run", "list")
                yield cordon
            finally:
                process.terminate()


def confirm_theft(cordon: Cordon, tenant: Tenant, records: list[Json]) -> None:
    """The export has no alert, so an admin confirms the intruder's first sign-in."""
    first = next(
        record
        for record in records
        if record["UserId"].lower() == VICTIM and record.get("ClientIP") == INTRUDER
    )
    detection = {
        "id": "confirmed",
        "riskEventType": "adminConfirmedUserCompromised",
        "riskState": "confirmedCompromised",
        "detectedDateTime": tenant.shifted(first),
        "userPrincipalName": VICTIM,
        "ipAddress": INTRUDER,
    }
    with tempfile.NamedTemporaryFile("w", suffix=".json") as file:
        json.dump(detection, file)
        file.flush()
        cordon.await_success("event", "send", "--mapping", "entra-id", file.name)
    cordon.await_success("incident", "show", "1")


def words_of_addition(record: Json) -> list[str]:
    """What a way back must name to be about this record. Empty: it is no addition."""
    if record["UserId"].lower() != VICTIM or not BEGAN <= time_of(record) < ENDED:
        return []
    given = parameters_of(record)
    match record["Operation"]:
        case "Add member to role.":
            return [given["Role.DisplayName"], record["ObjectId"]]
        case "Add-MailboxPermission" | "Add-RecipientPermission":
            names = (given["Identity"], given.get("User") or given["Trustee"])
            return [f'"{name.rpartition("/")[2]}"' for name in names]
        case "New-InboxRule":
            return [f'mail rule "{given["Name"]}"']
        case "New-TransportRule":
            return ["mail flow rule"]
        case _:
            return []


def count(records: list[Json], steps: list[Json], ways: list[Json]) -> bool:
    """Prints what story and plan have of the additions, and returns whether that is all."""
    additions = [record for record in records if words_of_addition(record)]
    unused = [way for way in ways if way["status"] == "open"]
    in_story = in_plan = with_item = 0
    for record in additions:
        words = [word.lower() for word in words_of_addition(record)]
        is_told = any(step["source"].endswith(record["Id"]) for step in steps)
        fitting = (
            way for way in unused if all(word in way["text"].lower() for word in words)
        )
        way = next(fitting, None)
        in_story += is_told
        if way is not None:
            unused.remove(way)
            in_plan += 1
            with_item += bool(way["closed_by"])
        if way is None or not is_told:
            print(f"missing: {record['Operation']} {' '.join(words)}")
    print(
        f"Of {len(additions)} additions, {in_story} are in the story, and {in_plan} are"
        f" open ways back. The plan has an item for {with_item}."
    )
    return 0 < len(additions) == in_story == in_plan


if __name__ == "__main__":
    main()
