playbook: loops
fakes: {scan_1_check: {output: {status: 200}}}
cases:
  one: {expect: {run: succeeded}}
