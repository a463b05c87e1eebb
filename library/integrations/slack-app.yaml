# Each message carries its key in the id of its first block, so a repeated call finds what an earlier one has posted.
# Texts may quote an attacker. So they stand in plain blocks, which mention nobody and link to nothing.
integration: slack-app
summary: Threads, direct messages and buttons in Slack, by an app that needs no open port
tried_against: No real server. The examples and the tests' mock are model-written after the types of Slack's SDKs for Node.js.
instructions: |
  1. At https://api.slack.com/apps, choose "Create New App" and "From a manifest", and paste this:

  {
    "display_information": {"name": "Cordon", "description": "Incidents and questions of your security team"},
    "features": {
      "bot_user": {"display_name": "Cordon"},
      "app_home": {"messages_tab_enabled": true, "messages_tab_read_only_enabled": true}
    },
    "oauth_config": {"scopes": {"bot": [
      "chat:write", "channels:read", "channels:history", "groups:read", "groups:history", "im:write", "im:history"
    ]}},
    "settings": {"socket_mode_enabled": true, "interactivity": {"is_enabled": true}}
  }

  2. Under "Basic Information", generate an app-level token with the scope connections:write. It begins with xapp-.
  3. Under "Install App", install it to your workspace. The bot's token begins with xoxb-.
  4. In each channel that Cordon is to write to, type: /invite @Cordon
connection:
  url: {about: the address of the API, default: "https://slack.com/api"}
  token_file: {about: "the bot's token, xoxb-..."}
settings:
  to: {about: "the channel for messages that name only this connection, such as #soc", optional: true}
secrets:
  app_token: {about: "the app-level token, xapp-..."}
calls_per_minute: 50  # For each `api`. It is Slack's third tier, the lowest that these methods have.
error_message: ${response.json.error}
errors:
  - when: coalesce(response.json.error, "") in ["invalid_auth", "not_authed", "token_revoked", "token_expired", "account_inactive"]
    code: unauthorized
  - {when: 'coalesce(response.json.error, "") == "missing_scope"', code: denied, message: "the token lacks the scope ${response.json.needed}"}
  - {when: 'coalesce(response.json.error, "") == "ratelimited"', code: rate_limited}
  - {when: 'coalesce(response.json.error, "") in ["channel_not_found", "user_not_found", "not_in_channel", "is_archived"]', code: not_found}
  - {when: 'coalesce(response.json.error, "") in ["internal_error", "fatal_error", "service_unavailable", "request_timeout"]', code: unavailable}
  - {when: 'response.status < 300 && !coalesce(response.json.ok, false)', code: refused}

preflight:
  steps:
    me: {method: POST, path: /auth.test, read_only: true}
    channels: &channels
      api: channels
      method: GET
      path: /users.conversations
      query: {types: "public_channel,private_channel", exclude_archived: true, limit: 200}
      pages:
        while: coalesce(response.json.response_metadata.next_cursor, "") != ""
        query: {cursor: "${response.json.response_metadata.next_cursor}"}
      result: '${response.json.channels.map(c, {"id": c.id, "name": c.name})}'
    default_channel:
      when: coalesce(settings.to, "") != "" && !settings.to.startsWith("@") && steps.channels.all(c, c.id != settings.to && c.name != settings.to.replace("#", "").lowerAscii())
      fail: {code: not_found, message: "the app is not in the channel ${settings.to}: type /invite @Cordon there"}
    socket: &socket  # Nothing is opened until somebody connects to the address.
      api: socket
      method: POST
      path: /apps.connections.open
      headers: {Authorization: "Bearer ${secrets.app_token}"}
      read_only: true
      result: ${response.json.url}
  output:
    detail: >-
      both tokens work in ${steps.me.team}, and the app is in
      ${size(steps.channels) == 0 ? "no channel yet: type /invite @Cordon there" : steps.channels.map(c, "#" + c.name).join(", ").truncate(200)}

