# From CACAO 2.0: What changes on the way
# playbook--00000000-0000-4000-8000-000000000004, version 2024-05-02T12:00:00.000Z, by identity--00000000-0000-4000-8000-0000000000aa
# Review if-condition--00000000-0000-4000-8000-00000000006b: a person decides, the condition has no exact translation: Cordon does not know what `action--00000000-0000-4000-8000-000000000069` puts into `__raced__`
# Review if-condition--00000000-0000-4000-8000-00000000006b: the text for people has the name of a variable, not its value: Cordon does not know what `action--00000000-0000-4000-8000-000000000069` puts into `__raced__`
# Review action--00000000-0000-4000-8000-000000000071: a person carries out the command of the type `bash`: the value of `__level__` is only known when it runs, and would be pasted into a script
# Review action--00000000-0000-4000-8000-000000000071: `host.run` does nothing until the policy of an agent allows it
# Review while-condition--00000000-0000-4000-8000-000000000070: a person decides whether to go on, the condition has no exact translation: this comparison means something else in CEL
# Review while-condition--00000000-0000-4000-8000-000000000070: CACAO has no bound for loops: this one ends after `max` rounds
# Review action--00000000-0000-4000-8000-000000000073: a person carries out the command of the type `http-api`: a variable would have to be pasted into the body
# Review action--00000000-0000-4000-8000-000000000073: a person carries out the command of the type `http-api`: `http.call` has no method TRACE
playbook: what-changes-on-the-way
version: 1
info: {description: "What changes on the way"}
inputs:
  level: {type: string, default: low}
  raced: {type: string, default: x}
  hosts_web_server: {type: list<host>, min: 1}   # the agents' ids of: Web server (linux, 10.0.0.1)
targets:
  web_server: {hosts: "${inputs.hosts_web_server}"}
