# Every branch of container-response.
playbook: container-response
fleet: {a1: }
inputs: {host: a1, container: shop/web-0}
fakes:
  keep: {output: {pieces: 3}}
  check: {output: {findings: [{check: deleted-program, table: processes, severity: high}]}}
  isolate: {output: {isolated: true}}
  judge: {output: {verdict: found, findings: []}}

cases:
  a sign of high severity cuts the pod off:
    expect: {run: succeeded, asked: [{step: isolate, with: {container: shop/web-0}}], outputs: {outcome: is isolated}}

  a lesser finding leaves it running:
    fakes: {check: {output: {findings: [{check: deleted-program, table: processes, severity: medium}]}}}
    expect: {run: succeeded, steps: {isolate: skipped}, outputs: {outcome: "has no high finding, and is not isolated"}}

  a gap is not taken for clean:
    fakes: {check: {output: {findings: [], gaps: [{path: /proc/containers/shop_web-0, code: not_found}]}}}
    expect: {run: succeeded, outputs: {outcome: "was not fully checked, and is not isolated"}}

  missing evidence and a missing judgement hold no isolation up:
    fakes: {keep: {error: incomplete}, judge: {error: unavailable}}
    expect: {run: succeeded, outputs: {outcome: is isolated}}

  a pod that cannot be cut off fails the run:
    fakes: {isolate: {error: host_network}}
    expect: {run: failed}

  an alert of Falco names the pod:
    event:
      class_uid: 2004
      category_uid: 2
      severity_id: 5
      time: 1767603600000
      device: {hostname: a1}
      finding_info: {title: a new program}
      evidences: [{container: {uid: 679f6a219c5b, name: app}}]
      resources: [{type: Pod, name: web-1, namespace: shop}]
    expect: {run: succeeded, asked: [{step: isolate, with: {container: shop/web-1}}]}

  an escape is not called contained:
    fakes: {check: {output: {findings: [{check: container-escape, table: processes, severity: high}]}}}
    expect: {run: succeeded, outputs: {outcome: "has a process on its node, which is NOT isolated"}}
