# `url_file` holds the URL of an incoming webhook, which belongs to one channel.
integration: slack
summary: Messages to a Slack channel, by an incoming webhook
tried_against: No real server. The examples are model-written after Slack's note on the errors of incoming webhooks; the rest is second-hand.
connection:
  url_file: {about: the URL of an incoming webhook}
settings:
  channel: {about: "the channel of the webhook, so that a message to another one fails", default: ""}
calls_per_minute: 60
error_message: ${response.text.extract("^[a-z_]+$")}

preflight:
  steps:
    empty_message:  # A working webhook refuses it, so nobody is disturbed.
      method: POST
      json: {}
      answer: text
      accept: response.status == 400 && response.text.matches("no_text|missing_text|invalid_payload")
      errors: [{when: response.status < 300, code: bad_answer, message: this is not a webhook of Slack}]
  output: {detail: the webhook exists; no message was sent}

actions:
  notify:
    steps:
      text:
        result: '${has(with.severity) ? "[" + with.severity + "] " : ""}${with.text.truncate(8000)}'
      send:
        method: POST
        json:
          # The text may quote an attacker. It must not mention people, disguise links, or make Slack visit them.
          text: ${steps.text.replace("&", "&amp;").replace("<", "&lt;").replace(">", "&gt;")}
          mrkdwn: false
          unfurl_links: false
          unfurl_media: false
        answer: text
        errors:
          - {when: 'response.status < 300 && response.text.trim() != "ok"', code: bad_answer, message: the answer is not Slack's `ok`}

examples:
  a message cannot mention the channel:
    action: notify
    with: {severity: high, text: "Subject: <!channel> R&D"}
    exchanges:
      - request: {method: POST, json: {text: "[high] Subject: &lt;!channel&gt; R&amp;D", unfurl_links: false}}
        response: {body: ok}
  an archived channel:
    action: notify
    with: {text: hello}
    exchanges: [{request: {method: POST}, response: {status: 410, body: channel_is_archived}}]
    error: {code: not_found, message: channel_is_archived}
  too many messages:
    action: notify
    with: {text: hello}
    exchanges: [{request: {method: POST}, response: {status: 429, headers: {Retry-After: 30}}}]
    error: {code: rate_limited, retry_after: 30s}
  the webhook exists:
    action: preflight
    exchanges: [{request: {method: POST, body: "{}"}, response: {status: 400, body: no_text}}]
