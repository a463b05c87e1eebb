check: preload-variable
title: A variable injects a library
severity: high
technique: T1574.006
why: The library runs inside every program that inherits the variable.
table: startup
where: >-
  foreign_program != null && text.matches(r'\bLD_(PRELOAD|AUDIT)(=| +(DEFAULT|OVERRIDE)=).')
  && provenance != "packaged" && copy_of == null && added != false
  && !foreign_program.matches(r'^/opt/|^/usr/local/lib/lib(jemalloc|tcmalloc|mimalloc)')
identity: [path, text]
# Loggers and allocators that were built by hand lie there.
doubtful: >-
  foreign_program.matches(r'^/usr/local/lib\w*(/[^./][^/]*)+$')
remove: true
fires: {text: export LD_PRELOAD=/usr/lib/x.so, foreign_program: /usr/lib/x.so}
passes: {text: Environment=LD_PRELOAD=/usr/lib/libjemalloc.so.2}
