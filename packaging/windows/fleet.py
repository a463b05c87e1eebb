"""Three coordinators, a host with Linux and one under Wine, on the loopback of a network namespace."""

import json
import os
import shutil
import subprocess
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any, TypeVar

T = TypeVar("T")
HERE = Path(__file__).resolve().parent
AGENT = r"C:\Program Files\Cordon\cordon-agent.exe"
WAIT_SECONDS = 300


def wait(what: str, condition: Callable[[], T]) -> T:
    deadline = time.monotonic() + WAIT_SECONDS
    while not (result := condition()):
        assert time.monotonic() < deadline, f"it did not happen that {what}"
        time.sleep(0.3)
    return result


def grows(file: Path) -> bool:
    """Whether an implant writes to its file within twenty of its beats."""
    before = file.stat().st_size
    time.sleep(2)
    return file.stat().st_size > before


class Fleet:
    def __init__(self, linux: Path, windows: Path, work: Path) -> None:
        self.linux, self.windows, self.work = linux, windows, work
        self.root = work / "root"
        self.c = self.root / "home/user/.wine/drive_c"
        self.config = self.c / "Program Files/Cordon/agent.toml"
        self.admin = work / "cluster/operators/admin"

    def boot(self, tree: Path) -> None:
        self.run("ip", "link", "set", "lo", "up")
        self.run("hostname", "pc-1")
        for name in ["root", "changes", "overlay"]:
            (self.work / name).mkdir()
        layers = f"lowerdir={tree},upperdir={self.work}/changes,workdir={self.work}/overlay"
        self.run("mount", "-t", "overlay", "-o", layers, "overlay", self.root)
        self.run("mount", "-t", "proc", "proc", self.root / "proc")
        self.run(*self.in_tree("wineserver", "-p"))
        self.run("x86_64-w64-mingw32-windres", HERE / "implant.rc", "version.o")
        self.run("x86_64-w64-mingw32-gcc", HERE / "implant.c", "version.o", "-o", "implant.exe")
        self.run("cc", HERE / "implant.c", "-o", "implant")

        members = [f"--member=c{n}=127.0.0.1:74{n}0" for n in (1, 2, 3)]
        self.run(self.linux / "cordon", "init", "cluster", "--approvers", "0", *members)
        for name in ["c1", "c2", "c3"]:
            self.start_coordinator(name)
        wait("a leader is elected", lambda: self.cordon("status", code=None).get("leader_id"))

    def start_coordinator(self, name: str) -> None:
        self.start(name, self.linux / "cordon-coordinator", "--config", f"cluster/coordinators/{name}/coordinator.toml")

    def start(self, name: str, *command: object) -> subprocess.Popen[bytes]:
        """The process ends with the test's namespace at the latest."""
        with (self.work / f"{name}.log").open("a") as log:
            process = subprocess.Popen(list(map(str, command)), cwd=self.work, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        (self.work / f"{name}.pid").write_text(str(process.pid))
        return process

    def signal(self, name: str, number: int) -> None:
        os.kill(int((self.work / f"{name}.pid").read_text()), number)

    def run(self, *command: object, code: int | None = 0) -> str:
        """Returns the standard output, and keeps the other in `said`. Wine's services would hold a pipe open."""
        out, errors = self.work / "out", self.work / "errors"
        for file in out, errors:
            file.unlink(missing_ok=True)
        with out.open("w") as stdout, errors.open("w") as stderr:
            done = subprocess.run(list(map(str, command)), cwd=self.work, stdin=subprocess.DEVNULL, stdout=stdout, stderr=stderr, timeout=WAIT_SECONDS)
        text, self.said = out.read_text(errors="replace"), errors.read_text(errors="replace")
        assert code in (None, done.returncode), f"{command} ended with {done.returncode}:\n{text[:3000]}\n{self.said}"
        return text

    def in_tree(self, *command: str) -> list[str]:
        variables = "HOME=/home/user USER=user PATH=/usr/bin LANG=C.UTF-8 WINEDEBUG=-all WINEDLLOVERRIDES=mscoree,mshtml="
        return ["chroot", "--userspec=1000:1000", str(self.root), "env", "-i", "-C", "/home/user/.wine/drive_c", *variables.split(), *command]

    def wine(self, *command: str, code: int | None = 0) -> str:
        return self.run(*self.in_tree("wine", *command), code=code)

    def cordon(self, *words: object, code: int | None = 0) -> Any:
        return json.loads(self.run(self.linux / "cordon", "--config", self.admin / "config.toml", "-o", "json", *words, code=code) or "{}")

    def rows(self, *words: object, code: int | None = 0) -> list[dict[str, Any]]:
        lines = self.run(self.linux / "cordon", "--config", self.admin / "config.toml", "-o", "jsonl", *words, code=code)
        return [json.loads(line) for line in lines.splitlines()]

    def put(self, path: str, content: bytes | Path) -> Path:
        """Puts a file or a folder on the drive C:."""
        to = self.c / path
        self.run(*self.in_tree("mkdir", "-p", str(Path(path).parent)))
        if isinstance(content, bytes):
            to.write_bytes(content)
        elif content.is_dir():
            shutil.copytree(content, to, dirs_exist_ok=True)
        else:
            shutil.copy(content, to)
        self.run("chown", "-R", "1000:1000", to)
        return to

    def plant(self, path: str, *words: str) -> Path:
        """Starts an implant on the drive C:, and returns the file that it writes to."""
        self.put(path, self.work / "implant.exe")
        beats = self.c / f"{Path(path).stem}.beats"
        beats.unlink(missing_ok=True)
        self.start("implant", *self.in_tree("wine", "C:\\" + path.replace("/", "\\"), f"C:\\{beats.name}", *words))
        wait("the implant runs", beats.exists)
        return beats

    def online(self) -> set[str]:
        return {agent["id"] for agent in self.rows("agent", "list", "--online")}

    def stop_agent(self) -> None:
        self.wine("net", "stop", "cordon-agent")
        wait("the agent is offline", lambda: "pc-1" not in self.online())

    def start_agent(self) -> None:
        self.wine("net", "start", "cordon-agent")
        wait("the agent is online", lambda: "pc-1" in self.online())

    def configure(self, old: str, new: str) -> None:
        self.stop_agent()
        self.config.write_text(self.config.read_text().replace(old, new))
        self.start_agent()

    def start_run(self, steps: dict[str, Any], hosts: tuple[str, ...] = ("pc-1",)) -> str:
        steps = {name: {"targets": "all", **step} for name, step in steps.items()}
        playbook = {"playbook": "test", "version": 1, "targets": {"all": {"hosts": hosts}}, "steps": steps}
        (self.work / "playbook.yaml").write_text(json.dumps(playbook))
        return self.cordon("run", "start", "playbook.yaml", "--confirm")["run_id"]

    def has_ended(self, run: str) -> bool:
        return self.cordon("run", "show", run, code=None).get("status") in ("succeeded", "failed", "cancelled")

    def tasks(self, run: str, step: str) -> list[dict[str, Any]]:
        wait("the run ends", lambda: self.has_ended(run))
        return [task for task in self.cordon("run", "show", run, "--tasks")["tasks"] if task["step"] == step]

    def sign(self, cordon: Callable[..., Any]) -> None:
        request = wait("a signature is asked for", lambda: self.rows("approval", "list", code=None))[0]["id"]
        cordon("approval", "approve", request, "--reason", "it is the implant", "--digest", cordon("approval", "show", request)["digest"])

    def task(self, action: str, signed: bool = False, **parameters: object) -> dict[str, Any]:
        run = self.start_run({"act": {"do": action, "with": parameters}})
        if signed:
            self.sign(self.cordon)
        return self.tasks(run, "act")[0]

    def do(self, action: str, signed: bool = False, **parameters: object) -> dict[str, Any]:
        task = self.task(action, signed, **parameters)
        assert task["status"] == "succeeded", task
        return task["output"]

    def processes(self, name: str) -> list[dict[str, Any]]:
        listed = self.do("process.list", name=name)["processes"]
        return [{key: one[key] for key in ("pid", "start_ticks", "exe")} for one in sorted(listed, key=lambda one: one["start_ticks"])]
