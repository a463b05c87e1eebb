#!/usr/bin/env python3
"""Compares the requests of the library's integrations with their makers' descriptions. Exits with 1 if one is wrong."""

import argparse
import sys
from pathlib import Path

from integrations import requests_of
from makers import Aws, CrowdStrike, GitHub, Google, Graph, Maker, NotDescribed, Okta


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("folder", type=Path, help="filled by the script `descriptions`")
    folder = parser.parse_args().folder
    graph = Graph(folder)
    makers: dict[str, Maker] = {
        "aws": Aws(folder),
        "crowdstrike": CrowdStrike(folder),
        "entra-id": graph,
        "github": GitHub(folder),
        "google-workspace": Google(folder),
        "microsoft-365": graph,
        "okta": Okta(folder),
    }
    results = [compare(kind, maker) for kind, maker in makers.items()]
    sys.exit(0 if all(results) else 1)


def compare(kind: str, maker: Maker) -> bool:
    """Prints the result for one integration, and returns whether it is right."""
    faults: dict[str, set[str]] = {}
    left_out: set[str] = set()
    for request in requests_of(kind):
        try:
            found = set(maker.faults(request))
        except NotDescribed:
            left_out.add(str(request))
        else:
            faults.setdefault(str(request), set()).update(found)
    wrong = {name: found for name, found in faults.items() if found}
    right = len(faults) - len(wrong)
    print(f"{kind}: {right} right, {len(wrong)} wrong, {len(left_out)} not described")
    for name, found in sorted(wrong.items()):
        print(f"  {name}: {'; '.join(sorted(found))}")
    return right > 0 and not wrong


if __name__ == "__main__":
    main()
