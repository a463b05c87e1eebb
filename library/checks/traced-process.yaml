check: traced-process
title: A process is being traced
severity: medium
technique: T1055.008
why: The tracer can read passwords from the process's memory, and change its code.
table: processes
where: >-
  tracer > 0
advice: Find the tracer in the column `tracer` of `cordon ps`, and end it.
fires: {tracer: 7}
passes: {pid: 7}
