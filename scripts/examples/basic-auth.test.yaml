- { request: GET /, env: { SITE_PASSWORD: sesame }, expect: { respond: 401 } }
- request: GET /
  headers: { Authorization: Basic YWRtaW46c2VzYW1l }      # admin:sesame
  env: { SITE_PASSWORD: sesame }
  expect: { cluster: one, requestHeaders: { Authorization: null, X-User: admin } }