steps:
  # start--00000000-0000-4000-8000-000000000060:
  start00000000:
    delay: 5s
    decide: [{else: {branch: all}}]
  # action--00000000-0000-4000-8000-000000000061: Count
  count:
    needs: [start00000000.done]
    ask: {roles: [soc-analyst], expires: 24h, text: "How many hosts? a $${b}", form: {outcome: {type: {enum: [done, failed]}}, count: {type: int}, level: {type: string}}}
    on_failure: continue
  # if-condition--00000000-0000-4000-8000-000000000063: Many
  many:
    needs: [count]
    when: "steps.count.output.outcome == \"done\""
    decide: [{when: "(steps.count.status == \"succeeded\" ? steps.count.output.count : null) > 10 || 2.0 == 3.0", set: {branch: on_true}}, {else: {branch: on_false}}]
  # action--00000000-0000-4000-8000-000000000064: Level
  level:
    needs: [many]
    when: "steps.many.output.branch == \"on_true\""
    ask: {roles: [soc-analyst], expires: 24h, text: "Which level?", form: {outcome: {type: {enum: [done, failed]}}, level: {type: string}}}
    on_failure: continue
  # parallel--00000000-0000-4000-8000-000000000066: Race
  race:
    needs: [many.done, level.done]
    when: "steps.many.status == \"succeeded\" && !(!(steps.level.status in [\"succeeded\", \"skipped\"]) || (steps.level.status == \"succeeded\" && steps.level.output.outcome == \"failed\"))"
    decide: [{else: {branch: all}}]
  # action--00000000-0000-4000-8000-000000000067: One
  one:
    needs: [race]
    ask: {roles: [soc-analyst], expires: 24h, text: "x?", form: {outcome: {type: {enum: [done, failed]}}, raced: {type: string}}}
    on_failure: continue
  # action--00000000-0000-4000-8000-000000000069: Two
  two:
    needs: [race]
    ask: {roles: [soc-analyst], expires: 24h, text: "Level ${steps.level.status == \"succeeded\" ? steps.level.output.level : (steps.count.status == \"succeeded\" ? steps.count.output.level : inputs.level)}", form: {outcome: {type: {enum: [done, failed]}}, raced: {type: string}}}
    on_failure: continue
  # if-condition--00000000-0000-4000-8000-00000000006b: Who won
  who_won:
    needs: [race.done, one.done, two.done]
    when: "steps.race.status != \"skipped\""
    ask: {roles: [responder], expires: 24h, text: "Does it hold? __raced__:value = 'two'", form: {branch: {type: {enum: [on_true, on_false]}}}}
    on_failure: continue
  # while-condition--00000000-0000-4000-8000-000000000070:
  while_condition00000000_b:
    needs: [who_won.done]
    when: "steps.who_won.status != \"skipped\""
    ask: {roles: [responder], expires: 24h, text: "Does it hold? ${steps.level.status == \"succeeded\" ? steps.level.output.level : (steps.count.status == \"succeeded\" ? steps.count.output.level : inputs.level)} MATCHES 'h.*'", form: {again: {type: bool}}}
    on_failure: continue
  # while-condition--00000000-0000-4000-8000-000000000070:
  while_condition00000000:
    needs: [while_condition00000000_b]
    loop:
      while: "round.index == 0 ? steps.while_condition00000000_b.output.again : steps.while_condition00000000_c.status == \"succeeded\" && steps.while_condition00000000_c.output.again"
      max: 20
      body:
        # action--00000000-0000-4000-8000-000000000071: Lower
        lower:
          ask: {roles: [responder], expires: 24h, text: "By hand, as `bash`: logger ${steps.level.status == \"succeeded\" ? steps.level.output.level : (steps.count.status == \"succeeded\" ? steps.count.output.level : inputs.level)}\nTargets: Web server, 10.0.0.1; Web server, b.example.org", form: {outcome: {type: {enum: [done, failed]}}}}
          on_failure: continue
        # action--00000000-0000-4000-8000-000000000071: Lower
        lower_b:
          needs: [lower]
          when: "steps.lower.output.outcome == \"done\""
          targets: web_server
          do: host.run
          with: {program: "/bin/bash", arguments: ["-c", "logger lower"]}
          on_failure: continue
        # while-condition--00000000-0000-4000-8000-000000000070:
        while_condition00000000_c:
          needs: [lower.done, lower_b.done]
          ask: {roles: [responder], expires: 24h, text: "Does it hold? ${steps.level.status == \"succeeded\" ? steps.level.output.level : (steps.count.status == \"succeeded\" ? steps.count.output.level : inputs.level)} MATCHES 'h.*'", form: {again: {type: bool}}}
          on_failure: continue
  # action--00000000-0000-4000-8000-000000000073: Tell
  tell:
    needs: [while_condition00000000_b.done, while_condition00000000.done]
    when: "steps.while_condition00000000_b.status != \"skipped\""
    do: http.call
    with: {connection: web-server, method: PUT, path: "/tell/${steps.level.status == \"succeeded\" ? steps.level.output.level : (steps.count.status == \"succeeded\" ? steps.count.output.level : inputs.level)}", query: {"n": "${steps.count.status == \"succeeded\" ? steps.count.output.count : null}", m: "é x"}, json: {level: "${steps.level.status == \"succeeded\" ? steps.level.output.level : (steps.count.status == \"succeeded\" ? steps.count.output.level : inputs.level)}", "n": 1}}
  # action--00000000-0000-4000-8000-000000000073: Tell
  tell_b:
    needs: [tell]
    ask: {roles: [responder], expires: 24h, text: "By hand, as `http-api`: POST /raw HTTP/1.1\n[${steps.count.status == \"succeeded\" ? steps.count.output.count : null}]", form: {outcome: {type: {enum: [done]}}}}
  # action--00000000-0000-4000-8000-000000000073: Tell
  tell_c:
    needs: [tell_b]
    ask: {roles: [responder], expires: 24h, text: "By hand, as `http-api`: TRACE /x HTTP/1.1", form: {outcome: {type: {enum: [done]}}}}
  # action--00000000-0000-4000-8000-000000000062: Say so
  say_so:
    needs: [count.done, level.done, many.done]
    when: "(!(steps.count.status in [\"succeeded\", \"skipped\"]) || (steps.count.status == \"succeeded\" && steps.count.output.outcome == \"failed\")) || (!(steps.level.status in [\"succeeded\", \"skipped\"]) || (steps.level.status == \"succeeded\" && steps.level.output.outcome == \"failed\"))"
    ask: {roles: [soc-analyst], expires: 24h, text: "Nobody answered; the level is ${steps.level.status == \"succeeded\" ? steps.level.output.level : (steps.count.status == \"succeeded\" ? steps.count.output.level : inputs.level)}", form: {outcome: {type: {enum: [done, failed]}}}}
    on_failure: continue
