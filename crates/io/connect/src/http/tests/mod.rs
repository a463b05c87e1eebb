//! The kind `http` against servers that misbehave.

mod credentials;
mod integrations;
pub(crate) mod mock;
mod signing;

use std::time::Duration;

use serde_json::json;

use self::mock::{Mock, Tool, answer, down, end, half_a_body, ok};

#[tokio::test]
async fn every_bad_answer_has_a_typed_end() {
    let page = |status| answer(status, &["content-type: text/html"], "<h1>Sorry</h1>");
    for (bytes, of_read, of_write, gets_new_key) in [
        (String::new(), "unreachable", "answer_lost?", false),
        ("SSH-2.0-x\r\n".to_owned(), "unreachable", "answer_lost?", false),
        (half_a_body(), "unreachable", "answer_lost?", false),
        (page(401), "unauthorized", "unauthorized", true),
        (page(404), "not_found", "not_found", true),
        (page(409), "refused", "refused", false),
        (page(429), "rate_limited", "rate_limited", true),
        (page(500), "refused", "refused", true),
        (page(503), "unavailable", "unavailable", true),
        (page(504), "unavailable", "answer_lost?", false),
        (page(520), "unavailable", "answer_lost?", false),
        (page(524), "unavailable", "answer_lost?", false),
    ] {
        let mock = Mock::start(std::slice::from_ref(&bytes)).await;
        let tool = Tool::new(&mock.url, "");
        assert_eq!(end(tool.send("GET").await), of_read, "{bytes}");
        let error = tool.send("POST").await.unwrap_err();
        assert_eq!(error.is_conclusive, gets_new_key, "{bytes}");
        assert_eq!(end(Err(error)), of_write, "{bytes}");
        assert_eq!(mock.requests().len(), 2, "only the engine retries");
    }
    let (url, _socket) = down();
    assert_eq!(end(Tool::new(&url, "").send("POST").await), "unreachable");
}

#[tokio::test]
async fn retry_after_is_seconds_or_a_date_on_the_servers_clock() {
    for (value, seconds) in [
        ("120", Some(120)),
        ("Sun, 06 Nov 1994 08:01:30 GMT", Some(90)),
        ("Sun, 06 Nov 1994 07:00:00 GMT", None),
        ("-1", None),
        ("1e99", None),
        ("soon", None),
    ] {
        let headers = [
            "date: Sun, 06 Nov 1994 08:00:00 GMT",
            &format!("retry-after: {value}"),
        ];
        let mock = Mock::start(&[answer(429, &headers, "")]).await;
        let error = Tool::new(&mock.url, "").send("GET").await.unwrap_err();
        assert_eq!(error.retry_after, seconds.map(Duration::from_secs), "{value}");
    }
}

#[tokio::test]
async fn a_body_has_its_content_type() {
    let mock = Mock::start(&[ok(json!({}))]).await;
    let tool = Tool::new(&mock.url, "");
    for (content_type, field, value, body) in [
        ("application/xml", "text", json!("<a/>"), "<a/>"),
        (
            "application/merge-patch+json",
            "json",
            json!({"a": null}),
            r#"{"a":null}"#,
        ),
        (
            super::call::FORM,
            "json",
            json!({"a": "x&y", "b": [1, 2], "c": null}),
            "a=x%26y&b=1&b=2",
        ),
    ] {
        let parameters = json!({"method": "POST", "path": "/", "content_type": content_type, field: value});
        tool.call("http.call", parameters).await.unwrap();
        let request = mock.requests().pop().unwrap();
        let types: Vec<_> = request
            .lines()
            .filter_map(|line| line.strip_prefix("content-type: "))
            .collect();
        assert_eq!((types, request.lines().last()), (vec![content_type], Some(body)));
    }
}

#[tokio::test]
async fn a_call_beyond_the_rate_is_not_sent() {
    let mock = Mock::start(&[ok(json!({}))]).await;
    let tool = Tool::new(&mock.url, "calls_per_minute = 1");
    tool.send("POST").await.unwrap();
    let error = tool.send("POST").await.unwrap_err();
    assert!(error.retry_after.is_some());
    assert_eq!(
        (end(Err(error)).as_str(), mock.requests().len()),
        ("rate_limited", 1)
    );
}

#[tokio::test]
async fn a_download_is_whole_or_an_error() {
    let whole = answer(200, &["etag: \"v1\""], "0123456789");
    let mock = Mock::start(&[whole.clone(), answer(304, &[], ""), whole, half_a_body()]).await;
    let config = super::Config {
        url: Some(mock.url.clone()),
        ..super::Config::default()
    };
    let setup = crate::Setup {
        name: "tool",
        files: &crate::files::Files::Folder(".".into()),
        transport: &crate::Transport::default(),
    };
    let downloader = super::Downloader::new(&config, &setup).unwrap();
    let get = |etag, bytes_max| downloader.download("", etag, bytes_max);
    let first = get(None, 10).await.unwrap().unwrap();
    assert_eq!(first.body, b"0123456789");
    assert!(get(first.etag.as_deref(), 10).await.unwrap().is_none());
    assert!(mock.requests()[1].contains("if-none-match: \"v1\""));
    assert_eq!(get(None, 9).await.unwrap_err().code, "too_large");
    assert_eq!(get(None, 99).await.unwrap_err().code, "unreachable");
}

/// Makes one call in this turn, and returns the limit that it met.
async fn limit_met(tool: &Tool, turn: crate::turn::Turn) -> Option<crate::turn::Limit> {
    let turn = std::sync::Arc::new(turn);
    let call = crate::Call {
        evidence: None,
        action: super::ACTION,
        parameters: &json!({"connection": "tool", "method": "GET", "path": "/"}),
        idempotency_key: "key",
        read_deadline: crate::ReadDeadline::default(),
    };
    let connections = tool.connections.clone().taking(Some(turn.clone()));
    let result = connections.call("tool", &call).await;
    let limit = turn.report.lock().throttle.take().map(|throttle| throttle.limit);
    assert_eq!(result.is_err(), limit.is_some(), "{result:?}");
    limit
}

#[tokio::test]
async fn limits_leave_room_for_urgent_calls() {
    use crate::turn::{Limit, Turn};
    let urgent = || Turn {
        is_urgent: true,
        ..Turn::default()
    };
    let mock = Mock::start(&vec![ok(json!({})); 12]).await;
    let tool = Tool::new(&mock.url, "calls_per_minute = 10");
    for _ in 0..9 {
        assert_eq!(limit_met(&tool, Turn::default()).await, None);
    }
    assert!(matches!(
        limit_met(&tool, Turn::default()).await,
        Some(Limit::Rate { .. })
    ));
    assert_eq!(limit_met(&tool, urgent()).await, None);
    assert!(matches!(
        limit_met(&tool, urgent()).await,
        Some(Limit::Rate { .. })
    ));

    let tool = Tool::new(&mock.url, "calls_per_day = 1");
    assert_eq!(limit_met(&tool, Turn::default()).await, None);
    assert_eq!(limit_met(&tool, Turn::default()).await, Some(Limit::DailyQuota));
    assert_eq!(limit_met(&tool, urgent()).await, None);
    assert_eq!(mock.requests().len(), 12);
}
