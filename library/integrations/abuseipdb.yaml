integration: abuseipdb
summary: The reputation of an address at AbuseIPDB
tried_against: No real server. The examples are model-written after docs.abuseipdb.com, "CHECK Endpoint".
connection:
  url: {about: the address of the API, default: "https://api.abuseipdb.com"}
secrets:
  api_key: {about: a key of the API v2}
settings:
  max_age_days: {about: how old a report may be, default: 90}
  malicious_from: {about: the lowest score of a malicious address, default: 75}
  suspicious_from: {about: the lowest score of a suspicious address, default: 25}
headers: {Key: "${secrets.api_key}"}
error_message: ${response.json.errors[0].detail}

preflight:
  steps:
    check: {method: GET, path: /api/v2/check, query: {ipAddress: 192.0.2.1}, result: "${response.json.data}"}
  output: {detail: the key is accepted}

actions:
  intel.lookup:
    steps:
      kind: {when: with.type != "ip", fail: {code: unsupported, message: AbuseIPDB knows only addresses}}
      report:
        method: GET
        path: /api/v2/check
        query: {ipAddress: "${with.value}", maxAgeInDays: "${settings.max_age_days}"}
        result: ${response.json.data}
    output:
      verdict: >-
        ${steps.report.abuseConfidenceScore >= settings.malicious_from ? "malicious"
        : steps.report.abuseConfidenceScore >= settings.suspicious_from ? "suspicious" : "unknown"}
      score: ${steps.report.abuseConfidenceScore}
      tags: '${coalesce(steps.report.isTor, false) ? ["tor"] : []}'
      last_seen_ms: "${has(steps.report.lastReportedAt) ? unixMillis(steps.report.lastReportedAt) : null}"
      link: https://www.abuseipdb.com/check/${urlEncode(with.value)}

examples:
  a reported address:
    action: intel.lookup
    with: {type: ip, value: 192.0.2.66}
    exchanges:
      - request: {method: GET, path: /api/v2/check, query: {ipAddress: 192.0.2.66, maxAgeInDays: 90}, headers: {Key: <api_key>}}
        response: {json: {data: {abuseConfidenceScore: 93, isTor: true, lastReportedAt: "2026-01-01T00:00:00+00:00"}}}
    output: {verdict: malicious, score: 93, tags: [tor], last_seen_ms: 1767225600000}
  no reports do not make an address benign:
    action: intel.lookup
    with: {type: ip, value: 192.0.2.1}
    exchanges: &clean [{request: {method: GET}, response: {json: {data: {abuseConfidenceScore: 0, lastReportedAt: null}}}}]
    output: {verdict: unknown, score: 0}
  the quota is used up:
    action: intel.lookup
    with: {type: ip, value: 192.0.2.1}
    exchanges: [{request: {method: GET}, response: {status: 429, headers: {Retry-After: 7200}}}]
    error: {code: rate_limited, retry_after: 2h}
  a domain: {action: intel.lookup, with: {type: domain, value: example.org}, error: unsupported}
  the key is accepted: {action: preflight, exchanges: *clean}
