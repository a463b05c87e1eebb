#!/usr/bin/env python3
"""The team of a trial: takes Cordon's messages as webhooks, notes them, and answers questions through their links."""

import argparse
import json
import re
import ssl
import time
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path
from threading import Timer
from urllib.request import urlopen

LINK = re.compile(r"https://\S+/answers/\S+$")
PAGE = re.compile(r"INC-\d+ \(P\d\)")
READING_SECONDS = 1
REQUEST_SECONDS_MAX = 60


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("port", type=int)
    parser.add_argument("answer", choices=["yes", "no", "nothing"])
    parser.add_argument("messages", type=Path, help="appears once the server listens")
    parser.add_argument("--roots", required=True, help="the cluster's authorities")
    arguments = parser.parse_args()
    tls = ssl.create_default_context(cafile=arguments.roots)

    class Inbox(BaseHTTPRequestHandler):
        def do_POST(self) -> None:
            body = self.rfile.read(int(self.headers["Content-Length"]))
            text = json.loads(body)["text"]
            link = LINK.search(text)
            message = {
                "time": time.time(),
                "to": self.path.lstrip("/"),
                "kind": "question" if link else "page" if PAGE.match(text) else "other",
                "text": text,
            }
            with arguments.messages.open("a") as messages:
                messages.write(json.dumps(message) + "\n")
            self.send_response(200)
            self.end_headers()
            if link and arguments.answer != "nothing":
                Timer(READING_SECONDS, press, [link[0], arguments.answer, tls]).start()

    server = HTTPServer(("127.0.0.1", arguments.port), Inbox)
    arguments.messages.touch()
    server.serve_forever()


def press(link: str, label: str, tls: ssl.SSLContext) -> None:
    """Opens the page of a question, and presses the button with this label."""
    with urlopen(link, timeout=REQUEST_SECONDS_MAX, context=tls) as response:
        page = response.read().decode()
    button = re.search(rf'<button name="(\w+)" value="(\w+)">{label}<', page)
    if not button:
        raise ValueError(f"the question has no button {label}: {page}")
    form = f"{button[1]}={button[2]}".encode()
    urlopen(link, form, timeout=REQUEST_SECONDS_MAX, context=tls).close()


if __name__ == "__main__":
    main()
