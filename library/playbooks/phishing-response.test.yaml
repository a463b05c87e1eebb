# Every branch of phishing-response.
playbook: phishing-response
inputs: {message: &message "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa", reporter: ann@example.org}
config: {intel_providers: [urlhaus, virustotal], antivirus: clamav, mailboxes: m365, web_proxy: web-proxy}
fakes:
  parse:
    output: &parsed
      subject: Your invoice
      sender: eve@example.net
      urls: ["https://bad.example/a", "https://good.example/", "https://bad.example/a"]
      attachments: [{id: &file "bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb", name: invoice.docm, media: application/octet-stream, size_bytes: 12000}]
      observables: []
      campaign_hash: &campaign "cccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccc"
  quarantine: {output: {artifact: *file, was_quarantined: false}}
  sender: {output: {spf: pass, dkim: pass, dmarc: pass, domain_age_days: 4000}}
  urls:
    - {item: "https://bad.example/a", output: {type: url, value: "https://bad.example/a", sha256: &bad "dddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddd", verdict: malicious, score: 95}}
    - {output: {type: url, value: "https://good.example/", sha256: &good "eeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeee", verdict: benign, score: 0}}
  files: {output: {artifact: *file, matches: []}}
  incident: {output: {id: INC-7}}
  campaign: {output: {messages: [{id: m1, mailbox: bob@example.org}, {id: m2, mailbox: cat@example.org}]}}
  purge: {output: {purged: 2}}
  follow_up: {output: {id: INC-7, status: open}}
  hand_over: {output: {id: INC-7, status: open}}
  block: {output: {status: 201}}
  trace: {output: {verdict: unknown}}
  report: {output: {reports: []}}

