"""Runs a shell command, or standard input, through QEMU's guest agent. Usage: guest.py SOCKET [COMMAND...]"""

import base64
import fcntl
import json
import os
import random
import socket
import sys
import time
from typing import Any


def ask(name: str, arguments: dict[str, object]) -> dict[str, Any]:
    # The port takes one caller at a time, and may still hold answers for an earlier one.
    with open(sys.argv[1] + ".lock", "w") as lock, socket.socket(socket.AF_UNIX) as port:
        fcntl.flock(lock, fcntl.LOCK_EX)
        port.settimeout(int(os.environ.get("VM_PATIENCE", 120)))
        port.connect(sys.argv[1])
        number = random.getrandbits(48)
        port.sendall(json.dumps({"execute": name, "arguments": arguments, "id": number}).encode() + b"\n")
        return next(json.loads(line) for line in port.makefile() if str(number) in line)["return"]


command = " ".join(sys.argv[2:]) or sys.stdin.read()
try:
    pid = ask("guest-exec", {"path": "/bin/bash", "arg": ["-c", command], "capture-output": True})["pid"]
    while not (state := ask("guest-exec-status", {"pid": pid}))["exited"]:
        time.sleep(0.3)
except (OSError, StopIteration, KeyError) as error:
    print(f"vm: the machine does not answer: {error!r}", file=sys.stderr)
    sys.exit(255)
sys.stdout.buffer.write(base64.b64decode(state.get("out-data", "")))
sys.stderr.buffer.write(base64.b64decode(state.get("err-data", "")))
sys.exit(state.get("exitcode", 128 + state.get("signal", 0)))
