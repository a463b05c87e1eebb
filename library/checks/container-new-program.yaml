check: container-new-program
title: A container has a program that is not in its image
severity: medium
technique: T1105
why: Containers get their programs with their image, and intruders bring their own.
containers_only: true
table: files
with: {equals: {provenance: [unowned, unknown]}}
# Java unpacks its libraries when it starts, and some frameworks make all files of their cache executable.
where: >-
  provenance == "unowned" && role == "code" && "executable" in traits && dependency == null
  && !filename.matches(r'\.(so|php|js|py[co])(\.|$)')
remove: false
fires: {provenance: unowned, role: code, traits: [executable], filename: kubectl}
passes: {provenance: unowned, role: code, traits: [executable], filename: libzstd-jni.so}
