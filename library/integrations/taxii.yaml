# url = "https://taxii.corp.example/api1": an API root.
# TAXII 2.1 cannot search by value, so each lookup reads the collection. It suits small ones; use `cache` in playbooks.
integration: taxii
summary: Looks a value up among the STIX indicators of a TAXII 2.1 collection
tried_against: medallion 3.0. The examples are model-written after its answers.
settings:
  collection: {about: the id of the collection}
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
  output: {detail: "the collection `${steps.collection.title}` can be read"}

actions:
  intel.lookup:
    steps:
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
        # A pattern counts if it is comparisons joined by OR, one of which names the value or its network.
        result: >-
          ${coalesce(response.json.objects, []).filter(i,
            coalesce(i.pattern_type) == "stix" && !i.pattern.matches(" (AND|FOLLOWEDBY|REPEATS) ")
            && i.pattern.split(" OR ")
              .map(c, c.extract("(?i)(?:value|SHA-?256'?) *(?:=|ISSUBSET) *'(.*)'")).filter(v, v != null)
              .exists(v, canonical(with.type, v.replace("\\'", "'").replace("\\\\", "\\")) == with.value
                || with.type == "ip" && v.contains("/") && canonical("cidr", v) != null && v.containsIP(with.value)))}
      valid:
        result: >-
          ${steps.found.filter(i, !coalesce(i.revoked, false) && !("benign" in coalesce(i.indicator_types, []))
            && unixMillis(i.valid_from) <= call.now_ms && (!has(i.valid_until) || unixMillis(i.valid_until) > call.now_ms))}
      score: {result: "${([0] + steps.valid.map(i, coalesce(i.confidence, 75))).max()}"}
    output:
      verdict: '${steps.score >= 70 ? "malicious" : size(steps.valid) > 0 ? "suspicious" : "unknown"}'
      score: ${steps.score}
      tags: ${steps.valid.map(i, coalesce(i.labels, [])).flatten().distinct().take(64)}

examples:
  a network on the second page:
    action: intel.lookup
    settings: {collection: c1}
    with: {type: ip, value: 192.0.2.66}
    exchanges:
      - request: {method: GET, path: /collections/c1/objects/, query: {"match[type]": indicator}}
        response: {headers: &taxii {Content-Type: application/taxii+json;version=2.1}, json: {more: true, next: p2, objects: []}}
      - request: {method: GET, query: {"match[type]": indicator, next: p2}}
        response:
          headers: *taxii
          json:
            objects:
              - pattern_type: stix
                pattern: "[domain-name:value = 'example.org' OR ipv4-addr:value = '192.0.2.0/24']"
                valid_from: &past "2025-01-01T00:00:00Z"
                confidence: 85
                labels: [brute-force]
    output: {verdict: malicious, score: 85, tags: [brute-force]}
  revoked, expired, negated and partial matches do not count:
    action: intel.lookup
    settings: {collection: c1}
    with: {type: ip, value: 192.0.2.6}
    exchanges:
      - request: {method: GET}
        response:
          headers: *taxii
          json:
            objects:
              - {pattern_type: stix, valid_from: *past, pattern: "[ipv4-addr:value = '192.0.2.6']", revoked: true}
              - {pattern_type: stix, valid_from: *past, pattern: "[ipv4-addr:value = '192.0.2.6']", valid_until: *past}
              - {pattern_type: stix, valid_from: *past, pattern: "[ipv4-addr:value != '192.0.2.6']"}
              - {pattern_type: stix, valid_from: *past, pattern: "[ipv4-addr:value = '192.0.2.66']"}
              - {pattern_type: stix, valid_from: *past, pattern: "[process:pid = 1] AND [ipv4-addr:value = '192.0.2.6']"}
    output: {verdict: unknown, score: 0}
  the collection can be read:
    action: preflight
    settings: {collection: c1}
    exchanges: [{request: {method: GET, path: /collections/c1/}, response: {headers: *taxii, json: {title: Bad, can_read: true}}}]
