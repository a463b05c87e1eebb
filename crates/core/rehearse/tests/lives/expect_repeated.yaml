playbook: expect-repeated
version: 1
steps:
  ticket:
    do: http.call
    with: {connection: itsm, method: POST, path: /tickets}
    expect: has(output.json.id)
