# `url_file` holds the URL of a workflow that starts on a Teams webhook request.
integration: teams
summary: Messages to a Microsoft Teams channel, by the webhook of a workflow
tried_against: No real server. The examples are model-written after the page "Create Incoming Webhooks" of Teams; the errors are second-hand.
connection:
  url_file: {about: the URL of a workflow's webhook}
settings:
  channel: {about: "the channel of the webhook, so that a message to another one fails", default: ""}
calls_per_minute: 60
error_message: ${response.json.error.message}

preflight:
  steps:
    wrong_method:  # Only POST starts the workflow. The URL's signature is checked before the method.
      method: GET
      answer: text
      accept: response.status == 405 || response.status == 400 && response.text.contains("TriggerRequestMethodNotValid")
      errors: [{when: response.status < 300, code: bad_answer, message: this is not a webhook of Teams}]
  output: {detail: the webhook exists; no message was sent}

actions:
  notify:
    steps:
      send:
        method: POST
        json:
          type: message
          attachments:
            - contentType: application/vnd.microsoft.card.adaptive
              contentUrl: null
              content:
                type: AdaptiveCard
                version: "1.2"
                body:
                  # A TextRun has no Markdown, so quoted text cannot disguise a link. A message has at most 28 KB.
                  - type: RichTextBlock
                    inlines:
                      - type: TextRun
                        text: '${has(with.severity) ? "[" + with.severity + "] " : ""}${with.text.truncate(6000)}'
                actions: '${has(with.link) ? [{"type": "Action.OpenUrl", "title": "Open in Cordon", "url": with.link}] : []}'
        answer: text
        errors:
          - {when: 'response.text.contains("HTTP error 429")', code: rate_limited, message: Teams is throttling messages}
          - when: response.status < 300 && !(response.text.trim() in ["", "1"])
            code: bad_answer
            message: "Teams did not confirm the message: ${response.text.truncate(200)}"

examples:
  a message:
    action: notify
    with: {severity: high, text: web-1 is isolated}
    exchanges:
      - request:
          method: POST
          json: {type: message, attachments: [{content: {body: [{inlines: [{text: "[high] web-1 is isolated"}]}]}}]}
        response: {status: 202}
  a link is a button:
    action: notify
    with: {text: hello, link: &link "https://cordon.example.org/approvals/7"}
    exchanges:
      - request: {method: POST, json: {attachments: [{content: {actions: [{type: Action.OpenUrl, url: *link}]}}]}}
        response: {status: 202}
  throttling with the status 200:
    action: notify
    with: {text: hello}
    exchanges: [{request: {method: POST}, response: {body: Microsoft Teams endpoint returned HTTP error 429}}]
    error: rate_limited
  the webhook exists:
    action: preflight
    exchanges: [{request: {method: GET}, response: {status: 400, json: {error: {code: TriggerRequestMethodNotValid}}}}]
  the workflow is switched off:
    action: preflight
    exchanges: [{request: {method: GET}, response: {status: 400, json: {error: {code: WorkflowTriggerIsNotEnabled, message: not enabled}}}}]
    error: {code: refused, message: not enabled}
  the signature is wrong:
    action: preflight
    exchanges: [{request: {method: GET}, response: {status: 401, json: {error: {code: AuthorizationFailed}}}}]
    error: unauthorized
