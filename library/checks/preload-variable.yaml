check: preload-variable
title: A variable injects a library
severity: high
technique: T1574.006
why: The library runs inside every program that inherits the variable.
table: startup
where: >-
  provenance != "packaged" && copy_of == null && added != false
  && text.matches(r'\bLD_(PRELOAD|AUDIT)(=| +(DEFAULT|OVERRIDE)=).')
  && (foreign_program != null || !text.matches('lib(jemalloc|tcmalloc|mimalloc|eatmydata)'))
identity: [path, text]
remove: true
fires: {text: export LD_PRELOAD=/usr/lib/x.so}
passes: {text: Environment=LD_PRELOAD=/usr/lib/libjemalloc.so.2}
