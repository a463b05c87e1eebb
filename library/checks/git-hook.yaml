check: git-hook
title: A Git repository has a hook
severity: low
technique: T1546
why: It runs as whoever uses the repository.
table: files
with: {equals: {provenance: [unowned, unknown]}}
where: >-
  path.contains("/.git/hooks/") && "executable" in traits && !path.endsWith(".sample")
inventory: true
remove: true
fires: {provenance: unowned, traits: [executable], path: /srv/a/.git/hooks/pre-commit}
passes: {provenance: unowned, traits: [executable], path: /srv/a/.git/hooks/pre-commit.sample}
