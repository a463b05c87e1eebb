# url = "https://misp.corp.example". It finds equal values, not the networks that hold an address.
integration: misp
summary: Searches the attributes of a MISP instance
tried_against: No real server. The examples are model-written after the source of the attribute search in MISP 2.5.1.
secrets:
  api_key: {about: an authentication key that may read}
headers: {Authorization: "${secrets.api_key}"}
error_message: ${response.json.message}

preflight:
  steps:
    server: {method: GET, path: /servers/getVersion}
  output: {detail: "MISP ${steps.server.version} accepts the key"}

actions:
  intel.lookup:
    steps:
      found:
        method: POST
        path: /attributes/restSearch
        # MISP splits a bare value at `&&` and `||`, and negates one that begins with `!`.
        json: {returnFormat: json, value: {OR: ["${with.value}"]}, enforceWarninglist: true, includeEventTags: true, limit: 500, page: 1}
        # Warning lists shorten a page after it is cut, so a short page may not be the last.
        pages: {while: size(response.json.response.Attribute) > 0, json: {page: "${pages.count + 1}"}, max: 20}
        # MISP reads `%` at either end as a wildcard, so the values are compared again. A composite value is `first|second`.
        result: >-
          ${response.json.response.Attribute.filter(a,
            with.value.lowerAscii() in [a.value.lowerAscii()] + a.value.lowerAscii().split("|"))}
      for_detection: {result: "${steps.found.exists(a, a.to_ids)}"}
    output:
      verdict: '${steps.for_detection ? "malicious" : size(steps.found) > 0 ? "suspicious" : "unknown"}'
      score: "${steps.for_detection ? 90 : size(steps.found) > 0 ? 30 : 0}"
      tags: ${steps.found.map(a, coalesce(a.Tag, [])).flatten().map(t, t.name).distinct().take(64)}
      last_seen_ms: "${size(steps.found) > 0 ? steps.found.map(a, int(a.timestamp)).max() * 1000 : null}"
      link: '${size(steps.found) > 0 ? call.origin + "/events/view/" + string(steps.found[0].event_id) : null}'

examples:
  an attribute for detection:
    action: intel.lookup
    with: {type: ip, value: 192.0.2.66}
    exchanges:
      - request: {method: POST, path: /attributes/restSearch, headers: {Authorization: <api_key>}, json: {value: {OR: [192.0.2.66]}}}
        response: &listed
          json:
            response:
              Attribute: [{value: 192.0.2.66|443, to_ids: true, event_id: "7", timestamp: "1767225600", Tag: [{name: "tlp:amber"}]}]
      - &last {request: {method: POST, json: {page: 2}}, response: {json: {response: {Attribute: []}}}}
    output: {verdict: malicious, tags: ["tlp:amber"], link: "https://api.example/events/view/7"}
  a match by a wildcard does not count:
    action: intel.lookup
    with: {type: email, value: "%@example.org"}
    exchanges: [{request: {method: POST}, response: *listed}, *last]
    output: {verdict: unknown, score: 0, link: null}
  the key is accepted:
    action: preflight
    exchanges: [{request: {method: GET, path: /servers/getVersion}, response: {json: {version: 2.5.0}}}]
  a URL is not split:
    action: intel.lookup
    with: {type: url, value: &url "http://example.org/?a&&b"}
    exchanges: [{request: {method: POST, json: {value: {OR: [*url]}}}, response: {json: {response: {Attribute: []}}}}]
