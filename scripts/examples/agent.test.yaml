- listener: outbound
  request: GET https://api.search.example/v1?q=otters
  headers: { Authorization: Bearer invented }
  env: { SEARCH_KEY: s3 }
  expect: { cluster: one, requestHeaders: { Authorization: Bearer s3 }, limit: 60/min }
- { listener: outbound, request: POST https://api.tickets.example/issues, env: { TICKETS_KEY: t5 }, expect: two }
- { listener: outbound, request: DELETE https://api.tickets.example/issues/1, env: { TICKETS_KEY: t5 }, expect: { respond: 405 } }
- { listener: outbound, request: GET https://api.search.example/, env: { SEARCH_KEY: "" }, expect: { respond: 503 } }
- { listener: outbound, request: GET https://evil.example/?stolen=data, expect: { respond: 403, rule: unknown host } }
- { listener: outbound, request: GET https://constructor/, expect: { respond: 403 } }
- { request: GET http://api.search.example/, env: { SEARCH_KEY: s3 }, expect: { respond: 403, rule: incoming } }
