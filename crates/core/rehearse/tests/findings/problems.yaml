playbook: other
fleet:
  A1: {}
  b: {label: x, offline: [{from: 5s, until: 1s}]}
fakes:
  facts: {output: {hostnam: x}}
  verdict: {output: {word: good}}
  hold: {output: {}, error: busy}
  frees: {output: {}}
case: {}
cases:
  empty: {}
  wrong:
    at: yesterday
    fakes:
      facts: {host: c, fault: fire}
      lost: {output: {sent: 3}}
    meanwhile: [{at: 5m}]
    expect:
      steps: {fact: succeeded, hold: done, free: {hosts: {b: {tries: 1}}}}
      outputs: {words: bad}
      asked: [{action: host.isolat}, {host: b}]
      took: {at_most: soon}
  two: {expect: {run: failed, refused: too many hosts}}
