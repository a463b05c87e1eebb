"""Gives one command to QEMU's monitor. Usage: monitor.py SOCKET COMMAND"""

import json
import socket
import sys

with socket.socket(socket.AF_UNIX) as port:
    port.connect(sys.argv[1])
    answers = (answer for answer in map(json.loads, port.makefile()) if "return" in answer or "error" in answer)
    for name, arguments in ("qmp_capabilities", {}), ("human-monitor-command", {"command-line": sys.argv[2]}):
        port.sendall(json.dumps({"execute": name, "arguments": arguments}).encode())
        # A command that worked answers with nothing.
        if any((answer := next(answers)).values()):
            sys.exit(f"vm: {answer}")
