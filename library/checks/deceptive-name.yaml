check: deceptive-name
title: A name is made to be overlooked
severity: medium
technique: T1036.006
why: It has only dots and blanks, ends in a blank, or has invisible characters.
table: files
with: {equals: {provenance: [unowned, unknown]}}
where: >-
  filename.matches(r'^[. ]+$|^\.\. | $|[\x00-\x1f\x{200b}-\x{200f}\x{202a}-\x{202e}]')
remove: true
fires: {provenance: unowned, filename: ".. "}
passes: {provenance: unowned, filename: .profile}
