# Judges a reported mail and removes its copies. `cordon demo phishing` runs it; docs/guides/stories.md lists its settings.
playbook: phishing-response
version: 14
info: {attack: [T1566], category: phishing, impact: 40, tlp: green, owner: soc, description: Judges a reported mail and removes its copies}
triggers:
  - submission: phishing-report   # from a mailbox, a web form or the API
    dedupe: {key: "${event.email.message_uid}", window: 24h}
inputs:
  message: {type: artifact, media: message/rfc822, from: "${event.raw}", max_bytes: 50MiB}
  reporter: {type: email, from: "${event.reporter}"}
limits: {timeout: 24h}        # no limit on concurrency: a refused run would be a lost report
let:
  mail: steps.parse.output
  is_ambiguous: coalesce(mail.ambiguous, false)
  deceptive_urls: coalesce(mail.deceptive_urls, [])
  sender_was_checked: steps.sender.status != "skipped"
  dmarc: coalesce(steps.sender.output.dmarc)
  malicious_urls: steps.urls.ok.filter(i, i.output.verdict == "malicious")
  notes: steps.score.output.fired.map(r, r.note)
  verdict: coalesce(steps.verdict.output.verdict)
  incident: coalesce(steps.incident.output.id, "no-incident")
  copies: coalesce(steps.recheck.output.messages, steps.campaign.output.messages)
  # An attacker can link to a harmless site, so only a provider's verdict blocks a link. People must judge the others.
  judged_urls: steps.urls.ok.map(i, i.output.verdict in ["malicious", "benign"], i.item)
  unjudged_urls: '(size(malicious_urls) > 0 ? steps.urls.items.map(i, i.item in deceptive_urls, i.item) : coalesce(mail.urls, [])).except(judged_urls)'
  outcomes:
    - ["${steps.quarantine.status}", an attachment is NOT quarantined]
    - ["${steps.block.status}", a link is NOT blocked at the proxy]
    - ["${steps.campaign.status}", "the mailboxes are NOT searched, so no copy is purged"]
    - ["${steps.purge.status}", copies are NOT purged]
  failures: >-
    outcomes.map(o, o[0] in ["failed", "unknown"], o[1]) + (has(config.web_proxy) && verdict == "malicious" && size(unjudged_urls) > 0
    ? ["a link is NOT blocked, because no provider calls it malicious"] : [])
  not_done: >-
    failures + (!has(config.mailboxes) && (verdict == "malicious" || size(failures) > 0) ? ["no mailboxes are connected, so no copy is purged"] : [])
defaults:
  notify: {retry: {max: 5, initial: 2s}, on_failure: continue}
