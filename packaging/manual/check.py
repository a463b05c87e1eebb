"""Fails if a link of the built site leads nowhere. Usage: check.py SITE"""

import sys
from html.parser import HTMLParser
from pathlib import Path
from urllib.parse import unquote, urlsplit


class Page(HTMLParser):
    def __init__(self, path: Path) -> None:
        super().__init__()
        self.anchors = {""}
        self.links: list[str] = []
        self.feed(path.read_text(encoding="utf-8"))

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        for name, value in attrs:
            if value and name == "id":
                self.anchors.add(value)
            elif value and name in ("href", "src") and tag != "base":
                self.links.append(value)


site = Path(sys.argv[1]).resolve()
files = set(site.rglob("*"))
pages = {path: Page(path) for path in sorted(files) if path.suffix == ".html"}
broken = []
for path, page in pages.items():
    for link in page.links:
        url = urlsplit(link)
        target = (path.parent / unquote(url.path)).resolve() if url.path else path
        is_there = unquote(url.fragment) in pages[target].anchors if target in pages else target in files
        if not url.scheme and not is_there:
            broken.append(f"{path.relative_to(site)}: {link}")
if broken:
    sys.exit("these links lead nowhere; correct them, or add their page to docs/SUMMARY.md:\n" + "\n".join(broken))
