//! How an output says that its action did not look at everything.

use serde_json::Value;

/// The lists in which actions name what they did not look at.
pub const GAP_LISTS: [&str; 6] = [
    "gaps",
    "errors",
    "skipped",
    "unsearched",
    "unanswered",
    "kinds_not_searched",
];

/// Whether an output lacks something, although its task succeeded.
pub fn is_partial(output: &Value) -> bool {
    // An action that does several searches has an object for each.
    let fields = output.as_object().into_iter().flat_map(|fields| fields.values());
    let searches = fields.filter(|field| field["truncated"].is_boolean());
    let has_whole_list = searches.clone().any(|search| !search["whole_list"].is_null());
    output["complete"] == false
        || output["stopped"] == true
        || names_gaps(output)
        || (!has_whole_list && is_cut(output))
        || searches
            .clone()
            .any(|search| names_gaps(search) || is_cut(search))
}

fn names_gaps(part: &Value) -> bool {
    GAP_LISTS.iter().any(|list| !part[*list][0].is_null()) || part["unseen"].as_u64() > Some(0)
}

fn is_cut(part: &Value) -> bool {
    match &part["whole_list"] {
        Value::Null => part["truncated"] == true,
        whole => whole["truncated"] == true,
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_gap_anywhere_makes_an_output_partial() {
        let gap = json!([{"path": "/var/log/app.log", "code": "link_outside"}]);
        let whole = json!({"truncated": true, "whole_list": {"truncated": false}});
        for (output, expected) in [
            (json!({"matches": [], "errors": [], "unseen": 0}), false),
            (json!({"truncated": true, "sigma": whole}), false),
            (whole, false),
            (json!({"errors": gap}), true),
            (json!({"sigma": {"truncated": false, "skipped": gap}}), true),
            (
                json!({"truncated": true, "whole_list": {"truncated": true}}),
                true,
            ),
            (json!({"truncated": true}), true),
            (json!({"complete": false}), true),
        ] {
            assert_eq!(is_partial(&output), expected, "{output}");
        }
    }
}
