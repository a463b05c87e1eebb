# TAXII 2.1 cannot search by value, so each lookup reads the collection. It suits small ones; use `cache` in playbooks.
integration: taxii
summary: Looks a value up among the STIX indicators of a TAXII 2.1 collection
tried_against: medallion 3.0. The examples are model-written after its answers.
connection:
  url: {about: the URL of an API root}
  user: {about: the account, optional: true}
  password_file: {about: its password}
settings:
  collection: {about: the id of the collection}
  accept_unread: {about: "ignores patterns with LIKE or MATCHES, which otherwise make an answer without a match incomplete", default: false}
headers: {Accept: application/taxii+json;version=2.1}
error_message: ${coalesce(response.json.description, response.json.title)}
errors:  # An empty collection is `{}`, so only the type shows that a TAXII server answered.
  - when: response.status < 300 && !coalesce(response.headers["content-type"], "").contains("taxii+json")
    code: bad_answer
    message: the answer is not TAXII; the connection's `url` must be an API root

preflight:
  steps:
    collection:
      method: GET
      path: /collections/${settings.collection}/
      errors: [{when: "!response.json.can_read", code: denied, message: the account cannot read the collection}]
    objects: {method: GET, path: "/collections/${settings.collection}/objects/", query: {"match[type]": indicator, limit: 1}}
  output: {detail: "the collection `${steps.collection.title}` can be read"}

actions:
  intel.lookup:
    steps:
      hosts: {result: "${coalesce(with.hosts, [])}"}
      # A pattern that covers the value has one of these texts. A URL may be within a redirector's link.
      marks:
        result: >-
          ${[with.value.lowerAscii()] + steps.hosts + (with.type != "url" ? []
            : with.value.lowerAscii().replace("%2f", "/").split("//").map(s, s.extract("^[a-z0-9-]+[.][a-z0-9.-]+")).filter(s, s != null))}
      # A network that holds an address begins like it.
      starts: {result: '${steps.hosts.filter(h, canonical("ip", h) != null).map(h, h.extract("^[^.:]*[.:]"))}'}
      found:
        method: GET
        path: /collections/${settings.collection}/objects/
        query: {"match[type]": indicator, limit: 1000}
        pages:
          while: coalesce(response.json.more, false)
          query:
            next: ${coalesce(response.json.next)}
            added_after: '${has(response.json.next) ? null : response.headers["x-taxii-date-added-last"]}'
          max: 1000
        # This only keeps the output small: it drops the patterns that cannot cover the value. Cordon compares the others.
        result: >-
          ${coalesce(response.json.objects, []).filter(i, coalesce(i.pattern_type, "stix") == "stix"
            && [i.pattern.lowerAscii().replace("[.]", ".")].exists(p,
              steps.marks.exists(m, p.contains(m))
              || steps.starts.exists(s, p.contains(s) && (s.endsWith(":") || p.matches("/([0-9]|[12][0-9]|3[01])[^0-9]|[0-9]-[0-9]")))
              || p.matches("[^ -~\\s]|[[({](dot|at|[.@])[])}]|/[0-7]'")
              || !settings.accept_unread && p.matches("value +(like|matches) ")))}
      # An exit node of Tor, for example, is listed without being malicious.
      scored:
        result: >-
          ${steps.found.map(i, {"i": i, "score": [coalesce(i.confidence, 75),
            size(coalesce(i.indicator_types, [])) > 0 && i.indicator_types.all(t, t in ["anonymization", "anomalous-activity"]) ? 50 : 100].min()})}
    output:
      verdict: unknown
      score: 0
      entries: >-
        ${steps.scored.map(s, {
          "indicator": {"type": "indicator", "pattern": s.i.pattern, "revoked": coalesce(s.i.revoked),
            "valid_from": coalesce(s.i.valid_from), "valid_until": coalesce(s.i.valid_until),
            "indicator_types": coalesce(s.i.indicator_types, []) + coalesce(s.i.labels, []).filter(l, l == "benign")},
          "verdict": s.score >= 70 ? "malicious" : "suspicious", "score": s.score, "tags": coalesce(s.i.labels, []).take(12)})}

examples:
  a network on the second page:
    action: intel.lookup
    settings: &settings {collection: 4c1e8f52-73ab-4d09-b6e4-0f9a2d57c381}
    with: {type: ip, value: 192.0.2.66, hosts: [192.0.2.66]}
    exchanges:
      - request: {method: GET, path: /collections/4c1e8f52-73ab-4d09-b6e4-0f9a2d57c381/objects/, query: {"match[type]": indicator}}
        response: {headers: &taxii {Content-Type: application/taxii+json;version=2.1}, json: {more: true, next: &next e07b3a96-2d58-4c1f-8a74-b95c60d1f2e3, objects: []}}
      - request: {method: GET, query: {"match[type]": indicator, next: *next}}
        response:
          headers: *taxii
          json:
            objects:
              - pattern_type: stix
                pattern: "[domain-name:value = 'example.org' OR ipv4-addr:value = '192.0.2.0/24']"
                valid_from: &past "2025-01-01T00:00:00Z"
                confidence: 85
                labels: [brute-force]
    output: {entries: [{verdict: malicious, score: 85, tags: [brute-force]}]}
  only patterns that may cover the value are passed on:
    action: intel.lookup
    settings: *settings
    with: {type: ip, value: 192.0.2.6, hosts: [192.0.2.6]}
    exchanges:
      - request: {method: GET}
        response:
          headers: *taxii
          json:
            objects:
              - {pattern_type: stix, pattern: "[ipv4-addr:value = '192.0.2.6']", revoked: true, valid_until: *past}
              - {pattern_type: stix, pattern: "[ipv4-addr:value = '192.0.2.7/32']"}
              - {pattern_type: yara, pattern: "rule x { strings: $a = \"192.0.2.6\" condition: $a }"}
              - pattern_type: stix
                pattern: "[network-traffic:dst_ref.type = 'ipv4-addr' AND network-traffic:dst_ref.value = '192.0.2.6']"
                indicator_types: [anonymization]
    output: {entries: [{indicator: {revoked: true, valid_until: *past}}, {verdict: suspicious, score: 50}]}
  the collection can be read:
    action: preflight
    settings: *settings
    exchanges:
      - {request: {method: GET, path: /collections/4c1e8f52-73ab-4d09-b6e4-0f9a2d57c381/}, response: {headers: *taxii, json: {title: Bad, can_read: true}}}
      - {request: {method: GET, path: /collections/4c1e8f52-73ab-4d09-b6e4-0f9a2d57c381/objects/}, response: {headers: *taxii, json: {}}}
