# For a gateway that cannot run Cordon's agent. nftables has no HTTP API, so the gateway needs a small service:
#   GET /deny             the output of `nft -j list set ...`
#   PUT /deny/ADDRESS     {"ttl": "3600s", "comment": "..."} adds or replaces the element
#   DELETE /deny/ADDRESS  404 if there is no such element
integration: nftables
summary: Blocks addresses in an nftables set of a gateway, with a timeout that the kernel keeps
tried_against: nftables 1.0 behind the service in tests/testbed/servers/firewall.sh. The examples are model-written after its answers.
connection:
  url: {about: "the service on the gateway, as https://HOST:PORT"}
  token_file: {about: its token}
error_message: ${response.json.error}

preflight:
  steps:
    set: {method: GET, path: /deny, result: "${response.json.nftables.filter(o, has(o.set))[0].set.name}"}
  output: {detail: "the set `${steps.set}` can be read"}

actions:
  net.block:
    steps:
      network: &network
        when: with.address.contains("/")
        fail: {code: unsupported, message: "this set takes single addresses, not networks"}
      mark: {result: "cordon-${sha256(call.key).truncate(16)}"}  # A repeated call recognises its own element.
      seconds: {result: "${[int(duration(with.ttl)), 1].max()}"}
      before: &element  # An element without a timeout or a comment is only its address.
        method: GET
        path: /deny
        result: >-
          ${coalesce(response.json.nftables.filter(o, has(o.set)).map(o, coalesce(o.set.elem, [])).flatten()
            .map(e, coalesce(e.elem, {"val": e})).filter(e, e.val == with.address)[0])}
      write:  # An existing block is never shortened, and keeps its comment.
        when: steps.before == null || coalesce(steps.before.expires, steps.seconds) < steps.seconds
        method: PUT
        path: /deny/${with.address}
        json: {ttl: "${steps.seconds}s", comment: "${steps.before == null ? steps.mark : coalesce(steps.before.comment)}"}
      after: *element
      verify: {when: steps.after == null, fail: {code: refused, message: the address is not in the set}}
    output:
      address: ${with.address}
      blocked: true
      was_blocked: ${steps.before != null && coalesce(steps.before.comment) != steps.mark}
      until_ms: "${has(steps.after.expires) ? call.now_ms + steps.after.expires * 1000 : null}"

  net.unblock:
    steps:
      network: *network
      delete: {method: DELETE, path: "/deny/${with.address}", accept: response.status == 404, result: "${response.status}"}
      after: *element
      verify: {when: steps.after != null, fail: {code: refused, message: the address is still in the set}}
    output: {address: "${with.address}", unblocked: true, was_blocked: "${steps.delete != 404}"}

examples:
  a new block:
    action: net.block
    with: {address: 192.0.2.66, ttl: 1h}
    exchanges:
      - &empty {request: {method: GET, path: /deny}, response: {json: {nftables: [{metainfo: {}}, {set: {name: denied}}]}}}
      - {request: {method: PUT, path: /deny/192.0.2.66, json: {ttl: 3600s}}, response: {json: {address: 192.0.2.66}}}
      - request: {method: GET}
        response: {json: {nftables: [{set: {elem: [{elem: {val: 192.0.2.66, timeout: 3600, expires: 3599}}]}}]}}
    output: {blocked: true, was_blocked: false, until_ms: 1767229199000}
  a permanent block stays permanent:
    action: net.block
    with: {address: 192.0.2.66, ttl: 1h}
    exchanges:
      - &permanent {request: {method: GET}, response: {json: {nftables: [{set: {elem: [192.0.2.66]}}]}}}
      - *permanent
    output: {was_blocked: true, until_ms: null}
  a block that has ended by itself:
    action: net.unblock
    with: {address: 192.0.2.66}
    exchanges: [{request: {method: DELETE, path: /deny/192.0.2.66}, response: {status: 404}}, *empty]
    output: {unblocked: true, was_blocked: false}
  it answers: {action: preflight, exchanges: [*empty]}
