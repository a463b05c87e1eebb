//! What a call sends, and how it ends.

use serde_json::{Value, json};

use crate::{Call, Context, Failure, Input, Next, Request, Response, compile};

const BASE: &str = "https://api.example/v1";
const SECRET: &str = "s3cret/of+the key";

struct Transcript {
    requests: Vec<Request>,
    pauses_ms: Vec<u64>,
    end: Result<Value, Failure>,
}

impl Transcript {
    /// The code, and whether the effect is unknown.
    fn failure(&self) -> (&str, bool) {
        let failure = self.end.as_ref().unwrap_err();
        (&failure.code, failure.is_effect_unknown)
    }
}

/// Runs steps as an action that changes something. The output's `user` is the result of the step `a`, as JSON.
/// A response is `lost` or `STATUS|HEADER: VALUE|BODY`; the last one repeats.
fn run(url: &str, user: &str, steps: &str, responses: &[&str]) -> Transcript {
    let text = format!(
        "integration: t\nsummary: t\nsecrets: {{key: {{about: k}}}}\nerror_message: ${{response.text}}\n\
         actions: {{identity.revoke_sessions: {{steps: {{{steps}}}, output: {{user: '${{toJson(steps.a)}}'}}}}}}"
    );
    let integration = compile(&text).unwrap_or_else(|problems| panic!("{problems}"));
    let secrets = [("key".to_owned(), SECRET.to_owned())].into();
    let context = Context {
        api_urls: [].into(),
        url: url.to_owned(),
        settings: Default::default(),
        secrets,
        key: "k".to_owned(),
        mapper: super::mapper(),
    };
    let mut call = Call::new(
        &integration,
        "identity.revoke_sessions",
        &json!({"user": user}),
        context,
    )
    .unwrap();
    let (mut requests, mut pauses_ms, mut input) = (Vec::new(), Vec::new(), Input::Resume);
    let end = loop {
        input = match call.advance(input, pauses_ms.iter().sum()) {
            Ok(Next::Send(request)) => {
                requests.push(request);
                parse_response(responses[requests.len().min(responses.len()) - 1])
            }
            Ok(Next::Wait { ms }) => {
                pauses_ms.push(ms);
                Input::Resume
            }
            Ok(Next::Done(output)) => break Ok(output["user"].clone()),
            Err(failure) => break Err(failure),
        };
    };
    Transcript {
        requests,
        pauses_ms,
        end,
    }
}

fn parse_response(text: &str) -> Input {
    if text == "lost" {
        return Input::NoResponse {
            code: "unreachable".to_owned(),
            message: "lost".to_owned(),
            may_have_arrived: true,
        };
    }
    let mut parts = text.split('|');
    let status = parts.next().unwrap().parse().unwrap();
    let header = parts.next().and_then(|header| header.split_once(": "));
    let headers = header
        .map(|(name, value)| (name.to_owned(), value.to_owned()))
        .into_iter()
        .collect();
    Input::Response(Response {
        status,
        headers,
        body: parts.next().unwrap_or_default().into(),
    })
}

#[test]
fn a_value_cannot_change_the_path_the_query_or_the_headers() {
    let step = "a: {method: DELETE, path: '/u/${with.user}/s', query: {q: '${with.user}'}, headers: {X: '${with.user}'}}";
    let sent = run("https://api.example/v1/?sig=1", "a/b?c#%2e&ü", step, &["204"]);
    let encoded = "a%2Fb%3Fc%23%252e%26%C3%BC";
    assert_eq!(
        sent.requests[0].url,
        format!("{BASE}/u/{encoded}/s?sig=1&q={encoded}")
    );
    for user in ["", ".", "..", "../admin", "a\\..\\b", "a\r\nY: 1"] {
        let refused = run(BASE, user, step, &["204"]);
        assert_eq!(
            (refused.failure(), refused.requests.len()),
            (("parameters", false), 0),
            "{user}"
        );
    }
}

#[test]
fn only_a_write_can_have_an_unknown_effect() {
    for (response, code, is_unknown) in [
        ("lost", "unreachable", true),
        ("200||<html>", "bad_answer", true),
        ("504", "unavailable", true),
        ("520", "unavailable", true),
        ("524", "unavailable", true),
        ("503", "unavailable", false),
        ("429", "rate_limited", false),
        ("404", "not_found", false),
        ("403", "denied", false),
    ] {
        assert_eq!(
            run(BASE, "u", "a: {method: POST}", &[response]).failure(),
            (code, is_unknown)
        );
        assert_eq!(
            run(BASE, "u", "a: {method: GET}", &[response]).failure(),
            (code, false)
        );
    }
    assert_eq!(
        run(BASE, "u", "a: {method: GET}", &["200"]).failure(),
        ("bad_answer", false)
    );
    let two_steps = "a: {method: POST, accept: response.status == 404}, b: {method: GET}";
    assert_eq!(
        run(BASE, "u", two_steps, &["204", "403"]).failure(),
        ("denied", true)
    );
    assert_eq!(
        run(BASE, "u", two_steps, &["404", "403"]).failure(),
        ("denied", false)
    );
}

