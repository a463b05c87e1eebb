# Judges a reported mail and removes its copies. `cordon demo phishing` runs it; docs/guides/stories.md lists its settings.
playbook: phishing-response
version: 13
info: {attack: [T1566], category: phishing, impact: 40, tlp: green, owner: soc, description: Judges a reported mail and removes its copies}
triggers:
  - submission: phishing-report             # mailbox, web form or API; the raw message becomes an artifact
    dedupe: {key: "${event.email.message_uid}", window: 24h}
inputs:
  message:  {type: artifact, media: message/rfc822, from: "${event.raw}", max_bytes: 50MiB}
  reporter: {type: email, from: "${event.reporter}"}
limits: {timeout: 24h}                      # no limit on concurrency: a refused run would be a lost report
steps:
  parse:                                    # headers, urls[], attachments[], observables[]
    do: email.parse
    with: {message: "${inputs.message}"}
    on_failure: {notify: &chat ["webhook:${coalesce(config.chat, 'slack')}"]}
  quarantine:
    needs: [parse]
    foreach: {in: "steps.parse.output.attachments", as: file}
    do: artifact.quarantine
    with: {artifact: "${file.id}"}
    on_failure: continue
  sender:                                   # spf, dkim, dmarc, domain_age_days
    needs: [parse]
    when: coalesce(config.check_sender, true) == true
    do: email.authenticate
    with: {message: "${inputs.message}"}
    retry: {max: 3, initial: 1s}
    on_failure: continue
  urls:
    needs: [parse]
    when: has(config.intel_providers)
    foreach: {in: "steps.parse.output.urls", as: url, max_parallel: 8, distinct: true}
    do: intel.lookup
    with: {type: url, value: "${url}", providers: "${config.intel_providers}", cache: 1h}
    retry: {max: 4, initial: 2s, factor: 2, when: 'error.code in ["rate_limited", "timeout"]'}
    on_failure: continue
  files:
    needs: [parse, quarantine.done]
    when: has(config.antivirus)
    foreach: {in: "steps.parse.output.attachments", as: file, max_parallel: 4}
    do: file.scan
    with: {artifact: "${file.id}", yara: "ruleset://maldoc", clamd: "${config.antivirus}", hash_lookup: &providers "${coalesce(config.intel_providers, [])}"}
    timeout: {attempt: 5m}
    on_failure: continue
  files_by_rules:
    needs: [parse, quarantine.done]
    when: "!has(config.antivirus)"
    foreach: {in: "steps.parse.output.attachments", as: file, max_parallel: 4}
    do: file.scan
    with: {artifact: "${file.id}", yara: "ruleset://maldoc", hash_lookup: *providers}
    timeout: {attempt: 5m}
    on_failure: continue
  score:                                    # additive; each rule that fired is kept for the report
    needs: [parse, sender.done, urls.done, files.done, files_by_rules.done]
    score:
      - {add: 25, when: 'steps.sender.status != "skipped" && coalesce(steps.sender.output.dmarc) != "pass"', note: DMARC does not pass}
      - {add: 10, when: 'coalesce(steps.sender.output.spf) == "fail" || coalesce(steps.sender.output.dkim) == "fail"', note: SPF or DKIM fails}
      - {add: 10, when: 'steps.sender.status != "skipped" && coalesce(steps.sender.output.domain_age_days, 0) < 30', note: sender domain is new or of unknown age}
      - {add: 40, when: 'steps.urls.ok.exists(i, i.output.verdict == "malicious")', note: malicious link}
      - {add: 50, when: '(steps.files.ok + steps.files_by_rules.ok).exists(i, size(i.output.matches) > 0)', note: malicious attachment}
      - add: 10                             # also for want of a resolver, a provider or an antivirus
        when: >-
          (steps.urls.items + steps.files.items).exists(i, !i.coverage.complete) || steps.sender.status == "skipped"
          || steps.urls.status == "skipped" && size(steps.parse.output.urls) > 0 || size(steps.files_by_rules.items) > 0
        note: not fully checked
      - {add: 10, when: 'coalesce(steps.parse.output.truncated, false) || coalesce(steps.parse.output.ambiguous, false)', note: not fully read}
      - {add: 30, when: 'steps.urls.ok.exists(i, i.output.verdict == "suspicious")', note: suspicious link}
      - add: 30                             # newsletters count clicks in this way, so the allow list excuses it
        when: coalesce(steps.parse.output.deceptive_urls, []).exists(url, !steps.urls.ok.exists(t, t.item == url && coalesce(t.output.allowed, false)))
        note: a link reads as one site and leads to another
  verdict:                                  # first match wins; a table without `else` is refused
    needs: [score]
    decide:
      - when: >-                            # doubts alone purge nothing
          steps.score.output.value >= 60
          && (coalesce(steps.sender.output.dmarc) == "fail" || steps.score.output.fired.exists(r, r.note.startsWith("malicious")))
        set: {verdict: malicious, priority: P1, severity: high}
      - {when: steps.score.output.value >= 30, set: {verdict: suspicious, priority: P2, severity: medium}}
      - {when: 'steps.score.output.fired.exists(r, r.note.startsWith("not fully"))', set: {verdict: unknown, priority: P3, severity: low}}
      - {when: 'steps.urls.ok.exists(i, i.output.verdict != "benign")', set: {verdict: unknown, priority: P3, severity: low, why: no provider knows a link}}
      - {when: 'coalesce(steps.sender.output.dmarc) != "pass"', set: {verdict: unknown, priority: P3, severity: low, why: the sender is not confirmed}}
      - {else: {verdict: benign, priority: P4, severity: low}}
  incident:
    needs: [verdict]
    when: steps.verdict.output.verdict != "benign"
    do: incident.open
    with: {title: "Phishing: ${steps.parse.output.subject}", category: phishing, severity: "${steps.verdict.output.severity}", priority: "${steps.verdict.output.priority}", observables: "${steps.parse.output.observables}", dedupe_key: "${steps.parse.output.campaign_hash}"}
  campaign:
    needs: [incident]
    when: has(config.mailboxes) && steps.verdict.output.verdict == "malicious"
    do: mail.search
    with: &search {connection: "${config.mailboxes}", sender: "${steps.parse.output.sender}", subject: "${steps.parse.output.subject}", within: 7d}
    retry: {max: 3, initial: 2s}
  recheck:                                  # many people report one mail; the first run has already asked for this purge
    needs: [campaign]
    when: has(config.mailboxes) && coalesce(steps.incident.output.joined, false) && size(steps.campaign.output.messages) > 25
    delay: 15m
    do: mail.search
    with: *search
    on_failure: continue                    # the copies of the first search are purged
  purge:
    needs: [campaign, recheck.done]
    when: has(config.mailboxes) && size(coalesce(steps.recheck.output.messages, steps.campaign.output.messages)) > 0
    do: mail.purge
    with: {connection: "${config.mailboxes}", messages: &copies "${coalesce(steps.recheck.output.messages, steps.campaign.output.messages)}", mode: soft_delete}
    gate:                                   # in a report of several mails, the first may be the harmless one
      when: size(steps.campaign.output.messages) > 25 || coalesce(steps.parse.output.ambiguous, false)
      approve: {roles: [soc-lead, approver], expires: 30m, on_expiry: reject}
    compensate: {do: mail.restore, with: {connection: "${config.mailboxes}", messages: *copies}}
  follow_up:                                # copies may be left that this run cannot purge
    needs: [campaign]
    when: >-
      coalesce(steps.campaign.output.truncated, false) || coalesce(steps.parse.output.ambiguous, false)
      || (size(steps.campaign.output.messages) == 0 && !coalesce(steps.incident.output.joined, false))
    do: incident.update
    with: {incident: "${steps.incident.output.id}", tasks: ["Look for further copies: the search was incomplete or found none, or the report holds several mails"]}
  tell_follow_up: {needs: [follow_up], notify: {to: *chat, severity: P1, text: "${steps.incident.output.id}: copies may be left in mailboxes"}, retry: {max: 5, initial: 2s}, on_failure: continue}
  block:
    needs: [incident]
    when: has(config.web_proxy)
    foreach: {in: 'steps.urls.ok.filter(i, i.output.verdict == "malicious")', as: hit}
    do: http.call
    with: {connection: "${config.web_proxy}", method: PUT, path: "/blocklist/${hit.output.sha256}", json: {url: "${hit.output.value}", ttl: 30d}}
    compensate: {do: http.call, with: {connection: "${config.web_proxy}", method: DELETE, path: "/blocklist/${hit.output.sha256}"}}
    retry: {max: 3, initial: 1s}
    on_failure: continue                    # the copies must still be purged
  unjudged_links:                           # an attacker can link to a harmless site, so only a provider's verdict blocks
    needs: [verdict]
    when: has(config.web_proxy) && steps.verdict.output.verdict == "malicious"
    decide:
      - else:
          any: >-
            ${steps.urls.ok.exists(t, t.output.verdict == "malicious")
            ? steps.urls.items.exists(t, !(t.status == "succeeded" && t.output.verdict in ["malicious", "benign"]) && t.item in coalesce(steps.parse.output.deceptive_urls, []))
            : size(steps.urls.ok.filter(t, t.output.verdict == "benign")) < size(steps.parse.output.urls.distinct())}
  tell_team: {needs: [incident], notify: {to: *chat, severity: "${steps.verdict.output.priority}", text: "${steps.verdict.output.verdict}, score ${steps.score.output.value}: ${steps.parse.output.subject} (${(steps.score.output.fired.map(r, r.note) + (has(steps.verdict.output.why) ? [steps.verdict.output.why] : [])).join('; ')})"}, retry: {max: 5, initial: 2s}, on_failure: continue}
  tell_reporter: {needs: [verdict], when: "coalesce(config.answer_reporter, true) == true", notify: {to: ["email:${inputs.reporter}"], text: "Thank you. Verdict: ${steps.verdict.output.verdict}"}, retry: {max: 5, initial: 2s}, on_failure: continue}
