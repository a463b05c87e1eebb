# url = "https://rdap.verisign.com/com/v1": a registry, or a proxy that answers for several. Redirects are not followed.
integration: rdap
summary: When a domain was registered (RFC 9083)
tried_against: nginx 1.22 that serves RDAP documents; no real registry. The examples are model-written.
connection:
  url: {about: "a registry, as https://rdap.verisign.com/com/v1"}
calls_per_minute: 120
headers: {Accept: application/rdap+json}
error_message: ${response.json.title}

preflight:
  steps:
    help: {method: GET, path: /help}
  output: {detail: 'the server speaks ${steps.help.rdapConformance.join(", ")}'}

actions:
  domain.lookup:
    steps:
      registrations:
        method: GET
        path: /domain/${with.domain}
        errors: [{when: 'response.json.objectClassName != "domain"', code: bad_answer, message: the answer is not a domain}]
        # Some registries leave out the zone or the time. The day is enough for an age.
        result: >-
          ${coalesce(response.json.events, []).filter(e, e.eventAction in ["registration", "reregistration"])
            .map(e, unixMillis(coalesce(canonical("timestamp", e.eventDate), e.eventDate.truncate(10) + "T00:00:00Z")))}
    output:
      registered_at_ms: "${size(steps.registrations) > 0 ? steps.registrations.max() : null}"

examples:
  a domain that was registered again is as young as that:
    action: domain.lookup
    with: {domain: example.org}
    exchanges:
      - request: {method: GET, path: /domain/example.org, headers: {Accept: application/rdap+json}}
        response:
          json:
            objectClassName: domain
            events:
              - {eventAction: registration, eventDate: "2001-01-01T00:00:00Z"}
              - {eventAction: reregistration, eventDate: "2026-01-01T00:00:00Z"}
              - {eventAction: expiration, eventDate: "2027-01-01T00:00:00Z"}
    output: {registered_at_ms: 1767225600000}
  a registry that keeps the date to itself:
    action: domain.lookup
    with: {domain: example.org}
    exchanges: [{request: {method: GET}, response: {json: {objectClassName: domain}}}]
    output: {registered_at_ms: null}
  an unknown domain:
    action: domain.lookup
    with: {domain: example.net}
    exchanges: [{request: {method: GET}, response: {status: 404}}]
    error: not_found
  it answers:
    action: preflight
    exchanges: [{request: {method: GET, path: /help}, response: {json: {rdapConformance: [rdap_level_0]}}}]
  dates without a time or a zone:
    action: domain.lookup
    with: {domain: example.org}
    exchanges:
      - request: {method: GET}
        response:
          json:
            objectClassName: domain
            events: [{eventAction: registration, eventDate: "2001-01-01T09:00:00"}, {eventAction: reregistration, eventDate: "2026-01-01"}]
    output: {registered_at_ms: 1767225600000}
