- request: GET /download/7
  ask: { one: { status: 200, headers: { X-Accel-Redirect: /protected/report.pdf } } }
  expect: { cluster: two, path: /report.pdf }
- request: GET /download/7
  ask: { one: { status: 302, headers: { Location: /login } } }
  expect: { respond: { status: 302, headers: { Location: /login } } }
- { request: GET /download/7, ask: { one: 200 }, expect: { respond: 502 } }
- { request: POST /download/7, expect: one }
- { request: GET /protected/report.pdf, expect: one }
