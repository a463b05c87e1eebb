# url = "https://proxy.corp.example:8443", with `token_file`. HAProxy itself serves this API; its configuration is in
# docs/reference/integration-library.md. An entry of its map is "END_IN_UNIX_SECONDS:MARK".
integration: haproxy
summary: Blocks clients in HAProxy until a time that HAProxy keeps
tried_against: HAProxy 2.6. The examples are model-written after its answers.
connection:
  url: {about: "the frontend for Cordon, as https://HOST:8443"}
  token_file: {about: its token}

preflight:
  steps:
    entry: {method: GET, path: /blocks/192.0.2.1}
  output: {detail: "the block list answers; HAProxy's clock shows ${timestamp(steps.entry.now)}"}

actions:
  net.block:
    steps:
      network: &network
        when: with.address.contains("/")
        fail: {code: unsupported, message: "this block list takes single addresses, not networks"}
      mark: {result: "${sha256(call.key).truncate(16)}"}  # A repeated call recognises its own entry.
      before: &before
        method: GET
        path: /blocks/${with.address}
        result: &entry
          now: ${response.json.now}
          until: ${int(response.json.entry.split(":")[0])}
          mark: ${response.json.entry.split(":")[1]}
      entry:  # An existing block is never shortened, and keeps its mark.
        result:
          until: ${[steps.before.until, steps.before.now + int(duration(with.ttl)) + 1].max()}
          mark: "${steps.before.until > steps.before.now ? steps.before.mark : steps.mark}"
      write:
        method: PUT
        path: /blocks/${with.address}
        json: {entry: "${steps.entry.until}:${steps.entry.mark}"}
        result: *entry
      verify: {when: steps.write.until < steps.entry.until, fail: {code: refused, message: HAProxy did not store the entry}}
    output:
      address: ${with.address}
      blocked: true
      was_blocked: ${steps.entry.mark != steps.mark}
      until_ms: ${steps.write.until * 1000}

  net.unblock:
    steps:
      network: *network
      before: *before
      delete:
        method: DELETE
        path: /blocks/${with.address}
        errors: [{when: 'response.json.entry != "0:"', code: refused, message: HAProxy kept the entry}]
    output: {address: "${with.address}", unblocked: true, was_blocked: "${steps.before.until > steps.before.now}"}

examples:
  a new block:
    action: net.block
    with: {address: "2001:db8::1", ttl: 1h}
    exchanges:
      - &none {request: {method: GET}, response: {json: {now: 1767225600, entry: "0:"}}}
      - request: {method: PUT, path: "/blocks/2001:db8::1", json: {entry: "1767229201:c018c41c1afaf2c0"}}
        response: {json: {now: 1767225600, entry: "1767229201:c018c41c1afaf2c0"}}
    output: {blocked: true, was_blocked: false, until_ms: 1767229201000}
  a longer block stays:
    action: net.block
    with: {address: 192.0.2.66, ttl: 1h}
    exchanges:
      - &other {request: {method: GET, path: /blocks/192.0.2.66}, response: {json: {now: 1767225600, entry: "1767312000:5e0b7d94a3c2f681"}}}
      - {request: {method: PUT, json: {entry: "1767312000:5e0b7d94a3c2f681"}}, response: {json: {now: 1767225600, entry: "1767312000:5e0b7d94a3c2f681"}}}
    output: {was_blocked: true, until_ms: 1767312000000}
  a block is lifted:
    action: net.unblock
    with: {address: 192.0.2.66}
    exchanges: [*other, {request: {method: DELETE, path: /blocks/192.0.2.66}, response: {json: {now: 1767225600, entry: "0:"}}}]
    output: {unblocked: true, was_blocked: true}
  it answers: {action: preflight, exchanges: [*none]}
