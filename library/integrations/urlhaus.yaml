integration: urlhaus
summary: Whether URLhaus knows a URL, host or file from the distribution of malware
tried_against: No real server. The examples are model-written after abuse.ch's scripts for URLs and hashes; hosts and most fields are second-hand.
connection:
  url: {about: the address of the API, default: "https://urlhaus-api.abuse.ch"}
calls_per_minute: 120
secrets:
  api_key: {about: the Auth-Key of an account at abuse.ch}
headers: {Auth-Key: "${secrets.api_key}"}
error_message: ${response.json.query_status}
errors:
  - {when: response.json.query_status == "unknown_auth_key", code: unauthorized}
  - {when: 'response.status < 300 && !(response.json.query_status in ["ok", "no_results"])', code: refused}

preflight:
  steps:
    host: {method: POST, path: /v1/host/, form: {host: example.com}}
  output: {detail: the key is accepted}

actions:
  intel.lookup:
    steps:
      kind: {when: with.type == "email", fail: {code: unsupported, message: URLhaus knows no mail addresses}}
      resource: {result: '${with.type == "url" ? "url" : with.type == "sha256" ? "payload" : "host"}'}
      report:
        method: POST
        path: /v1/${steps.resource}/
        form:
          url: '${steps.resource == "url" ? with.value : null}'
          host: '${steps.resource == "host" ? with.value : null}'
          sha256_hash: '${steps.resource == "payload" ? with.value : null}'
      # Large shared hosts serve malware too. And URLhaus keeps whatever a listed URL served, also harmless files.
      score:
        result: >-
          ${steps.report.query_status == "no_results" ? 0 : steps.resource == "url" ? 100
          : steps.resource == "host" ? (steps.report.urls.exists(u, u.url_status == "online") ? 70 : 30)
          : coalesce(steps.report.signature) != null || double(coalesce(steps.report.virustotal.percent, 0)) >= 10.0 ? 100 : 30}
    output:
      verdict: '${steps.score == 100 ? "malicious" : steps.score > 0 ? "suspicious" : "unknown"}'
      score: ${steps.score}
      tags: ${([coalesce(steps.report.threat, steps.report.signature)] + coalesce(steps.report.tags, [])).filter(t, t != null)}
      link: ${coalesce(steps.report.urlhaus_reference)}

examples:
  a listed URL:
    action: intel.lookup
    with: {type: url, value: "http://example.org/a?b=1&c"}
    exchanges:
      - request: {method: POST, path: /v1/url/, form: {url: "http://example.org/a?b=1&c", host: null}, headers: {Auth-Key: <api_key>}}
        response: {json: {query_status: ok, threat: malware_download, tags: null}}
    output: {verdict: malicious, score: 100, tags: [malware_download]}
  a host that once served malware:
    action: intel.lookup
    with: {type: domain, value: example.org}
    exchanges: [{request: {method: POST, path: /v1/host/}, response: {json: {query_status: ok, urls: [{url_status: offline}]}}}]
    output: {verdict: suspicious, score: 30}
  a file that no scanner knows as malware:
    action: intel.lookup
    with: &file {type: sha256, value: ca978112ca1bbdcafac231b39a23dc4da786eff8147c4e72b9807785afee48bb}
    exchanges: [{request: {method: POST, path: /v1/payload/}, response: {json: {query_status: ok, signature: null, virustotal: null}}}]
    output: {verdict: suspicious, score: 30}
  a file that many scanners detect:
    action: intel.lookup
    with: *file
    exchanges: [{request: {method: POST}, response: {json: {query_status: ok, virustotal: {result: 17 / 69, percent: "24.64"}}}}]
    output: {verdict: malicious, score: 100}
  not listed:
    action: intel.lookup
    with: {type: ip, value: 192.0.2.1}
    exchanges: &nothing [{request: {method: POST}, response: {json: {query_status: no_results}}}]
    output: {verdict: unknown, score: 0}
  an error with the status 200:
    action: intel.lookup
    with: {type: url, value: "ftp://example.org/"}
    exchanges: [{request: {method: POST}, response: {json: {query_status: invalid_url}}}]
    error: {code: refused, message: invalid_url}
  the key is accepted: {action: preflight, exchanges: *nothing}
