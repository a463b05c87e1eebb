integration: misp
summary: Searches the attributes of a MISP instance
tried_against: No real server. The examples are model-written after the source of the attribute search in MISP 2.5.1.
connection:
  url: {about: "the server, as https://HOST"}
secrets:
  api_key: {about: an authentication key that may read}
headers: {Authorization: "${secrets.api_key}"}
error_message: ${response.json.message}

preflight:
  steps:
    server: {method: GET, path: /servers/getVersion}
    search: {method: POST, path: /attributes/restSearch, json: {returnFormat: json, limit: 1, page: 1}, result: "${size(response.json.response.Attribute)}"}
  output: {detail: "MISP ${steps.server.version} lets the key search attributes"}

actions:
  intel.lookup:
    steps:
      hosts: {result: "${coalesce(with.hosts, [])}"}
      # The host and the start of the path, also of a URL within a redirector's link.
      sites:
        result: >-
          ${(with.type == "url" ? with.value.replace("%3A", ":").replace("%2F", "/").split("://") : [])
            .map(s, {"host": s.extract("^(?:[^/?#]*@)?([^/?#&%]+[.:][^/?#&%]+)"), "start": s.extract("^[^/?#]*(/[?#.%]?[\\w~-]+)")})
            .filter(s, s.host != null).take(4)}
      # All that may cover the value: itself, its domains, networks that begin like it, and URLs. `%` is a wildcard.
      values:
        result: >-
          ${([with.value] + steps.hosts
            + steps.hosts.filter(h, canonical("ip", h) != null).map(h, h.extract("^[^.:]*[.:]") + "%/%")
            + steps.sites.map(s, ["", "http://", "https://"].map(scheme,
                [scheme + s.host, scheme + s.host + "/"] + (s.start == null ? [] : [scheme + s.host + s.start + "%"])).flatten()).flatten()
            ).distinct()}
      found:
        method: POST
        path: /attributes/restSearch
        # MISP splits a bare value at `&&` and `||`, and negates one that begins with `!`.
        json: {returnFormat: json, value: {OR: "${steps.values}"}, to_ids: 1, enforceWarninglist: true, includeEventTags: true, limit: 500, page: 1}
        # Warning lists shorten a page after it is cut, so a short page may not be the last.
        pages: {while: size(response.json.response.Attribute) > 0, json: {page: "${pages.count + 1}"}, max: 20}
        # An attribute without `to_ids` is context, such as a victim or a public resolver.
        result: >-
          ${response.json.response.Attribute.filter(a, a.to_ids).map(a, {
            "indicator": {"type": a.type, "value": a.value, "to_ids": true}, "verdict": "malicious", "score": 90,
            "tags": coalesce(a.Tag, []).map(t, t.name).take(12), "last_seen_ms": int(a.timestamp) * 1000,
            "link": call.origin + "/events/view/" + string(a.event_id)})}
    output: {verdict: unknown, score: 0, entries: "${steps.found}"}

examples:
  an attribute for detection:
    action: intel.lookup
    with: {type: ip, value: 192.0.2.66, hosts: [192.0.2.66]}
    exchanges:
      - request: {method: POST, path: /attributes/restSearch, headers: {Authorization: <api_key>}, json: {value: {OR: [192.0.2.66, "192.%/%"]}}}
        response:
          json:
            response:
              Attribute: [{type: ip-dst|port, value: 192.0.2.66|443, to_ids: true, event_id: "48213", timestamp: "1767225600", Tag: [{name: "tlp:amber"}]}]
      - &last {request: {method: POST, json: {page: 2}}, response: {json: {response: {Attribute: []}}}}
    output:
      entries: [{indicator: {value: 192.0.2.66|443}, verdict: malicious, tags: ["tlp:amber"], link: "https://api.example/events/view/48213"}]
  context does not count:
    action: intel.lookup
    with: {type: domain, value: www.example.org, hosts: [www.example.org, example.org]}
    exchanges:
      - request: {method: POST, json: {value: {OR: [www.example.org, example.org]}}}
        response: {json: {response: {Attribute: [{type: domain, value: example.org, to_ids: false}]}}}
      - *last
    output: {verdict: unknown, score: 0, entries: []}
  the key may search:
    action: preflight
    exchanges:
      - {request: {method: GET, path: /servers/getVersion}, response: {json: {version: 2.5.0}}}
      - {request: {method: POST, path: /attributes/restSearch}, response: &nothing {json: {response: {Attribute: []}}}}
  a URL is not split:
    action: intel.lookup
    with: {type: url, value: &url "http://example.org/?a&&b", hosts: [example.org]}
    exchanges:
      - request:
          method: POST
          json:
            value:
              OR: [*url, example.org, example.org/, "example.org/?a%", "http://example.org", "http://example.org/", "http://example.org/?a%",
                   "https://example.org", "https://example.org/", "https://example.org/?a%"]
        response: *nothing
