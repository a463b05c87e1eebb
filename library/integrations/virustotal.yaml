# It only reads reports, and submits nothing for analysis.
integration: virustotal
summary: What the engines of VirusTotal say about an address, domain, URL or file hash
tried_against: No real server. The examples are model-written after docs.virustotal.com, "Errors" and "URL identifiers".
connection:
  url: {about: the address of the API, default: "https://www.virustotal.com"}
calls_per_minute: 4  # The public quota. Set the connection's `calls_per_minute` to that of your plan.
secrets:
  api_key: {about: a key of the API v3}
settings:
  malicious_from: {about: how many engines must agree on the verdict `malicious`, default: 3}
headers: {X-Apikey: "${secrets.api_key}"}
error_message: ${response.json.error.code}

preflight:
  steps:
    report: {method: GET, path: /api/v3/domains/example.com, result: "${response.json.data.id}"}
  output: {detail: the key is accepted}

actions:
  intel.lookup:
    steps:
      kind: {when: with.type == "email", fail: {code: unsupported, message: VirusTotal knows no mail addresses}}
      names:
        result:
          api: {ip: ip_addresses, domain: domains, url: urls, sha256: files}
          page: {ip: ip-address, domain: domain, url: url, sha256: file}
          id: '${with.type == "url" ? base64url(with.value) : with.value}'
      report:
        method: GET
        path: /api/v3/${steps.names.api[with.type]}/${steps.names.id}
        accept: >-  # A name without a public suffix, such as `wiki.corp`, is invalid there.
          response.status == 404 && response.json.error.code == "NotFoundError"
          || response.status == 400 && with.type in ["domain", "url"] && response.json.error.code == "InvalidArgumentError"
        result: "${response.status >= 400 ? null : response.json.data.attributes}"
      votes:
        result: '${steps.report == null ? {"malicious": 0, "suspicious": 0} : steps.report.last_analysis_stats}'
    output:
      # Engines call a new phishing site harmless, so no count of such votes makes it benign.
      verdict: >-
        ${steps.votes.malicious >= settings.malicious_from ? "malicious"
        : steps.votes.malicious + steps.votes.suspicious > 0 ? "suspicious" : "unknown"}
      score: >-
        ${[steps.votes.malicious * 75 / settings.malicious_from + steps.votes.suspicious * 5,
           steps.votes.malicious >= settings.malicious_from ? 100 : 74].min()}
      tags: ${coalesce(steps.report.tags, []).take(64)}
      last_seen_ms: "${has(steps.report.last_analysis_date) ? steps.report.last_analysis_date * 1000 : null}"
      link: https://www.virustotal.com/gui/${steps.names.page[with.type]}/${urlEncode(steps.names.id)}

examples:
  a malicious URL:
    action: intel.lookup
    with: {type: url, value: "https://login.example.org/"}
    exchanges:
      - request: {method: GET, path: /api/v3/urls/aHR0cHM6Ly9sb2dpbi5leGFtcGxlLm9yZy8, headers: {X-Apikey: <api_key>}}
        response: {json: {data: {attributes: {last_analysis_date: 1767225600, last_analysis_stats: {malicious: 9, suspicious: 1}}}}}
    output: {verdict: malicious, score: 100, last_seen_ms: 1767225600000}
  one engine is not enough:
    action: intel.lookup
    with: {type: ip, value: 192.0.2.66}
    exchanges:
      - request: {method: GET, path: /api/v3/ip_addresses/192.0.2.66}
        response: {json: {data: {attributes: {last_analysis_stats: {malicious: 1, suspicious: 0}}}}}
    output: {verdict: suspicious, score: 25}
  no report:
    action: intel.lookup
    with: {type: domain, value: example.org}
    exchanges: [{request: {method: GET}, response: {status: 404, json: {error: {code: NotFoundError}}}}]
    output: {verdict: unknown, score: 0}
  an internal name:
    action: intel.lookup
    with: {type: domain, value: wiki.corp}
    exchanges: [{request: {method: GET}, response: {status: 400, json: {error: {code: InvalidArgumentError}}}}]
    output: {verdict: unknown, score: 0}
  any other bad request is no answer:
    action: intel.lookup
    with: {type: domain, value: example.org}
    exchanges: [{request: {method: GET}, response: {status: 400, json: {error: {code: BadRequestError}}}}]
    error: refused
  the 404 of a proxy is no answer:
    action: intel.lookup
    with: {type: domain, value: example.org}
    exchanges: [{request: {method: GET}, response: {status: 404, body: <html>}}]
    error: not_found
  the key is accepted:
    action: preflight
    exchanges: [{request: {method: GET}, response: {json: {data: {id: example.com}}}}]
