check: starts-calling-address
title: A command or a setting calls a bare public address
severity: medium
technique: T1071
why: Services have names. Implants report to an address, or to a service for anonymous drops.
table: startup
where: >-
  "calls_address" in behaviour
identity: [path, text]
remove: false
advice: If nobody on your team wrote this line, delete it. Otherwise dismiss the finding.
fires: {behaviour: [calls_address]}
passes: {behaviour: [detaches]}
