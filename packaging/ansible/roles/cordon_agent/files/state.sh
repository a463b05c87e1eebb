#!/bin/sh
# Prints this host's kind of package, and the agent's version and id, as JSON. What is missing is empty.
kind=rpm
! command -v apt-get >/dev/null || kind=deb
version=$(cordon-agent --version 2>/dev/null | cut -d' ' -f2)
id=$(cordon-agent check 2>/dev/null | sed 's|.*"agent":"[^"]*/\([^"]*\)".*|\1|')
printf '{"kind": "%s", "version": "%s", "id": "%s"}\n' "$kind" "$version" "$id"
