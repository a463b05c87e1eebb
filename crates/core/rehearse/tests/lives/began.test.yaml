playbook: began
cases:
  what another playbook gives is its outputs:
    fakes: {child: {output: {score: 80}}}
    expect: {run: succeeded, outputs: {do: block}}
  and they decide:
    fakes: {child: {output: {score: 8}}}
    expect: {run: succeeded, outputs: {do: watch}}