finally:
  not_done:
    when: >-
      [steps.quarantine.status, steps.block.status, steps.campaign.status, steps.purge.status].exists(s, s in ["failed", "unknown"])
      || !has(config.mailboxes) && coalesce(steps.verdict.output.verdict) == "malicious"
      || coalesce(steps.unjudged_links.output.any, false)
    decide:
      - else:
          list: >-
            ${[[steps.quarantine.status, "an attachment is NOT quarantined"], [steps.block.status, "a link is NOT blocked at the proxy"],
            [steps.campaign.status, "the mailboxes are NOT searched, so no copy is purged"], [steps.purge.status, "copies are NOT purged"]]
            .filter(step, step[0] in ["failed", "unknown"]).map(step, step[1])
            + (coalesce(steps.unjudged_links.output.any, false) ? ["a link is NOT blocked, because no provider calls it malicious"] : [])
            + (has(config.mailboxes) ? [] : ["no mailboxes are connected, so no copy is purged"])}
  hand_over:
    when: &left steps.incident.status == "succeeded" && steps.not_done.status == "succeeded"
    do: incident.update
    with: {incident: "${steps.incident.output.id}", tasks: '${steps.not_done.output.list.map(line, "Finish by hand: " + line)}'}
  tell_not_done: {when: *left, notify: {to: *chat, severity: P1, text: "${steps.incident.output.id}: ${steps.not_done.output.list.join('; ')}"}, retry: {max: 5, initial: 2s}}
  report: {do: incident.report, when: 'steps.incident.status == "succeeded"', with: {incident: "${steps.incident.output.id}"}}
outputs: {verdict: "${steps.verdict.output.verdict}", score: "${steps.score.output.value}"}
