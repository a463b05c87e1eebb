#!/usr/bin/env python3
"""Waits until Cordon has finished with the scene of a trial, and writes the results. It runs where `cordon` works."""

import argparse
import json
import sys
import time
from pathlib import Path
from typing import Any

from dump import Row, cordon, now_ms

POLL_SECONDS = 2
# Longer than a trace and the silence after a question.
SETTLING_SECONDS_MAX = 900
# Cordon may trace a notice again after half a minute.
TRACE_AGAIN_MS = 32_000
# The statuses of a notice, the worst last.
STATUSES = [
    "tracing",
    "explained",
    "dismissed",
    "unread",
    "unknown",
    "opening",
    "incident",
]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("lab", type=Path, help="gets the files began, ended and status")
    parser.add_argument("results", type=Path, help="has the messages of team.py")
    parser.add_argument("--answer", required=True, help="what team.py answers")
    arguments = parser.parse_args()
    lab, results = arguments.lab, arguments.results

    try:
        is_held = await_end(lab, results, arguments.answer != "nothing")
    finally:
        notices = keep_notices(results)
    pages, questions = messages(results, "page"), messages(results, "question")
    worst = max(
        notices,
        key=lambda notice: (STATUSES.index(notice["status"]), notice["weight"]),
        default=None,
    )
    is_listed = any(notice["status"] == "unknown" for notice in notices)
    if pages:
        seconds = pages[0]["time"] - (lab / "began").stat().st_mtime
        outcome = f"{'HELD' if is_held else 'PAGED'} {seconds:.0f} s"
    elif questions:
        outcome = f"asked {len(questions)}{', listed' if is_listed else ''}"
    elif worst:
        outcome = "listed" if is_listed else "kept"
    else:
        outcome = "silent"
    line = f"{outcome:<15}  {worst['summary']}" if worst else outcome
    (results / "outcome").write_text(line.replace("\n", " "))


def await_end(lab: Path, results: Path, is_answered: bool) -> bool:
    """Returns whether Cordon has paused a process. The scene need not end then."""
    status, was_at_rest = lab / "status", False
    while True:
        time.sleep(POLL_SECONDS)
        is_paged = bool(messages(results, "page"))
        if is_paged and any(task["output"].get("paused") for task in pauses()):
            return True
        if not status.exists():
            continue
        if status.read_text().strip() != "0":
            sys.exit("the scene has failed")
        ended = (lab / "ended").stat().st_mtime
        work = find_work(ended * 1000, is_paged, is_answered)
        # One step of Cordon's follows another after a moment, so a single look can fall between them.
        if was_at_rest and not work:
            return False
        was_at_rest = not work
        if work and time.time() > ended + SETTLING_SECONDS_MAX:
            sys.exit(f"gave up on {work}")


def find_work(ended_ms: float, is_paged: bool, is_answered: bool) -> str | None:
    """Names something that is under way, and can still change the outcome."""
    listed = read("notice", "list", "--all")
    if listed["waiting_hosts"]:
        return "signals that wait for a trace"
    for run in read("run", "list", "--active"):
        # A hold stays active for hours, and so does a question that nobody answers.
        if run["playbook"] == "trace" or (
            run["playbook"] == "ask-colleague" and is_answered
        ):
            return f"the run {run['id']} of {run['playbook']}"
        if run["playbook"] == "hold" and not has_tried_to_pause(run["id"]):
            return f"the hold {run['id']}"
    for notice in listed["notices"]:
        if notice["status"] in ("tracing", "unread", "opening"):
            return f"the notice {notice['id']}, which is {notice['status']}"
        if not is_paged and (notice["incident"] or notice["pages_at_ms"]):
            return f"the page for the notice {notice['id']}"
        if awaits_second_trace(notice, ended_ms):
            return f"the second trace of the notice {notice['id']}"
    return None


def awaits_second_trace(notice: Row, ended_ms: float) -> bool:
    """Whether its trace has not seen the whole scene, and another may follow soon."""
    return (
        notice["status"] in ("explained", "unknown")
        and now_ms() < notice["changed_ms"] + TRACE_AGAIN_MS
        and read("run", "show", notice["trace_run_id"])["created_at_ms"] < ended_ms
    )


def has_tried_to_pause(hold: str) -> bool:
    steps = read("run", "show", hold)["steps"]
    return any(step["name"] == "pause" and step["ended_at_ms"] for step in steps)


def pauses() -> list[Row]:
    """Returns the tasks of holds that have paused processes, or have spared them."""
    runs = read("run", "list", "--internal", "--limit", "1000")
    return [
        task
        for run in runs
        if run["playbook"] == "hold"
        for task in read("run", "show", run["id"], "--tasks")["tasks"]
        if task["action"] == "process.pause" and task["output"]
    ]


def keep_notices(results: Path) -> list[Row]:
    """Writes all notices and their stories into the folder, and returns the notices."""
    listed = read("notice", "list", "--all")
    (results / "notices.json").write_text(json.dumps(listed, indent=2))
    notices: list[Row] = listed["notices"]
    for notice in notices:
        if notice["status"] not in ("tracing", "unread"):
            story = cordon("trace", "--run", notice["trace_run_id"])
            (results / f"story-{notice['id']}.txt").write_bytes(story)
    return notices


def messages(results: Path, kind: str) -> list[Row]:
    # What follows the last line break is still being written.
    lines = (results / "messages.jsonl").read_text().split("\n")[:-1]
    return [message for message in map(json.loads, lines) if message["kind"] == kind]


def read(*arguments: str) -> Any:
    return json.loads(cordon("-o", "json", *arguments))


if __name__ == "__main__":
    main()
