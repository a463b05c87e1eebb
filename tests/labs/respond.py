#!/usr/bin/env python3
"""The responder of a trial, who reads an incident's plan and carries it out. It runs where `cordon` works.

prepare: finds the incident or escalates a notice, and saves the story and the plan.
default: carries out the plan as Cordon has proposed it.
offered: carries out the items that the plan has left out, if their objects are the intruder's.
"""

import argparse
import json
import subprocess
import sys
import time
from collections.abc import Callable
from pathlib import Path

from dump import COMMAND_SECONDS_MAX, Row, ask, cordon, rows_of
from judge import Trial
from outcome import POLL_SECONDS, SETTLING_SECONDS_MAX, read

# The exit codes of `incident contain` for a plan that was made: contained, failed, returned and not contained.
PLAN_CODES = (0, 1, 9, 10)


def main() -> None:
    steps = {"prepare": prepare, "default": run_default, "offered": run_offered}
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("step", choices=steps)
    parser.add_argument("results", type=Path, help="the folder of the scene's results")
    arguments = parser.parse_args()
    steps[arguments.step](arguments.results)


def prepare(results: Path) -> None:
    """Writes no plan if Cordon has neither an incident nor a listed notice."""
    remarks = []
    if not list_incidents():
        notices = read("notice", "list", "--all")["notices"]
        listed = [notice for notice in notices if notice["status"] == "unknown"]
        if not listed:
            return
        heaviest = max(listed, key=lambda notice: notice["weight"])
        cordon("notice", "escalate", str(heaviest["id"]))
        wait_until("the incident", lambda: bool(list_incidents()))
        remarks.append("escalated by hand")
    incident, *others = list_incidents()
    if others:
        remarks.append(f"only {incident} of {len(others) + 1} incidents")

    # The plan that came with the page knows only the beginning of the story.
    wait_until("Cordon's own plan", is_at_rest)
    contain(results, "plan", incident, "--dry-run", "--refresh")
    shown = cordon("incident", "contain", incident, "--dry-run")
    (results / "plan.txt").write_bytes(shown)
    (results / "story.txt").write_bytes(cordon("incident", "story", incident))
    (results / "incident-before.txt").write_bytes(cordon("incident", "show", incident))
    (results / "response.json").write_text(
        json.dumps({"incident": incident, "remarks": remarks, "codes": {}})
    )


def run_default(results: Path) -> None:
    # An item names a process only by its id.
    hosts = {host for item in Trial(results).items for host in item["hosts"]}
    processes = {
        host: rows_of(host, ask(host, {"table": "processes"})) for host in hosts
    }
    (results / "processes.json").write_text(json.dumps(processes))
    carry_out(results, "default")


def run_offered(results: Path) -> None:
    trial = Trial(results)
    wanted = {item["id"] for item in trial.offered_against_intruder()}
    if not wanted:
        return
    wait_until("the examination after the plan", is_at_rest)
    plan = contain(results, "offered-plan", trial.response["incident"], "--dry-run")[1]
    proposed = {item["id"] for item in plan["proposal"]["items"]}
    for item in sorted(wanted - proposed):
        print(f"the item {item} is no longer offered")
    if not wanted & proposed:
        return
    # The attempts to return are in the logs by now. New items that follow from them must not count for the first plan.
    chosen = set(plan["chosen"])
    flags = [f"--include={item}" for item in (wanted & proposed) - chosen]
    flags += [f"--skip={item}" for item in chosen - wanted]
    carry_out(results, "offered", *flags)


def carry_out(results: Path, name: str, *flags: str) -> None:
    response = json.loads((results / "response.json").read_text())
    incident = response["incident"]
    response["codes"][name] = contain(results, name, incident, "--confirm", *flags)[0]
    (results / "response.json").write_text(json.dumps(response))
    shown = cordon("incident", "show", incident)
    (results / f"incident-{name}.txt").write_bytes(shown)


def contain(results: Path, name: str, *arguments: str) -> tuple[int, Row]:
    """Runs `incident contain`, and saves its answer as NAME.json. Returns the exit code and the answer."""
    ended = subprocess.run(
        ["cordon", "-o", "json", "incident", "contain", *arguments],
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        timeout=COMMAND_SECONDS_MAX,
        check=False,
    )
    answer = json.loads(ended.stdout or "{}")
    if ended.returncode not in PLAN_CODES or "proposal" not in answer:
        sys.exit(f"`incident contain` gave no plan, and exited with {ended.returncode}")
    (results / f"{name}.json").write_text(json.dumps(answer, indent=2))
    return ended.returncode, answer


def list_incidents() -> list[str]:
    """Returns the ids of the incidents that notices have opened, the oldest first."""
    notices = read("notice", "list", "--all")["notices"]
    incidents = {notice["incident"] for notice in notices if notice["incident"]}
    return sorted(incidents, key=lambda incident: int(incident.removeprefix("INC-")))


def is_at_rest() -> bool:
    runs = read("run", "list", "--active", "--internal")
    return all(run["playbook"] not in ("trace", "contain-propose") for run in runs)


def wait_until(what: str, is_done: Callable[[], bool]) -> None:
    """Waits for two looks in a row that agree, because a single look can fall between two steps of Cordon's."""
    deadline, was_done = time.monotonic() + SETTLING_SECONDS_MAX, False
    while time.monotonic() < deadline:
        is_done_now = is_done()
        if was_done and is_done_now:
            return
        was_done = is_done_now
        time.sleep(POLL_SECONDS)
    sys.exit(f"gave up on {what}")


if __name__ == "__main__":
    main()