steps:
  parse:
    do: email.parse
    with: {message: "${inputs.message}"}
    on_failure: {notify: &chat ["webhook:${coalesce(config.chat, 'slack')}"]}
  quarantine:
    needs: [parse]
    foreach: {in: mail.attachments, as: file}
    do: artifact.quarantine
    with: {artifact: "${file.id}"}
    on_failure: continue
  sender:
    needs: [parse]
    when: coalesce(config.check_sender, true) == true
    do: email.authenticate
    with: {message: "${inputs.message}"}
    retry: {max: 3}
    on_failure: continue
  urls:
    needs: [parse]
    when: has(config.intel_providers)
    foreach: {in: mail.urls, as: url, max_parallel: 8, distinct: true}
    do: intel.lookup
    with: {type: url, value: "${url}", providers: "${config.intel_providers}", cache: 1h}
    retry: {max: 4, initial: 2s, when: 'error.code in ["rate_limited", "timeout"]'}
    on_failure: continue
  files_by_rules: &scan
    needs: [parse, quarantine.done]
    when: "!has(config.antivirus)"
    foreach: {in: mail.attachments, as: file, max_parallel: 4}
    do: file.scan
    with: &rules {artifact: "${file.id}", yara: "ruleset://maldoc", hash_lookup: "${coalesce(config.intel_providers, [])}"}
    timeout: {attempt: 5m}
    on_failure: continue
  files: {<<: *scan, when: has(config.antivirus), with: {<<: *rules, clamd: "${config.antivirus}"}}
  score:
    needs: [parse, sender.done, urls.done, files.done, files_by_rules.done]
    score:
      - {add: 25, when: sender_was_checked && dmarc != "pass", note: DMARC does not pass}
      - {add: 10, when: 'coalesce(steps.sender.output.spf) == "fail" || coalesce(steps.sender.output.dkim) == "fail"', note: SPF or DKIM fails}
      - {add: 10, when: 'sender_was_checked && coalesce(steps.sender.output.domain_age_days, 0) < 30', note: sender domain is new or of unknown age}
      - {add: 40, when: size(malicious_urls) > 0, note: malicious link}
      - {add: 50, when: size(steps.files.all.matches + steps.files_by_rules.all.matches) > 0, note: malicious attachment}
      - add: 10               # also if there is no resolver, provider or antivirus
        when: >-
          (steps.urls.items + steps.files.items).exists(i, !i.coverage.complete) || !sender_was_checked
          || steps.urls.status == "skipped" && size(mail.urls) > 0 || size(steps.files_by_rules.items) > 0
        note: not fully checked
      - {add: 10, when: 'coalesce(mail.truncated, false) || is_ambiguous', note: not fully read}
      - {add: 30, when: 'steps.urls.ok.exists(i, i.output.verdict == "suspicious")', note: suspicious link}
      - add: 30               # newsletters count clicks in this way, so the allow list excuses it
        when: size(deceptive_urls.except(steps.urls.ok.map(i, coalesce(i.output.allowed, false), i.item))) > 0
        note: a link reads as one site and leads to another
  verdict:
    needs: [score]
    decide:
      - when: steps.score.output.value >= 60 && (dmarc == "fail" || notes.exists(n, n.startsWith("malicious")))   # doubts alone purge nothing
        set: {verdict: malicious, priority: P1, severity: high}
      - {when: steps.score.output.value >= 30, set: {verdict: suspicious, priority: P2, severity: medium}}
      - {when: 'notes.exists(n, n.startsWith("not fully"))', set: &unknown {verdict: unknown, priority: P3, severity: low}}
      - {when: 'steps.urls.ok.exists(i, i.output.verdict != "benign")', set: {<<: *unknown, why: no provider knows a link}}
      - {when: dmarc != "pass", set: {<<: *unknown, why: the sender is not confirmed}}
      - else: {verdict: benign, priority: P4, severity: low}
  incident:
    needs: [verdict]
    when: verdict != "benign"
    do: incident.open
    with:
      title: "Phishing: ${mail.subject}"
      category: phishing
      severity: ${steps.verdict.output.severity}
      priority: ${steps.verdict.output.priority}
      observables: ${mail.observables}
      dedupe_key: ${mail.campaign_hash}
    timeout: {total: 30s}
    on_failure: continue      # no purge, no block and no message depends on an incident
  campaign:
    needs: [verdict, incident.done]
    when: has(config.mailboxes) && verdict == "malicious"
    do: mail.search
    with: &search {connection: "${config.mailboxes}", sender: "${mail.sender}", subject: "${mail.subject}", within: 7d}
    retry: {max: 3, initial: 2s}
  recheck:                    # many people report one mail; the first run has already asked for this purge
    needs: [campaign]
    when: has(config.mailboxes) && coalesce(steps.incident.output.joined, false) && size(steps.campaign.output.messages) > 25
    delay: 15m
    do: mail.search
    with: *search
    on_failure: continue      # the copies of the first search are purged
  purge:
    needs: [campaign, recheck.done]
    when: has(config.mailboxes) && size(copies) > 0
    do: mail.purge
    with: {connection: "${config.mailboxes}", messages: "${copies}", mode: soft_delete}
    gate:                     # in a report of several mails, the first may be the harmless one
      when: size(steps.campaign.output.messages) > 25 || is_ambiguous
      approve: {roles: [soc-lead, approver], expires: 30m}
    compensate: {do: mail.restore, with: {connection: "${config.mailboxes}", messages: "${copies}"}}
  follow_up:                  # copies may be left that this run cannot purge
    needs: [campaign]
    when: &may_be_left >-
      coalesce(steps.campaign.output.truncated, false) || is_ambiguous
      || (size(steps.campaign.output.messages) == 0 && !coalesce(steps.incident.output.joined, false))
    do: incident.update
    with: {incident: "${incident}", tasks: ["Look for further copies: the search was incomplete or found none, or the report holds several mails"]}
    on_failure: continue
  tell_follow_up: {needs: [campaign, follow_up.done], when: *may_be_left, notify: {to: *chat, severity: P1, text: "${incident}: copies may be left in mailboxes"}}
  block:
    needs: [verdict]
    when: has(config.web_proxy) && verdict != "benign"
    foreach: {in: malicious_urls, as: hit}
    do: http.call
    with: {connection: "${config.web_proxy}", method: PUT, path: "/blocklist/${hit.output.sha256}", json: {url: "${hit.output.value}", ttl: 30d}}
    compensate: {do: http.call, with: {connection: "${config.web_proxy}", method: DELETE, path: "/blocklist/${hit.output.sha256}"}}
    retry: {max: 3}
    on_failure: continue      # the copies must still be purged
  tell_team:
    needs: [verdict]
    when: verdict != "benign"
    notify:
      to: *chat
      severity: ${steps.verdict.output.priority}
      text: >-
        ${verdict}, score ${steps.score.output.value}: ${mail.subject}
        (${(notes + (has(steps.verdict.output.why) ? [steps.verdict.output.why] : [])).join("; ")})
  tell_reporter:
    needs: [verdict]
    when: coalesce(config.answer_reporter, true) == true
    notify: {to: ["email:${inputs.reporter}"], text: "Thank you. Verdict: ${verdict}"}
finally:
  hand_over:
    when: steps.incident.status == "succeeded" && size(not_done) > 0
    do: incident.update
    with: {incident: "${incident}", tasks: '${not_done.map(line, "Finish by hand: " + line)}'}
  tell_not_done:
    when: steps.incident.status in ["succeeded", "failed", "unknown"] && size(not_done) > 0
    notify: {to: *chat, severity: P1, text: "${incident}: ${not_done.join('; ')}"}
    on_failure: fail
  report: {when: steps.incident.status == "succeeded", do: incident.report, with: {incident: "${incident}"}}
outputs: {verdict: "${steps.verdict.output.verdict}", score: "${steps.score.output.value}"}
