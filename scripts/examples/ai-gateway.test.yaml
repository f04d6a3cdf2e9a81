- request: POST /v1/chat/completions
  headers: { Authorization: Bearer of-the-client }
  env: { ONE_KEY: k1, TWO_KEY: k2 }
  json: { model: qwen-3 }
  expect: { cluster: two, rule: by model, requestHeaders: { Authorization: Bearer k2, X-Api-Key: null } }
- request: POST /v1/chat/completions
  env: { ONE_KEY: k1, TWO_KEY: k2 }
  json: { model: qwen-3 }
  answer: 429
  expect: { cluster: one, rule: spare, requestHeaders: { Authorization: Bearer k1, X-Api-Key: null } }
- { request: GET /v1/models, env: { ONE_KEY: k1, TWO_KEY: k2 }, answer: error, expect: { cluster: two, requestHeaders: { Authorization: Bearer k2 } } }
- { request: GET /v1/models, env: { ONE_KEY: k1, TWO_KEY: k2 }, answer: 404, expect: one }
- { request: GET /v1/models, env: { ONE_KEY: k1, TWO_KEY: "" }, expect: { respond: 503 } }
- { request: GET /v1/../admin/keys, expect: { respond: 404 } }
- { request: POST /v1/chat/completions, headers: { Origin: "https://page.example" }, env: { ONE_KEY: k1, TWO_KEY: k2 }, expect: { respond: 403 } }
