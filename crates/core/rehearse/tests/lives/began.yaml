playbook: began
version: 1
steps:
  child: {playbook: {name: enrich}, with: {ip: 192.0.2.7}}
  verdict: {needs: [child], decide: [{when: steps.child.output.score > 50, set: {do: block}}, {else: {do: watch}}]}
outputs: {do: "${steps.verdict.output.do}"}
