//! A pod sets itself up, and gets a web shell half a minute later.

use catalogue::table::timeline::EventKind::{FileCreated, SecretFile, Source};

use super::*;

const WWW: &str = "/proc/containers/shop_web_app/www";
const KEY: &str = "AKIAIOSFODNN7EXAMPLE";

fn site() -> Site {
    let mut site = Site::default();
    site.process(-30, "0", "", "/usr/sbin/apache2");
    site.add("web", -28, FileCreated, "0", &format!("{WWW}/settings.php"))
        .mentions = Some(vec!["198.51.100.7".to_owned()]);
    site.add("web", -25, Source, "", "access log");
    site.request(-20, CUSTOMER, "GET /settings.php");
    site.request(-1, STRANGER, "POST /upload.php");
    site.add("web", -1, FileCreated, "33", &format!("{WWW}/x.php"))
        .behaviour = Some(vec!["runs_request".to_owned()]);
    site.request(2, STRANGER, "GET /x.php?c=id");
    site.add(
        "web",
        -30,
        SecretFile,
        "",
        "/proc/containers/shop_web_app/proc/1/environ",
    )
    .mentions = Some(vec![KEY.to_owned()]);
    site.last().untimed = Some(true);
    for (_, row) in &mut site.rows {
        (row.container, row.container_name) = (Some("0a".to_owned()), Some("shop/web/app".to_owned()));
    }
    site
}

fn trace(site: &Site) -> Traced {
    site.trace_from(Lead {
        host: Some("web".to_owned()),
        containers: vec!["shop/web".to_owned()],
        ..Lead::default()
    })
}

#[test]
fn pod_story_has_the_request_the_page_and_the_key_but_not_the_start() {
    let story = trace(&site());
    assert_eq!(
        outcome(&story),
        (Verdict::Intrusion, Some(STRANGER), "web".to_owned())
    );
    assert_eq!(only_pod(&story, "web"), Some(("shop", "web")));
    let indicators = Vec::from_iter(story.indicators.iter().map(|indicator| indicator.value.as_str()));
    assert_eq!(indicators, [STRANGER, &format!("{WWW}/x.php")]);
    assert_eq!(story.credentials[0].access_keys, Some(vec![KEY.to_owned()]));
}

#[test]
fn pod_start_hides_no_implant() {
    let mut site = site();
    site.rows[1].1.behaviour = Some(vec!["miner".to_owned()]);
    assert!(
        trace(&site)
            .indicators
            .iter()
            .any(|file| file.value.ends_with("settings.php"))
    );
}

#[test]
fn pod_story_blames_no_client_of_another_pod() {
    let mut site = site();
    for (_, row) in site
        .rows
        .iter_mut()
        .filter(|(_, row)| row.kind == EventKind::Request)
    {
        row.container_name = Some("bank/web/app".to_owned());
    }
    assert_eq!(
        outcome(&trace(&site)),
        (Verdict::Intrusion, None, "web".to_owned())
    );
}
