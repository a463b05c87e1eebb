mapping: wazuh
summary: Alerts of Wazuh 4 and findings of Wazuh 5, from alerts.json, the integrator or the indexer
indexed: true
relayed: true
rules:
  - when: has(record.rule.level)
    inner:
      suricata: "has(record.data.alert.signature_id) ? record.data : null"
      defender: "has(record.data['ms-graph'].evidence) ? record.data['ms-graph'] : null"
      # Wazuh splits the names of fields at their dots.
      falco: >-
        !(has(record.data.output_fields) && has(record.data.priority)) ? null : record.data.merge({'output_fields': [record.data.output_fields].map(f, {
        'proc.name': coalesce(f.proc.name), 'proc.pid': coalesce(f.proc.pid), 'proc.cmdline': coalesce(f.proc.cmdline), 'proc.exepath': coalesce(f.proc.exepath),
        'user.name': coalesce(f.user.name), 'fd.name': coalesce(f.fd.name), 'container.id': coalesce(f.container.id)}.merge(f))[0]})
    let:
      level: int(record.rule.level)
      rule: "has(record.rule.id) ? {'type_id': 1, 'uid': string(record.rule.id)} : null"
      # Wazuh's own rules only pass an inner alert on. Users number their rules from 100000.
      is_wrapper: inner != null && size(coalesce(rule.uid, '')) < 6
      location: coalesce(record.location, '')
      address: canonical('ip', string(coalesce(record.agent.ip, '')))
      is_manager: coalesce(record.agent.id) == '000'
      # The host that a syslog line names, if it is not the agent.
      writer: >-
        has(record.predecoder.hostname)
        && record.predecoder.hostname.split('.')[0].lowerAscii() != coalesce(record.agent.name, '').split('.')[0].lowerAscii()
        ? record.predecoder.hostname : null
      # An alert is not about the manager or the agent that collected it, fetched it from a cloud, or saw it on the network.
      # Agents often have another name than their host, so the name in the host's own logs of logins does not count.
      relayed: >-
        writer != null && (is_manager || !(location in ['journald', '/var/log/auth.log', '/var/log/secure']))
        || is_manager && canonical('ip', location) != null || has(record.agentless) || location == 'Azure'
        || coalesce(record.data.integration) in ['aws', 'gcp', 'github', 'ms-graph', 'office365']
        || has(record.data.alert.signature_id) || coalesce(record.rule.groups, []).exists(g, g in ['ids', 'suricata', 'snort', 'zeek',
        'cisco', 'cisco_ios', 'fortigate', 'paloalto', 'sonicwall'])
      # These rules describe the state of a host, and no attack on it.
      state: >-
        coalesce(record.rule.groups, []).exists(g, g == 'vulnerability-detector') ? 'vulnerability'
        : coalesce(record.rule.groups, []).exists(g, g in ['sca', 'oscap', 'ciscat']) ? 'compliance'
        : coalesce(record.rule.groups, []).exists(g, g in ['agent_flooding', 'low_diskspace', 'service_availability']) ? 'health' : null
      # Wazuh doubles the backslashes of Windows.
      win: |-
        has(record.data.win.eventdata) ? fromJson(toJson(record.data.win.eventdata).replace('\\\\\\\\', '\\\\')) : null
    class: detection_finding
    techniques: "[coalesce(record.rule.mitre.id), coalesce(record.rule.mitre.tactic, record.rule.mitre.tactics)]"
    evidences:
      # The first one has who acted. `flow` has the side that began a connection.
      - src_endpoint:
          ip: >-
            ${coalesce(record.data.srcip, record.data.flow.src_ip, record.data.src_ip, win.ipAddress, win.sourceIp, record.data.aws.sourceIPAddress,
            record.data.office365.ClientIP, record.data.github.actor_ip, record.data.gcp.protoPayload.requestMetadata.callerIp)}
          port: "${coalesce(record.data.srcport, record.data.flow.src_port, record.data.src_port, win.ipPort, win.sourcePort)}"
        dst_endpoint:
          ip: "${coalesce(record.data.dstip, record.data.flow.dest_ip, record.data.dest_ip, win.destinationIp)}"
          port: "${coalesce(record.data.dstport, record.data.flow.dest_port, record.data.dest_port, win.destinationPort)}"
        user:
          name: >-
            ${coalesce(record.data.srcuser, record.data.dstuser, win.targetUserName, win.user, win.subjectUserName, record.data.audit.acct,
            record.syscheck.audit.login_user.name, record.data.aws.userIdentity.userName, record.data.office365.UserId, record.data.github.actor,
            record.data.gcp.protoPayload.authenticationInfo.principalEmail, record.data.osquery.columns.username)}
          domain: "${has(win.targetUserName) ? coalesce(win.targetDomainName) : has(win.user) ? null : coalesce(win.subjectDomainName)}"
          uid: "${coalesce(record.data.audit.auid) == '4294967295' ? coalesce(record.data.audit.uid) : coalesce(record.data.audit.auid)}"
        process:
          pid: "${coalesce(record.data.audit.pid, win.newProcessId, win.processId, record.syscheck.audit.process.id, record.data.osquery.columns.pid)}"
          name: ${record.data.audit.command}
          cmd_line: >-
            ${has(record.data.audit.execve) ? ['a0', 'a1', 'a2', 'a3', 'a4', 'a5', 'a6', 'a7'].map(a, coalesce(record.data.audit.execve[a])).filter(a, a != null).join(' ')
            : coalesce(win.commandLine, record.data.command, record.data.osquery.columns.cmdline)}
          file:
            path: "${coalesce(record.data.audit.exe, win.image, win.newProcessName, win.processName, record.syscheck.audit.process.name)}"
            hashes: "${has(win.hashes) && !has(win.imageLoaded) ? win.hashes.split(',').map(h, h.extract('^(?:SHA256|SHA1|MD5)=(.*)')) : null}"
          parent_process:
            pid: "${coalesce(record.data.audit.ppid, win.parentProcessId, has(win.newProcessId) ? coalesce(win.processId) : null)}"
            file: {path: "${coalesce(win.parentImage, win.parentProcessName)}"}
        file:
          path: >-
            ${coalesce(record.syscheck.path, record.data.virustotal.source.file, record.data.audit.file.name, win.targetFilename, win.imageLoaded,
            record.data.file, record.data.osquery.columns.path)}
          hashes:
            - "${coalesce(record.syscheck.sha256_after, record.data.osquery.columns.sha256)}"
            - "${coalesce(record.syscheck.sha1_after, record.data.virustotal.source.sha1)}"
            - "${coalesce(record.syscheck.md5_after, record.data.virustotal.source.md5)}"
            - "${has(win.imageLoaded) || has(win.hash) ? coalesce(win.hashes, win.hash, '').split(',').map(h, h.extract('^(?:SHA256|SHA1|MD5)=(.*)')) : null}"
        url: {path: "${coalesce(record.data.url, record.data.http.url)}", hostname: "${coalesce(record.data.http.hostname, win.queryName)}"}
      - user:
          name: "${has(record.data.srcuser) ? coalesce(record.data.dstuser) : has(win.targetUserName) ? coalesce(win.subjectUserName) : null}"
          domain: "${has(win.targetUserName) && has(win.subjectUserName) ? coalesce(win.subjectDomainName) : null}"
      - device: {hostname: "${relayed ? coalesce(writer, record.agentless.host) : null}"}
    event:
      activity_id: 1
      time: "${coalesce(record.timestamp, record['@timestamp'], inner.time)}"
      severity_id: "${[level >= 12 ? 5 : level >= 10 ? 4 : level >= 7 ? 3 : level >= 4 ? 2 : 1, coalesce(inner.severity_id, 0)].max()}"
      action_id: ${inner.action_id}
      message: ${record.full_log}
      finding_info:
        uid: "${coalesce(record.id, record._id)}"
        title: "${is_wrapper ? coalesce(inner.finding_info.title, record.rule.description) : coalesce(record.rule.description)}"
        types: "${state == null ? coalesce(record.rule.groups) : record.rule.groups + [state]}"
        analytic: "${is_wrapper ? coalesce(inner.finding_info.analytic, rule) : rule}"
        related_analytics: "${inner == null ? null : [is_wrapper ? rule : coalesce(inner.finding_info.analytic)]}"
      device:
        hostname: "${relayed ? null : coalesce(record.agent.name)}"
        # Triage learns the host's address from it. In `device.ip`, the address of a NAT could choose another host.
        network_interfaces: "${relayed || !has(record.agent.name) || address == null ? null : [{'ip': address}]}"
      metadata: {product: {name: "${coalesce(inner.metadata.product.name, 'Wazuh')}"}}
      unmapped: >-
        ${record.merge({'timestamp': null, 'id': null, 'full_log': null, 'level': level,
        'rule': record.rule.merge({'level': null, 'id': null, 'groups': null})})}
  # A finding of Wazuh 5 is an event in the Elastic Common Schema, with the rule that it matched.
  - when: has(record.wazuh.rule)
    inner:
      elastic: >-
        record.merge({'kibana': {'alert': {'rule': {'severity': coalesce(record.wazuh.rule.level, '')}}},
        'agent': {'name': coalesce(record.wazuh.agent.name)}, 'host': {'name': coalesce(record.host.name, record.host.hostname, record.wazuh.agent.name)},
        'event': {'module': coalesce(record.wazuh.integration.name, record.event.module, record.event.dataset)}})
    let:
      rule: record.wazuh.rule
      named: "['subtechnique', 'technique', 'tactic'].map(kind, coalesce(rule.mitre[kind].id, rule.mitre[kind], [])).flatten()"
      login: >-
        'authentication' in [coalesce(record.event.category)].flatten() ? coalesce(record.event.outcome) : null
    class: detection_finding
    techniques: (named + coalesce(rule.tags, [])).map(tag, tag.upperAscii().replace('ATTACK.', '')).distinct()
    event:
      activity_id: 1
      time: ${inner.time}
      severity_id: ${inner.severity_id}
      severity: ${inner.severity}
      message: "${coalesce(record.event.original, record.message)}"
      finding_info:
        uid: "${coalesce(record._id, has(record.wazuh.event.id) ? string(record.wazuh.event.id) + '/' + string(coalesce(rule.id, '')) : null)}"
        title: ${rule.title}
        # Logins get the groups that they have in Wazuh 4.
        types: "${[coalesce(rule.tags), login == 'success' ? 'authentication_success' : login == 'failure' ? 'authentication_failed' : null].flatten()}"
        analytic: {type_id: 1, uid: "${has(rule.id) ? string(rule.id) : null}"}
      device: "${coalesce(record.wazuh.integration.category) == 'cloud-services' ? null : coalesce(inner.device)}"
      metadata: {product: {name: Wazuh}}
      unmapped: >-
        ${record.merge({'@timestamp': null, '_id': null, 'agent': coalesce(record.wazuh.agent), 'level': coalesce(rule.level),
        'location': coalesce(record.wazuh.protocol.location)})}