actions:
  notify:
    steps:
      is_new: {result: true}
      name: &name
        when: steps.is_new && with.to.startsWith("@") && !with.to.matches("^@[UW][A-Z0-9]{2,}$")
        fail:
          code: not_found
          message: "${with.to} has no linked account in Slack: link one with `cordon user link`, or write @ and the member's id"
      direct: &direct
        when: steps.is_new && with.to.startsWith("@")
        api: direct
        method: POST
        path: /conversations.open
        json: {users: "${with.to.substring(1)}"}
        result: ${response.json.channel.id}
      channels: &own_channels {<<: *channels, when: 'steps.is_new && !with.to.startsWith("@")'}
      named: &named {result: '${coalesce(steps.channels, []).filter(c, c.id == with.to || c.name == with.to.replace("#", "").lowerAscii())}'}
      check: &check
        when: steps.channels != null && size(steps.named) == 0
        fail: {code: not_found, message: "the app is not in the channel ${with.to}: type /invite @Cordon there. For a person, write @ before the name"}
      channel: {result: "${coalesce(steps.direct, steps.named[0].id)}"}
      mark: &mark {result: "cordon-${sha256(with.key).truncate(32)}"}
      posted: &posted
        when: steps.is_new
        api: history
        method: GET
        path: /conversations.history
        query: {channel: "${steps.channel}", limit: 200}
        accept: coalesce(response.json.error, "") == "missing_scope"  # A second message is better than none.
        result: ${coalesce(response.json.messages, []).filter(m, has(m.bot_id) && coalesce(m.blocks[0].block_id, "") == steps.mark).map(m, m.ts)}
      text:
        result: '${has(with.severity) ? "[" + with.severity + "] " : ""}${with.text.truncate(8400)}'
      buttons: &buttons
        result: >-
          ${coalesce(with.buttons, []).map(b, {"type": "button", "action_id": sha256(b.value), "value": b.value,
            "text": {"type": "plain_text", "text": b.label.truncate(70), "emoji": false}})
          + (has(with.link) ? [{"type": "button", "action_id": "open", "url": with.link, "text": {"type": "plain_text", "text": "Open in Cordon"}}] : [])}
      blocks: &blocks  # A section holds 3,000 characters.
        result: >-
          ${[0, 2900, 5800].filter(at, at < size(steps.text)).map(at, {"type": "section", "block_id": at == 0 ? steps.mark : steps.mark + "-" + string(at),
            "text": {"type": "plain_text", "emoji": false, "text": steps.text.substring(at, [at + 2900, size(steps.text)].min())}})
          + (size(steps.buttons) > 0 ? [{"type": "actions", "elements": steps.buttons}] : [])}
      post: &post
        when: size(steps.posted) == 0
        api: post
        method: POST
        path: /chat.postMessage
        json: &message
          channel: ${steps.channel}
          text: ${steps.text.truncate(750).replace("&", "&amp;").replace("<", "&lt;").replace(">", "&gt;")}
          blocks: ${steps.blocks}
          mrkdwn: false
          unfurl_links: false
          unfurl_media: false
        result: ${response.json.ts}

  incident.show:  # Its id is CHANNEL/TIMESTAMP of the thread's first message.
    steps:
      is_new: {result: "${!has(with.id)}"}
      name: *name
      direct: *direct
      channels: *own_channels
      named: *named
      check: *check
      channel: {result: '${has(with.id) ? with.id.split("/")[0] : coalesce(steps.direct, steps.named[0].id)}'}
      mark: *mark
      posted: *posted
      known: {result: '${has(with.id) ? with.id.split("/")[1] : coalesce(steps.posted[0])}'}
      text: {result: "${with.text.truncate(8400)}"}
      buttons: *buttons
      blocks: *blocks
      is_updated:
        when: steps.known != null
        api: update
        method: POST
        path: /chat.update
        json:
          channel: ${steps.channel}
          ts: ${steps.known}
          text: ${with.subject.replace("&", "&amp;").replace("<", "&lt;").replace(">", "&gt;")}
          blocks: ${steps.blocks}
        accept: coalesce(response.json.error, "") == "message_not_found"  # Somebody has deleted it, so a new thread begins.
        result: ${response.json.ok}
      post: {<<: *post, when: "!coalesce(steps.is_updated, false)"}
      note_mark: {result: "cordon-${sha256(with.change_key + with.status + string(with.pages)).truncate(32)}"}
      is_noted:
        when: has(with.note) && has(with.id) && steps.post == null
        api: replies
        method: GET
        path: /conversations.replies
        query: {channel: "${steps.channel}", ts: "${steps.known}", limit: 200}
        accept: coalesce(response.json.error, "") == "missing_scope"
        pages:
          while: coalesce(response.json.response_metadata.next_cursor, "") != ""
          query: {cursor: "${response.json.response_metadata.next_cursor}"}
        result: ${coalesce(response.json.messages, []).map(m, coalesce(m.blocks[0].block_id, "") == steps.note_mark)}
      note:
        when: steps.is_noted != null && !(true in steps.is_noted)
        api: post
        method: POST
        path: /chat.postMessage
        json:
          <<: *message
          thread_ts: ${steps.known}
          reply_broadcast: ${with.pages}  # A reply alone notifies only those who follow the thread.
          text: ${with.note.truncate(750).replace("&", "&amp;").replace("<", "&lt;").replace(">", "&gt;")}
          blocks: >-
            ${[{"type": "section", "block_id": steps.note_mark, "text": {"type": "plain_text", "emoji": false, "text": with.note.truncate(2900)}}]
            + (with.pages && size(steps.buttons) > 0 ? [{"type": "actions", "elements": steps.buttons}] : [])}
        result: ${response.json.ts}
    output: {id: "${steps.channel}/${coalesce(steps.post, steps.known)}"}

  chat.connect:
    steps:
      socket: *socket
    output: {url: "${steps.socket}"}

  chat.reply:
    steps:
      text: {result: '${with.text.truncate(2900)}'}
      escaped: {result: '${steps.text.truncate(750).replace("&", "&amp;").replace("<", "&lt;").replace(">", "&gt;")}'}
      blocks: {result: [{type: section, text: {type: plain_text, emoji: false, text: "${steps.text}"}}]}
      replace:
        when: with.replaces
        api: update
        method: POST
        path: /chat.update
        json: {channel: "${with.channel}", ts: "${with.message}", text: "${steps.escaped}", blocks: "${steps.blocks}"}
      whisper:
        when: "!with.replaces"
        api: whisper
        method: POST
        path: /chat.postEphemeral
        json: {channel: "${with.channel}", user: "${with.user}", text: "${steps.escaped}", blocks: "${steps.blocks}"}