#[test]
fn items_go_on_after_throttling_with_keys_that_a_repeated_call_keeps() {
    let step = |items| format!("a: {{foreach: {{in: {items}, as: i}}, method: POST, result: '${{i}}'}}");
    let first = run(
        BASE,
        "u",
        &step("[1, 2]"),
        &["204", "429|Retry-After: Thu, 01 Jan 1970 00:00:07 GMT", "204"],
    );
    assert_eq!(
        (first.end.unwrap(), first.pauses_ms),
        (json!("[1,2]"), vec![7_000])
    );
    let keys: Vec<&str> = first
        .requests
        .iter()
        .map(|request| request.key.as_str())
        .collect();
    assert!(keys[0] != keys[1] && keys[1] != keys[2]);
    assert_eq!(run(BASE, "u", &step("[2]"), &["204"]).requests[0].key, keys[1]);

    let throttled = run(BASE, "u", &step("[1, 2]"), &["204", "429"]);
    assert_eq!(
        (throttled.failure(), throttled.pauses_ms.len()),
        (("rate_limited", true), 4)
    );
    for doubtful in ["lost", "500", "504"] {
        assert_eq!(
            run(BASE, "u", &step("[1, 2]"), &["204", doubtful]).requests.len(),
            2
        );
    }
}

#[test]
fn pages_stay_at_the_origin_and_are_never_cut_silently() {
    let step = "a: {method: GET, path: /l, pages: {while: has(response.links.next), url: '${response.links.next}', max: 3}}";
    let page = |next: &str| format!("200|Link: </l>; rel=\"self\", <{next}>; rel=\"next\"|[1]");
    let whole = run(BASE, "u", step, &[&page("?p=2"), "503", "200||[2]"]);
    assert_eq!(whole.end.unwrap(), "[1,2]");
    assert_eq!(whole.requests[2].url, format!("{BASE}/l?p=2"));
    assert_eq!(
        run(BASE, "u", step, &[&page("?p=2")]).failure(),
        ("too_large", false)
    );
    for next in [
        "//other.example/",
        "http://api.example/",
        "https://api.example:8/",
        "https://api.example@other.example/",
    ] {
        let refused = run(BASE, "u", step, &[&page(next)]);
        assert_eq!(
            (refused.failure().0, refused.requests.len()),
            ("bad_answer", 1),
            "{next}"
        );
    }
}

#[test]
fn a_job_is_followed_through_an_outage_until_it_ends() {
    let steps = "start: {method: POST}, a: {method: GET, poll: {until: response.json == 1, every: 1s, timeout: 1m}, \
                 errors: [{when: response.json == 2, code: job_failed}]}";
    let done = run(
        BASE,
        "u",
        steps,
        &["202", "200||0", "lost", "503|Retry-After: 9", "200||1"],
    );
    assert_eq!(
        (done.end.unwrap(), done.pauses_ms),
        (json!("1"), vec![1_000, 1_000, 9_000])
    );
    assert_eq!(
        run(BASE, "u", steps, &["202", "200||0"]).failure(),
        ("timeout", true)
    );
    assert_eq!(
        run(BASE, "u", steps, &["202", "200||2"]).failure(),
        ("job_failed", false)
    );
    let inherited = steps.replace("method: POST", "when: false, method: POST");
    assert_eq!(
        run(BASE, "u", &inherited, &["200||0"]).failure(),
        ("timeout", true)
    );
}

#[test]
fn polls_back_off_and_the_last_one_is_at_the_timeout() {
    let steps = "a: {method: GET, api: jobs, poll: {until: response.json == 1, every: 15s, timeout: 1h}}";
    let pending = run(BASE, "u", steps, &["200||0"]);
    assert_eq!(pending.failure(), ("timeout", true));
    let pauses_ms = &pending.pauses_ms;
    assert_eq!((pauses_ms[0], pauses_ms.iter().max()), (15_000, Some(&120_000)));
    assert!(pauses_ms.len() < 45 && pauses_ms.iter().sum::<u64>() > 3_585_000);
    for (polls, request) in (0..).zip(&pending.requests) {
        assert_eq!((request.polls, request.api.as_deref()), (polls, Some("jobs")));
    }
}

#[test]
fn secrets_that_a_server_repeats_are_removed() {
    let (step, hook) = (
        "a: {method: GET, query: {k: '${secrets.key}'}}",
        "s3cretXXXXXXXXXXXXXXXXXX",
    );
    for status in [200, 400] {
        let echo = format!("{status}||\"{SECRET} s3cret%2Fof%2Bthe%20key {hook}\"");
        let transcript = run(&format!("{BASE}/{hook}"), "u", step, &[&echo]);
        let shown = format!("{:?} {:?}", transcript.end, transcript.requests);
        assert!(
            shown.contains("[secret] [secret] [secret]") && !shown.contains("s3cret"),
            "{shown}"
        );
    }
}

#[test]
fn a_connection_must_fit_the_settings() {
    let veeam = crate::library::find("veeam").unwrap();
    for (settings, secrets, message) in [
        (json!({"usr": "a"}), &["password"][..], "did you mean `user`?"),
        (json!({"user": "a"}), &[], "needs `secret_files.password`"),
        (
            json!({"user": "a", "password": "b"}),
            &[],
            "belongs in `secret_files`",
        ),
        (
            json!({"user": "a", "power_up": "no"}),
            &["password"],
            "wrong type",
        ),
    ] {
        let found = veeam
            .check_settings(settings.as_object().unwrap(), secrets)
            .unwrap_err();
        assert!(found.contains(message), "{found}");
    }
}

#[test]
fn failed_item_does_not_outlast_an_outage() {
    let down = ["{request: {method: GET}, response: {status: 503}}"; 50].join(", ");
    super::passing(&format!(
        "integration: t\nsummary: s\nactions:\n  domain.lookup:\n    steps:\n      \
         each: {{foreach: {{in: '{:?}', as: n}}, method: GET, path: /a, failed_item: '${{error.code}}'}}\n\
         examples:\n  ten items are tried five times:\n    \
         {{action: domain.lookup, with: {{domain: a.example}}, exchanges: [{down}], error: unavailable}}\n",
        [0; 20]
    ));
}
