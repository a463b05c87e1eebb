check: backdated-file
title: Code or a setting was given the date of an older file
severity: low
technique: T1070.006
why: It was created later than a neighbour whose time of change it has. Intruders do that, and so does `cp -p`.
table: files
with: {equals: {provenance: [unowned, unknown]}}
where: >-
  integrity == "backdated" && provenance == "unowned"
identity: [application, integrity]
remove: false
advice: This names one file of its application. `cordon query files HOST --path FOLDER --depth 20 --where 'integrity == "backdated"'` lists the others.
fires: {provenance: unowned, integrity: backdated}
passes: {provenance: unowned, integrity: intact}
