mapping: suricata
summary: The alerts in Suricata's eve.json; its other records are ignored
# Tools that enrich eve.json can write a name twice.
repeated_names: true
relayed: true
indexed: true
rules:
  - {when: "has(record.event_type) && record.event_type != 'alert'", ignore: true}
  - when: has(record.alert.signature_id)
    let:
      # The addresses are those of one packet. In the event, the source is the side that began the connection.
      reply: "has(record.flow.src_ip) && has(record.flow.src_port) ? [record.flow.src_ip, record.flow.src_port] != [coalesce(record.src_ip), coalesce(record.src_port)] : coalesce(record.direction) == 'to_client'"
      sender: "{'ip': coalesce(record.src_ip), 'port': coalesce(record.src_port)}"
      receiver: "{'ip': coalesce(record.dest_ip), 'port': coalesce(record.dest_port)}"
      # For Suricata, 1 is the worst.
      priority: int(coalesce(record.alert.severity, 3))
      at: coalesce(record.timestamp, record['@timestamp'])
    class: detection_finding
    techniques: "[coalesce(record.alert.metadata.mitre_technique_id), coalesce(record.alert.metadata.mitre_tactic_id, record.alert.metadata.mitre_tactic_name)]"
    evidences:
      - src_endpoint: "${reply ? receiver : sender}"
        dst_endpoint: "${reply ? sender : receiver}"
        connection_info: {protocol_name: "${has(record.proto) ? record.proto.lowerAscii() : null}"}
        url: {hostname: "${record.http.hostname}", path: "${record.http.url}"}
        tls: {sni: "${record.tls.sni}"}
        query: {hostname: "${coalesce(record.dns.query, record.dns.queries, []).map(query, coalesce(query.rrname))}"}
        user: {name: "${coalesce(record.smb.ntlmssp.user, record.krb5.cname)}"}
      - >-
        ${(coalesce(record.files, []) + (has(record.fileinfo) ? [record.fileinfo] : []))
        .map(f, {'file': {'name': coalesce(f.filename), 'hashes': [coalesce(f.sha256), coalesce(f.sha1), coalesce(f.md5)]}})}
    event:
      activity_id: 1
      time: ${at}
      severity_id: "${coalesce(record.alert.metadata.signature_severity[0]) == 'Critical' ? 5 : priority <= 1 ? 4 : priority <= 3 ? 5 - priority : 1}"
      action_id: "${coalesce(record.alert.action) == 'blocked' ? 2 : 1}"
      finding_info:
        uid: "${record.alert.signature_id}/${coalesce(record.flow_id, 0)}/${coalesce(at, '')}"
        title: ${record.alert.signature}
        types: ["${record.alert.category}"]
        analytic: {type_id: 1, uid: "${string(record.alert.signature_id)}"}
      metadata: {product: {name: Suricata}}
      # The sensor is not the affected host, so the event has no `device`.
      unmapped: >-
        ${record.merge({'timestamp': null, 'event_type': null, 'src_ip': null, 'src_port': null, 'dest_ip': null, 'dest_port': null,
        'proto': null, 'host': null, 'sensor': coalesce(record.host)})}

examples:
  - name: a scan, and a download that is seen in the server's reply
    origin: &origin recorded from Suricata 7.0
    input: |
      {"timestamp":"2026-12-22T03:44:50.429562+0000","flow_id":719054921733842,"in_iface":"eth0","event_type":"alert","src_ip":"192.0.2.66","src_port":50790,"dest_ip":"192.0.2.80","dest_port":22,"proto":"TCP","pkt_src":"wire/pcap","alert":{"action":"allowed","gid":1,"signature_id":1000001,"rev":1,"signature":"Many SSH connections from one address","category":"Attempted Administrator Privilege Gain","severity":1,"metadata":{"mitre_technique_id":["T1110"],"signature_severity":["Major"]}},"direction":"to_server","flow":{"pkts_toserver":1,"pkts_toclient":0,"bytes_toserver":74,"bytes_toclient":0,"start":"2026-12-22T03:44:50.429562+0000","src_ip":"192.0.2.66","dest_ip":"192.0.2.80","src_port":50790,"dest_port":22}}
      {"timestamp":"2026-12-22T03:44:50.529109+0000","flow_id":774107058708713,"in_iface":"eth0","event_type":"alert","src_ip":"192.0.2.80","src_port":80,"dest_ip":"192.0.2.66","dest_port":35494,"proto":"TCP","pkt_src":"wire/pcap","tx_id":0,"alert":{"action":"allowed","gid":1,"signature_id":1000002,"rev":1,"signature":"Test malware downloaded","category":"A Network Trojan was detected","severity":1,"metadata":{"mitre_technique_id":["T1105"],"signature_severity":["Critical"]}},"http":{"hostname":"192.0.2.80","url":"/invoice.exe","http_user_agent":"curl/7.88.1","http_content_type":"application/x-msdos-program","http_method":"GET","protocol":"HTTP/1.1","status":200,"length":25},"files":[{"filename":"/invoice.exe","gaps":false,"state":"CLOSED","stored":false,"size":25,"tx_id":0}],"app_proto":"http","direction":"to_client","flow":{"pkts_toserver":5,"pkts_toclient":5,"bytes_toserver":423,"bytes_toclient":566,"start":"2026-12-22T03:44:50.507915+0000","src_ip":"192.0.2.66","dest_ip":"192.0.2.80","src_port":35494,"dest_port":80}}
    events:
      - severity_id: 4
        finding_info: {title: Many SSH connections from one address, attacks: [{technique: {uid: T1110}}]}
        evidences: [{src_endpoint: {ip: 192.0.2.66}, dst_endpoint: {ip: 192.0.2.80, port: 22}}]
      - severity_id: 5
        evidences: [{src_endpoint: {ip: 192.0.2.66}, dst_endpoint: {ip: 192.0.2.80, port: 80}, url: {path: /invoice.exe}}, {file: {name: /invoice.exe}}]
  - name: other records are ignored
    origin: *origin
    input: |
      {"timestamp":"2026-12-22T03:44:50.529023+0000","flow_id":774107058708713,"in_iface":"eth0","event_type":"http","src_ip":"192.0.2.66","src_port":35494,"dest_ip":"192.0.2.80","dest_port":80,"proto":"TCP","pkt_src":"wire/pcap","tx_id":0,"http":{"hostname":"192.0.2.80","url":"/invoice.exe","http_user_agent":"curl/7.88.1","http_content_type":"application/x-msdos-program","http_method":"GET","protocol":"HTTP/1.1","status":200,"length":25}}
    events: []
  - name: a repeated name does not cost the alert
    origin: model-written
    input: '{"timestamp":"2026-03-02T09:00:00+0000","event_type":"alert","alert":{"signature_id":7,"severity":2},"asset":{"id":"a","id":"b"}}'
    events: [{severity_id: 3}]
  - name: a time without a zone, and the hash of a file
    origin: model-written
    input: {timestamp: "2026-03-02T09:00:00.250000", event_type: alert, alert: {signature_id: 7}, files: [{md5: 0cc175b9c0f1b6a831c399e269772661}]}
    events: [{time: 1772442000250, evidences: [{file: {hashes: [{algorithm_id: 1}]}}]}]
  - name: fields that the mapping does not know are kept
    origin: model-written
    input: {event_type: alert, host: gate, alert: {signature_id: 7}, flow: {bytes_toserver: 1403752}, src_ip: 192.0.2.1}
    events: [{unmapped: {sensor: gate, flow: {bytes_toserver: 1403752}, src_ip: null}}]
