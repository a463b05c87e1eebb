//! No text makes the evaluator panic.

use proptest::prelude::*;

proptest! {
    #![proptest_config(ProptestConfig::with_cases(512))]

    #[test]
    fn any_expression(source in "[a-z.()\\[\\]{}!?:,'\" +*<>=&|0-9-]{0,80}") {
        let mut scope = expr::eval::Scope::new();
        scope.bind("a", &serde_json::json!({"b": [1, {"c": "x"}], "d": null}));
        let _ = scope.eval(&expr::Expression(source));
    }
}
