//! `cordon approval`: what is shown to people, and their answers.

use proto::v1::*;
use tonic::{Code, Status, metadata::MetadataMap};

use super::{Cluster, Script, err, out};

#[tokio::test]
async fn an_approver_is_shown_every_task() {
    let task = |item| ApprovalTask {
        item,
        parameters_json: format!(r#"{{"path":"/{item}"}}"#),
        ..ApprovalTask::default()
    };
    let approval = Approval {
        tasks_total: 5,
        tasks: [0, 1, 4, 5, 9].map(task).into(),
        ..Approval::default()
    };
    let cluster = Cluster::start(vec![Script {
        approval,
        ..Script::default()
    }])
    .await;
    let output = cluster.cordon("approval show 3").await;
    let text = out(&output);
    assert_eq!(text.matches("with path").count(), 5, "{text} {}", err(&output));
    assert!(text.contains("\"/9\"") && !text.contains("more, which"), "{text}");
}

#[tokio::test]
async fn an_answer_names_what_was_seen_and_goes_on_with_the_same_id() {
    let approval = Approval {
        id: 3,
        kind: "question".into(),
        status: "waiting".into(),
        binding: "beef".into(),
        missing: 1,
        quorum: 1,
        text: "\x1b[2Jwhich?".into(),
        form: vec![FormField {
            name: "n".into(),
            r#type: "int".into(),
            ..FormField::default()
        }],
        ..Approval::default()
    };
    let gone = Script {
        approval: approval.clone(),
        refusal: Some(Status::unavailable("no leader")),
        ..Script::default()
    };
    let there = Script {
        approval,
        ..Script::default()
    };
    let cluster = Cluster::start(vec![gone, there]).await;
    let output = cluster
        .cordon("approval answer 3 --reason seen --set n=5 -o json")
        .await;
    assert_eq!(output.status.code(), Some(0), "{}", err(&output));
    let answers: Vec<_> = cluster
        .asked
        .iter()
        .map(|asked| asked.lock().unwrap().answers.clone())
        .collect();
    assert_eq!((answers[0].len(), &answers[0]), (1, &answers[1]));
    let answer = &answers[0][0];
    assert_eq!(
        (answer.binding.as_str(), answer.verdict.as_str()),
        ("beef", "answer")
    );
    assert_eq!(answer.output_json, r#"{"n":5}"#);

    // What was seen before can be named, so that nothing else is let go.
    cluster
        .cordon("approval approve 3 --reason seen --binding dead")
        .await;
    let last = cluster.asked[1].lock().unwrap().answers.last().cloned();
    assert_eq!(
        last.map(|answer| (answer.verdict, answer.binding)),
        Some(("approve".into(), "dead".into()))
    );

    let output = cluster.cordon("approval approve 3").await;
    assert_eq!(output.status.code(), Some(2), "a reason is required");
    for command in ["approval show 3", "approval list", "approval watch"] {
        for format in ["table", "json", "jsonl"] {
            let output = cluster.cordon(&format!("{command} -o {format}")).await;
            let text = out(&output);
            assert!(
                text.contains("which?") && !text.contains('\x1b'),
                "{command}: {text:?} {}",
                err(&output)
            );
        }
    }
}

#[tokio::test]
async fn an_answer_that_is_not_taken_says_why() {
    let mut metadata = MetadataMap::new();
    metadata.insert("cordon-code", "approval_late".parse().unwrap());
    for (code, exit) in [
        (Code::FailedPrecondition, 6),
        (Code::AlreadyExists, 6),
        (Code::PermissionDenied, 5),
    ] {
        let cluster = Cluster::start(vec![Script {
            refusal: Some(Status::with_metadata(
                code,
                "approval 3 is over: expired",
                metadata.clone(),
            )),
            ..Script::default()
        }])
        .await;
        let output = cluster.cordon("approval deny 3 --reason no").await;
        assert_eq!(output.status.code(), Some(exit));
        assert_eq!(
            err(&output),
            "error: approval 3 is over: expired\n  code: approval_late\n"
        );
    }
}
