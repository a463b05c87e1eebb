use serde_json::json;

use super::*;

const VERSION_2: &str = r##"
swagger: "2.0"
info: {title: Forge}
basePath: /api/v1
securityDefinitions: {Token: {type: apiKey, in: query, name: token}, Basic: {type: basic}}
definitions:
  Key: {type: object, required: [title], properties: {id: {type: integer, readOnly: true}, title: {type: string}, readOnly: {type: boolean}}}
paths:
  /users/{userName}/keys:
    parameters: [{name: userName, in: path, type: string, required: true}]
    get:
      operationId: listKeys
      parameters: [{name: page, in: query, type: integer}, {name: in, in: query, type: string}]
      responses: {200: {schema: {type: array, items: {$ref: "#/definitions/Key"}}}}
    post:
      operationId: addKey
      parameters: [{name: body, in: body, schema: {$ref: "#/definitions/Key"}}]
      responses: {201: {schema: {$ref: "#/definitions/Key"}}}
  /users/{userName}/keys/{id}:
    delete:
      operationId: removeKey
      parameters: [{name: userName, in: path, type: string, required: true}, {name: id, in: path, type: integer, required: true}]
      responses: {204: {}}
  /status:
    get:
      operationId: status
      parameters: [{name: page, in: query, type: integer}]
      responses: {200: {schema: {properties: {state: {type: string}, checks: {type: array}}}}}
  /avatar:
    post: {parameters: [{name: picture, in: formData, type: file}], responses: {204: {}}}
"##;

const VERSION_3: &str = r##"{
  "openapi": "3.1.0", "servers": [{"url": "https://api.example/v2/"}],
  "components": {
    "securitySchemes": {"key": {"type": "apiKey", "in": "header", "name": "X-Key"}},
    "schemas": {"Loop": {"allOf": [{"$ref": "#/components/schemas/Loop"}], "properties": {
      "alerts": {"type": "array"}, "nextPageToken": {"type": ["string", "null"]}}}}
  },
  "paths": {
    "/alerts": {"get": {"operationId": "alerts/list", "parameters": [{"name": "pageToken", "in": "query", "schema": {"type": "string"}}],
      "responses": {"200": {"content": {"application/json": {"schema": {"$ref": "#/components/schemas/Loop"}}}}}}},
    "/reset": {"post": {"operationId": "reset", "responses": {"204": {}}}},
    "/other": {"put": {"operationId": "other", "requestBody": {"$ref": "other.json#/Body"}}}
  }
}"##;

/// Imports all operations, and runs these examples with the result.
fn imported(text: &str, examples: Value) -> Imported {
    let description = Description::parse(text).unwrap();
    let operations = description.operations();
    let mut imported = import(&description, "our-tool", &Vec::from_iter(&operations));
    imported.file["examples"] = examples;
    let compiled = integration::compile(&imported.file.to_string()).unwrap();
    let no_mappings: integration::Mapper = std::sync::Arc::new(|_, _, _| Ok(Vec::new()));
    for result in compiled.test(&no_mappings) {
        assert_eq!(result.failure, None, "{}: {:#}", result.name, imported.file);
    }
    imported
}

#[test]
fn version_2_gives_typed_actions_with_pages() {
    let page = |number: Value, keys: Value| json!({"request": {"method": "GET", "path": "/api/v1/users/ann/keys", "query": {"page": number, "in": "x"}}, "response": {"json": keys}});
    let examples = json!({
        "pages": {
            "action": "our_tool.list_keys", "with": {"user_name": "ann", "in2": "x"}, "output": {"items": [{"id": 1}, {"id": 2}]},
            "exchanges": [page(Value::Null, json!([{"id": 1}])), page(json!("2"), json!([{"id": 2}])), page(json!("3"), Value::Null)],
        },
        "one thing": {
            "action": "our_tool.status", "output": {"state": "failure"},
            "exchanges": [{"request": {"method": "GET"}, "response": {"json": {"state": "failure", "checks": [1]}}}],
        },
        "body": {
            "action": "our_tool.add_key", "with": {"user_name": "ann", "title": "t"}, "output": {"id": 3, "read_only": null},
            "exchanges": [{"request": {"method": "POST", "json": {"title": "t", "readOnly": null}}, "response": {"status": 201, "json": {"id": 3}}}],
        },
    });
    let imported = imported(VERSION_2, examples);
    assert_eq!(imported.destructive, ["our_tool.add_key", "our_tool.remove_key"]);
    assert_eq!(imported.file["actions"]["our_tool.add_key"]["impact"], "destroy");
    assert_eq!(
        imported.left_out,
        [("post_avatar".to_owned(), "it uploads a file".to_owned())]
    );
    assert!(imported.file["connection"]["password_file"].is_object());
}

#[test]
fn creation_and_deletion_are_paired_by_one_line() {
    let mut file = imported(VERSION_2, json!({})).file;
    file["actions"]["our_tool.add_key"]["inverse"] = json!("our_tool.remove_key");
    integration::compile(&file.to_string()).unwrap();
}

#[test]
fn version_3_follows_cursors_and_names_what_it_cannot_express() {
    let exchanges = json!([
        {"request": {"method": "GET", "path": "/alerts"}, "response": {"json": {"alerts": [1], "nextPageToken": "b"}}},
        {"request": {"method": "GET", "query": {"pageToken": "b"}}, "response": {"json": {"nextPageToken": null}}},
    ]);
    let imported = imported(
        VERSION_3,
        json!({"cursor": {"action": "our_tool.alerts_list", "exchanges": exchanges, "output": {"items": [1]}}}),
    );
    assert_eq!(
        imported.file["connection"]["url"]["default"],
        "https://api.example/v2"
    );
    assert_eq!(imported.destructive, ["our_tool.reset"]);
    assert!(
        imported.left_out[0].1.contains("bundle"),
        "{:?}",
        imported.left_out
    );
    assert!(Description::parse("playbook: p").unwrap_err().contains("OpenAPI"));
}