examples:
  - name: a ransom note
    origin: &origin model-written after alerts that users of Wazuh have published
    input: |
      {"timestamp":"2026-03-02T10:00:00.250+0100","rule":{"level":12,"id":"100210","description":"Ransom note created","groups":["syscheck"],
       "mitre":{"id":["T1486"],"tactic":["Impact"]}},"agent":{"id":"004","name":"files-1","ip":"any"},"id":"1772442000.5120",
       "syscheck":{"path":"/srv/README.txt","event":"added"},"location":"syscheck"}
    events:
      - class_uid: 2004
        time: 1772442000250
        severity_id: 5
        device: {hostname: files-1}
        finding_info: {uid: "1772442000.5120", title: Ransom note created, attacks: [{technique: {uid: T1486}, tactic: {uid: TA0040, name: Impact}}]}
        evidences: [{file: {path: /srv/README.txt}, src_endpoint: null}]
  - name: a sub-technique names its technique, and relayed syslog does not name the manager
    origin: *origin
    input: |
      {"rule":{"level":10.0,"id":5712,"description":"Brute force","mitre":{"id":["T1110.001"]}},"agent":{"id":"000","name":"manager"},
       "data":{"srcip":"203.0.113.9","dstuser":null,"srcuser":"admin"},"location":"192.0.2.1"}
    events:
      - severity_id: 4
        device: null
        finding_info: {attacks: [{technique: {uid: T1110}, sub_technique: {uid: T1110.001}}]}
        evidences: [{src_endpoint: {ip: 203.0.113.9}, user: {name: admin}}]
  - {name: other JSON is refused, origin: model-written, input: {text: hello}, refused: "it lacks `rule.level`; for another rule, it lacks `wazuh.rule`"}
  - name: a cloud's alert is not about the agent that fetched it
    origin: *origin
    input: {rule: {level: 12, description: Files encrypted}, agent: {id: "001", name: collector}, data: {integration: office365}}
    events: [{severity_id: 5, device: null}]
  - name: a sensor and a collector are not the host
    origin: *origin
    input: |
      {"rule":{"level":12,"groups":["ids"]},"agent":{"id":"004","name":"gateway"},"data":{"src_ip":"10.0.4.17","dest_ip":"203.0.113.9","dest_port":"443"}}
      {"rule":{"level":12},"agent":{"id":"004","name":"logs"},"predecoder":{"hostname":"db-2"},"location":"/var/log/remote/db-2.log"}
      {"rule":{"level":12},"agent":{"id":"000","name":"manager"},"predecoder":{"hostname":"db-2"},"location":"/var/log/auth.log"}
      {"rule":{"level":12},"agent":{"id":"004","name":"web-1.corp.example"},"predecoder":{"hostname":"WEB-1"},"location":"/var/log/syslog"}
    events:
      - {device: null, evidences: [{src_endpoint: {ip: 10.0.4.17}, dst_endpoint: {ip: 203.0.113.9, port: 443}}]}
      - {device: null, evidences: [{device: {hostname: db-2}}]}
      - {device: null}
      - {device: {hostname: web-1.corp.example}}
  - name: sudo, the audit daemon, Sysmon and VirusTotal
    origin: *origin
    input: |
      {"rule":{"level":10},"data":{"srcuser":"zoe","dstuser":"root","command":"/usr/bin/id"}}
      {"rule":{"level":12},"data":{"audit":{"pid":"4242","auid":"1000","exe":"/usr/bin/nc","execve":{"a0":"nc","a1":"-l"}}}}
      {"rule":{"level":12},"data":{"win":{"eventdata":{"processId":"0x10","image":"C:\\\\run.exe","hashes":"MD5=0CC175B9C0F1B6A831C399E269772661,IMPHASH=00"}}}}
      {"rule":{"level":12},"data":{"virustotal":{"source":{"file":"/srv/a.bin","sha1":"86f7e437faa5a7fce15d1ddcb9eaeaea377667b8"}}}}
    events:
      - evidences: [{user: {name: zoe}, process: {cmd_line: /usr/bin/id}}, {user: {name: root}}]
      - evidences: [{user: {uid: "1000"}, process: {pid: 4242, cmd_line: nc -l, file: {path: /usr/bin/nc}}}]
      - evidences: [{process: {pid: 16, file: {path: 'C:\run.exe', hashes: [{algorithm_id: 1, value: 0cc175b9c0f1b6a831c399e269772661}]}}}]
      - evidences: [{file: {path: /srv/a.bin, hashes: [{algorithm_id: 2}]}}]
  - name: fields that cannot be read are named, and cost nothing else
    origin: model-written
    input: {timestamp: yesterday, rule: {level: 12}, data: {srcip: gate.example, dstip: "-", srcuser: zoe}}
    events:
      - evidences: [{user: {name: zoe}, src_endpoint: null, dst_endpoint: null}]
        metadata: {debug: ['"gate.example" is not a valid `src_endpoint.ip`', 'the time of receipt replaces "yesterday", which is not a valid time']}
  - name: the manager that reads a firewall's log is not the host
    origin: model-written
    input: {rule: {level: 12, groups: [fortigate]}, agent: {id: "000", name: manager}, location: /var/log/firewall.log}
    events: [{device: null}]
  - name: several tactics of one technique, and of several
    origin: *origin
    input: |
      {"rule":{"level":3,"mitre":{"id":["T1548.003"],"tactic":["Privilege Escalation","Defense Evasion"]}}}
      {"rule":{"level":5,"mitre":{"id":["T1110","T1021"],"tactic":["Credential Access","Lateral Movement"]}}}
    events:
      - finding_info: {attacks: [{technique: {uid: T1548}, tactic: {uid: TA0004}}, {technique: {uid: T1548}, tactic: {uid: TA0005}}]}
      - finding_info: {attacks: [{technique: {uid: T1110}, tactic: null, tactics: [{uid: TA0006}, {uid: TA0008}]}, {technique: {uid: T1021}}]}
  - name: alerts of Suricata, Defender and Falco within Wazuh's
    origin: model-written
    input: |
      {"rule":{"level":3,"id":"86601"},"agent":{"name":"gateway"},"data":{"event_type":"alert","dns":{"query":[{"rrname":"evil.example"}]},
       "alert":{"signature_id":"7","signature":"Beacon","severity":"1","metadata":{"mitre_technique_id":["T1071"]}}}}
      {"rule":{"level":3,"id":"99532"},"agent":{"name":"manager"},"data":{"integration":"ms-graph","ms-graph":{"title":"Miner","severity":"high",
       "createdDateTime":"2026-03-02T09:00:00Z","evidence":[{"deviceDnsName":"pc-7"}]}}}
      {"rule":{"level":12,"id":"100600"},"data":{"rule":"Shell","priority":"Notice","output_fields":{"proc":{"name":"sh"}}}}
    events:
      - severity_id: 4
        device: null
        finding_info: {title: Beacon, analytic: {uid: "7"}, related_analytics: [{uid: "86601"}], attacks: [{technique: {uid: T1071}}]}
        evidences: [{query: {hostname: evil.example}}]
        metadata: {product: {name: Suricata}}
      - {severity_id: 5, time: 1772442000000, finding_info: {title: Miner}, evidences: [{device: {hostname: pc-7}}]}
      - {severity_id: 5, finding_info: {analytic: {uid: "100600"}, related_analytics: [{name: Shell}]}, evidences: [{process: {name: sh}}]}
  - name: an inner alert that cannot be read does not cost the outer one
    origin: model-written
    input: {rule: {level: 12, id: "86601"}, data: {src_ip: 203.0.113.9, alert: {signature_id: "7", severity: grave}}}
    events: [{severity_id: 5, finding_info: {analytic: {uid: "86601"}}, evidences: [{src_endpoint: {ip: 203.0.113.9}}]}]
  - name: a search's response, a hit and a bulk file of the indexer
    origin: model-written
    input: |
      {"hits":{"total":{"value":2},"hits":[{"_source":{"rule":{"level":3}}}]}}
      {"_id":"a","_source":{"@timestamp":"2026-03-02T09:00:00Z","rule":{"level":7}}}
      {"index":{"_index":"wazuh-alerts"}}
      {"rule":{"level":12}}
    events:
      - metadata: {debug: ["the search has further hits: fetch and send them too"]}
      - {time: 1772442000000, finding_info: {uid: a}}
      - {severity_id: 5}
  - name: a finding of Wazuh 5
    origin: model-written after reports about the betas of Wazuh 5
    input: |
      {"@timestamp":"2026-03-02T09:00:00Z","source":{"ip":"203.0.113.9"},"event":{"category":["authentication"],"outcome":"failure"},
       "wazuh":{"agent":{"name":"web-1"},"event":{"id":"e1"},"rule":{"id":"r1","title":"Failed login","level":"low","tags":["attack.t1110"],
       "mitre":{"technique":{"id":["T1110"]},"tactic":{"id":["TA0006"]}}}}}
    events:
      - time: 1772442000000
        severity_id: 2
        device: {hostname: web-1}
        evidences: [{src_endpoint: {ip: 203.0.113.9}}]
        finding_info: {uid: e1/r1, analytic: {uid: r1}, types: [attack.t1110, authentication_failed], attacks: [{technique: {uid: T1110}, tactic: {uid: TA0006}}]}
  - name: fields that the mapping does not know are kept
    origin: model-written
    input: {rule: {level: 5, firedtimes: 3}, decoder: {name: sshd}, previous_output: earlier, full_log: line}
    events: [{message: line, unmapped: {level: 5, rule: {firedtimes: 3}, decoder: {name: sshd}, previous_output: earlier, full_log: null}}]
  - name: vulnerabilities, compliance and faults get a type that triage knows
    origin: model-written
    input: |
      {"rule":{"level":13,"groups":["vulnerability-detector"]}}
      {"rule":{"level":7,"groups":["sca"]}}
      {"rule":{"level":12,"groups":["wazuh","agent_flooding"]}}
    events:
      - finding_info: {types: [vulnerability-detector, vulnerability]}
      - finding_info: {types: [sca, compliance]}
      - finding_info: {types: [wazuh, agent_flooding, health]}
  - name: the address of the agent's host
    origin: model-written
    input: |
      {"rule":{"level":5},"agent":{"name":"web-1","ip":"10.0.4.17"}}
      {"rule":{"level":5},"agent":{"name":"web-1","ip":"any"}}
    events: [{device: {ip: null, network_interfaces: [{ip: 10.0.4.17}]}}, {device: {network_interfaces: null}}]