cases:
  a clean message is filed, and its reporter thanked:
    event: {raw: *message, reporter: bob@example.org, email: {message_uid: m-1}}
    fakes:
      parse: {output: {subject: Lunch, sender: cat@example.org, urls: [], attachments: [], observables: [], campaign_hash: *campaign}}
    expect:
      run: succeeded
      steps: {quarantine: {tasks: 0}, urls: {tasks: 0}, files: {tasks: 0}, incident: skipped, campaign: skipped, purge: skipped, block: skipped, report: skipped}
      asked: [{step: parse, with: {message: *message}}, {step: sender, with: {message: *message}}]
      notified: [{to: "email:bob@example.org", text: "Verdict: benign", times: 1}, {to: "webhook:slack", times: 0}]
      outputs_exact: {verdict: benign, score: 0}

  a bad link from a stranger is malicious, and the campaign is purged:
    fakes:
      sender: &stranger {output: {spf: fail, dkim: none, dmarc: fail, domain_age_days: 3}}
    expect:
      run: succeeded
      steps:
        urls: {tasks: 2}
        score: {output: {value: 85}}
        purge: succeeded
        block: {tasks: 1}
        report: succeeded
      order: [parse, quarantine, files, score, verdict, incident, campaign, purge]
      asked:
        - {step: quarantine, with: {artifact: *file}, times: 1}
        - {step: urls, item: "https://bad.example/a", times: 1}
        - {step: incident, with: {title: "Phishing: Your invoice", priority: P1, dedupe_key: *campaign}}
        - {step: campaign, with: {connection: m365, sender: eve@example.net, within: 7d}}
        - {step: purge, with: {mode: soft_delete, messages: [{id: m1}, {id: m2}]}}
        - {step: block, with: {method: PUT, path: /blocklist/dddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddd}, times: 1}
        - {step: report, with: {incident: INC-7}}
      notified:
        - {to: "webhook:slack", severity: P1, text: "malicious, score 85: Your invoice", times: 1}
        - {to: "email:ann@example.org", text: "Verdict: malicious", times: 1}
      outputs: {verdict: malicious, score: 85}

  a bad file alone is suspicious, and nothing is purged:
    fakes:
      urls: {output: {type: url, value: "https://good.example/", sha256: *good, verdict: benign, score: 0}}
      files: {output: {artifact: *file, matches: [{source: yara, name: maldoc, tags: []}]}}
    expect:
      run: succeeded
      steps: {campaign: skipped, purge: skipped, block: {tasks: 0}, incident: succeeded}
      notified: [{to: "webhook:slack", severity: P2}]
      outputs: {verdict: suspicious, score: 50}

  what nobody knows counts against it, and does not stop the rest:
    fakes:
      sender: *stranger
      urls: {error: rate_limited}
      files: {fault: timeout}
    expect:
      run: succeeded
      steps: {urls: failed, files: failed, score: {output: {value: 55}}}
      outputs: {verdict: suspicious, score: 55}

  a mail whose links could not be checked is never called benign:
    fakes: {urls: {error: unreachable}}
    expect: {run: succeeded, steps: {incident: succeeded}, outputs: {verdict: unknown}}

  copies are purged even if nobody can be notified:
    fakes: {sender: *stranger, tell_team: {error: unavailable}, tell_reporter: {error: unreachable}}
    expect: {run: succeeded, steps: {tell_team: failed, tell_reporter: failed, purge: succeeded}}

  copies are purged and links are blocked without an incident:
    fakes: {sender: *stranger, incident: {error: refused}, follow_up: {error: parameters}, campaign: {output: {messages: [{id: m1, mailbox: bob@example.org}], truncated: true}}}
    expect: {run: succeeded, steps: {purge: succeeded, block: succeeded, tell_team: succeeded, tell_follow_up: succeeded, report: skipped}}

  a search that finds no copy is left to people:
    fakes: {sender: *stranger, campaign: {output: {messages: []}}, tell_follow_up: {error: unavailable}}
    expect: {run: succeeded, steps: {campaign: succeeded, purge: skipped, follow_up: succeeded}, outputs: {verdict: malicious}}

  mailboxes that were not searched are left to people:
    fakes: {sender: *stranger, campaign: {output: {messages: [{id: m1, mailbox: bob@example.org}], truncated: true}}}
    expect: {run: succeeded, steps: {purge: succeeded}, notified: [{to: "webhook:slack", text: copies may be left, times: 1}]}

  a mail that was read in part is never called benign:
    fakes: {parse: {output: {subject: Hi, sender: cat@example.org, urls: [], attachments: [], observables: [], campaign_hash: *campaign, truncated: true}}}
    expect: {run: succeeded, steps: {incident: succeeded}, outputs: {verdict: unknown}}

  a report of several mails purges nothing without a person:
    fakes:
      sender: *stranger
      parse: {output: {subject: Menu, sender: cat@example.org, urls: ["https://bad.example/a"], attachments: [], observables: [], campaign_hash: *campaign, ambiguous: true}}
    people: {purge: {by: lea, deny: it is the other mail}}
    expect: {run: failed, steps: {follow_up: succeeded}, asked: [{step: purge, times: 0}]}

  many copies are purged when somebody says so:
    fakes: &many
      sender: *stranger
      campaign: &many_copies
        output:
          messages: [{id: m1, mailbox: &all all@example.org}, {id: m2, mailbox: *all}, {id: m3, mailbox: *all}, {id: m4, mailbox: *all}, {id: m5, mailbox: *all}, {id: m6, mailbox: *all}, {id: m7, mailbox: *all}, {id: m8, mailbox: *all}, {id: m9, mailbox: *all}, {id: m10, mailbox: *all}, {id: m11, mailbox: *all}, {id: m12, mailbox: *all}, {id: m13, mailbox: *all}, {id: m14, mailbox: *all}, {id: m15, mailbox: *all}, {id: m16, mailbox: *all}, {id: m17, mailbox: *all}, {id: m18, mailbox: *all}, {id: m19, mailbox: *all}, {id: m20, mailbox: *all}, {id: m21, mailbox: *all}, {id: m22, mailbox: *all}, {id: m23, mailbox: *all}, {id: m24, mailbox: *all}, {id: m25, mailbox: *all}, {id: m26, mailbox: *all}]
    people: {purge: {by: lea, after: 4m, approve: everybody got it}}
    expect: {run: succeeded, approvals: {purge: {status: approved, times: 1}}, took: {at_least: 4m}}

  a later report of the same mail asks nobody again:
    fakes: {sender: *stranger, campaign: *many_copies, incident: {output: {id: INC-7, joined: true}}, recheck: {output: {messages: []}}}
    expect: {run: succeeded, steps: {recheck: succeeded, purge: skipped, follow_up: skipped}}

  many copies stay when somebody says so:
    fakes: *many
    people: {purge: {by: lea, deny: it is the newsletter}}
    expect:
      run: failed
      reason: denied
      steps: {purge: failed, report: succeeded}
      approvals: {purge: denied}
      asked: [{step: purge, times: 0}]

  many copies stay while nobody looks:
    fakes: *many
    expect: {run: failed, approvals: {purge: expired}, took: {at_least: 30m}}

  a false alarm gives everything back:
    fakes:
      sender: *stranger
      undo-quarantine: {output: {artifact: *file, was_quarantined: true}}
      undo-purge: {output: {restored: 2}}
      undo-block: {output: {status: 204}}
    meanwhile: [{at: 1h, rollback: it was the newsletter}]
    expect:
      run: succeeded
      steps: {undo-quarantine: succeeded, undo-purge: succeeded, undo-block: succeeded}
      asked:
        - {step: undo-quarantine, with: {artifact: *file}, times: 1}
        - {step: undo-purge, with: {connection: m365, messages: [{id: m1}, {id: m2}]}, times: 1}
        - {step: undo-block, with: {method: DELETE, path: /blocklist/dddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddd}, times: 1}

  a mail whose attachment a provider did not judge is never called benign:
    fakes:
      urls: {output: {type: url, value: "https://good.example/", sha256: *good, verdict: benign, score: 0}}
      files: {output: {artifact: *file, matches: [], unanswered: [virustotal]}}
    expect: {run: succeeded, outputs: {verdict: unknown}}

  a link that no provider knows is never called benign:
    fakes: {urls: &unlisted {output: {type: url, value: "https://bad.example/a", sha256: *bad, verdict: unknown, score: 0}}}
    expect: {run: succeeded, outputs: {verdict: unknown}}

  nor is a suspicious one:
    fakes: {urls: {output: {type: url, value: "https://bad.example/a", sha256: *bad, verdict: suspicious, score: 50}}}
    expect: {run: succeeded, outputs: {verdict: suspicious}}

  nor is a sender that could not be confirmed:
    fakes:
      urls: &allowed {output: {type: url, value: "https://bad.example/a", sha256: *bad, verdict: benign, score: 0, allowed: true}}
      sender: {output: {spf: temperror, dkim: none, dmarc: temperror, domain_age_days: 4000}}
    expect: {run: succeeded, outputs: {verdict: unknown}}

  a disguised link counts, but purges nothing while the rest is in doubt:
    fakes:
      parse: &disguised
        output: {subject: Hi, sender: eve@example.net, urls: &link ["https://bad.example/a"], deceptive_urls: *link, attachments: [], observables: [], campaign_hash: *campaign}
      urls: *unlisted
      sender: {error: unreachable}
    expect: {run: succeeded, outputs: {verdict: suspicious, score: 65}}

  a disguised link from a forged sender is malicious:
    fakes: {parse: *disguised, urls: *unlisted, sender: *stranger}
    expect: {run: succeeded, steps: {purge: succeeded}}

  without a provider, people hear that no link is blocked:
    config: {intel_providers: null}
    fakes: {parse: *disguised, sender: *stranger}
    expect:
      run: succeeded
      steps: {block: {tasks: 0}, hand_over: succeeded}
      notified: [{text: "NOT blocked, because no provider", times: 1}]

  the allow list excuses a disguised link:
    fakes: {parse: *disguised, urls: *allowed}
    expect: {run: succeeded, outputs: {verdict: benign}}

  copies are purged while all other systems are down:
    fakes: {sender: &down {error: unreachable}, quarantine: *down, block: *down}
    expect: {run: succeeded, steps: {purge: succeeded, hand_over: succeeded}, notified: [{text: a link is NOT blocked, times: 1}]}

  a link is blocked while the mail server is down:
    fakes: {sender: *stranger, campaign: *down}
    expect: {run: failed, steps: {block: succeeded}, notified: [{text: no copy is purged, times: 1}]}

  copies are purged although the second search fails:
    fakes: {sender: *stranger, campaign: *many_copies, incident: {output: {id: INC-7, joined: true}}, recheck: *down}
    people: {purge: {by: lea, role: approver, approve: everybody got it}}
    expect: {run: succeeded, steps: {purge: succeeded}}

  the team hears of a report that cannot be read:
    fakes: {parse: {error: too_large}}
    expect: {run: failed, notified: [{to: "webhook:slack", text: parse failed, times: 1}]}

  with only a chat, nothing is called benign:
    config: &bare {intel_providers: null, antivirus: null, mailboxes: null, web_proxy: null, check_sender: false, answer_reporter: false}
    fakes: {files_by_rules: {error: unavailable}}
    expect:
      run: succeeded
      steps: {sender: skipped, urls: skipped, files: skipped, block: skipped, tell_reporter: skipped}
      outputs_exact: {verdict: unknown, score: 10}

  with only a chat, people purge a malicious mail:
    config: *bare
    fakes: {files_by_rules: {output: {artifact: *file, matches: [{source: yara, name: maldoc, tags: []}]}}}
    expect:
      run: succeeded
      steps: {campaign: skipped, hand_over: succeeded}
      notified: [{to: "webhook:slack", text: no copy is purged, times: 1}]
      outputs: {verdict: malicious}

  the recipients are traced, and the team hears of a takeover:
    fakes: {sender: *stranger, trace: &takeover {output: {verdict: intrusion, summary: An intruder took over an account.}}}
    expect:
      run: succeeded
      notified: [{to: "webhook:slack", text: "cordon incident contain INC-7", times: 1}]

  a takeover that cannot be announced stops no purge:
    fakes: {sender: *stranger, trace: *takeover, tell_takeover: {error: refused}}
    expect: {run: succeeded, steps: {tell_takeover: failed, purge: succeeded}}

  a trace that fails is handed over:
    fakes: {sender: *stranger, trace: {error: refused}}
    expect: {run: succeeded, notified: [{to: "webhook:slack", text: NOT traced, times: 1}]}