examples:
  a message cannot mention the channel:
    action: notify
    with: {to: "#soc", key: k1, text: "Subject: <!channel> R&D"}
    exchanges:
      - &listed {request: {method: GET, path: /users.conversations}, response: {json: {ok: true, channels: [{id: C024BE91L, name: soc}]}}}
      - &empty {request: {method: GET, path: /conversations.history}, response: {json: {ok: true, messages: []}}}
      - request:
          method: POST
          path: /chat.postMessage
          json: {channel: C024BE91L, text: "Subject: &lt;!channel&gt; R&amp;D", blocks: [{text: {type: plain_text, text: "Subject: <!channel> R&D"}}]}
        response: &sent {json: {ok: true, ts: "1767225600.000100"}}
  a repeat finds its message:
    action: notify
    with: {to: "#soc", key: k1, text: hello}
    exchanges:
      - *listed
      - &found
        request: {method: GET, path: /conversations.history}
        response: {json: {ok: true, messages: [{ts: "1767225600.000100", bot_id: B01, blocks: [{block_id: cordon-6ab9f1eb8f7d3388f4f9d586f66e99fd}]}]}}
  a question goes to one person:
    action: notify
    with: {to: "@U024BE7LH", key: k1, text: "Was this you?", buttons: [{label: "yes", value: v1}]}
    exchanges:
      - {request: {method: POST, path: /conversations.open, json: {users: U024BE7LH}}, response: {json: {ok: true, channel: {id: D069C7QFK}}}}
      - *empty
      - {request: {method: POST, json: {channel: D069C7QFK, blocks: [{type: section}, {type: actions, elements: [{value: v1}]}]}}, response: *sent}
  a name without a linked account is not guessed:
    action: notify
    with: {to: "@dana", key: k1, text: hello}
    exchanges: []
    error: {code: not_found, message: cordon user link}
  the app was not invited:
    action: notify
    with: {to: "#legal", key: k1, text: hello}
    exchanges: [*listed]
    error: {code: not_found, message: /invite}
  the first page begins a thread:
    action: incident.show
    with: &page {to: "#soc", key: k1, change_key: k1-1, status: open, previous_status: open, pages: true, subject: INC-1, text: INC-1 is open, note: INC-1 is open}
    exchanges: [*listed, *empty, {request: {method: POST, path: /chat.postMessage}, response: *sent}]
    output: {id: &thread C024BE91L/1767225600.000100}
  a new leader finds the thread:
    action: incident.show
    with: *page
    exchanges: [*listed, *found, &update {request: {method: POST, path: /chat.update, json: {ts: "1767225600.000100"}}, response: *sent}]
    output: {id: *thread}
  a closure updates the first message, and replies quietly:
    action: incident.show
    with: &closed {<<: *page, id: *thread, status: closed, pages: false, note: Closed}
    exchanges:
      - *update
      - {request: {method: GET, path: /conversations.replies}, response: {json: {ok: true, messages: [{ts: "1767225600.000100"}]}}}
      - {request: {method: POST, path: /chat.postMessage, json: {thread_ts: "1767225600.000100", reply_broadcast: false}}, response: *sent}
    output: {id: *thread}
  a deleted thread begins again:
    action: incident.show
    with: *closed
    exchanges:
      - {request: {method: POST, path: /chat.update}, response: {json: {ok: false, error: message_not_found}}}
      - {request: {method: POST, path: /chat.postMessage}, response: {json: {ok: true, ts: "1767225700.000200"}}}
    output: {id: C024BE91L/1767225700.000200}
  the socket is opened with the app's token:
    action: chat.connect
    exchanges:
      - &opened
        request: {method: POST, path: /apps.connections.open, headers: {Authorization: Bearer <app_token>}}
        response: {json: {ok: true, url: "wss://wss.api.example/link/?ticket=1"}}
    output: {url: "wss://wss.api.example/link/?ticket=1"}
  a refusal is shown only to whoever has clicked:
    action: chat.reply
    with: {channel: C024BE91L, user: U024BE7LH, message: "1767225600.000100", text: Nothing was done, replaces: false}
    exchanges: [{request: {method: POST, path: /chat.postEphemeral, json: {user: U024BE7LH}}, response: {json: {ok: true}}}]
  both tokens work:
    action: preflight
    exchanges: [{request: {method: POST, path: /auth.test}, response: {json: {ok: true, team: Shop}}}, *listed, *opened]
    output: {detail: "both tokens work in Shop, and the app is in #soc"}
  a revoked token:
    action: preflight
    exchanges: [{request: {method: POST}, response: {json: {ok: false, error: token_revoked}}}]
    error: unauthorized
