check: deceptive-name
title: A name is made to be overlooked
severity: medium
technique: T1036.006
why: The name of the file or of its folder has only dots and blanks, ends in a blank, or has invisible characters.
table: files
with: {equals: {provenance: [unowned, unknown]}}
where: >-
  type != "directory" && path.matches(r'/[. ]+(/|$)|/\.\. | (/|$)|[\x00-\x1f\x{200b}-\x{200f}\x{202a}-\x{202e}]')
  && (role == "code" || !path.matches("^/(home|srv|mnt|media|var/(www|lib))/"))
remove: true
fires: {provenance: unowned, path: "/tmp/.. /a"}
passes: {provenance: unowned, path: /root/.profile}
