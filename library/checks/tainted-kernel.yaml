check: tainted-kernel
title: An unsigned module was loaded, or one was forced
severity: low
technique: T1547.006
why: The mark stays, also if the module has hidden itself since.
table: kernel
where: >-
  kind == "taint" && name in ["E", "F", "R"]
advice: On the host, `journalctl -k -g taint` names the module. Only `systemctl reboot` clears the mark.
fires: {kind: taint, name: E}
passes: {kind: taint, name: W}
