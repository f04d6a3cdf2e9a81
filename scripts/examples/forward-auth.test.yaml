- request: GET /cart
  headers: { X-Auth-Request-Groups: admins, X-Auth-Request-Preferred-Username: root }
  ask: { two: { status: 202, headers: { X-Auth-Request-User: ann, Set-Cookie: [s0=a, s1=b] } } }
  expect:
    cluster: one
    requestHeaders: { X-Auth-Request-User: ann, X-Auth-Request-Groups: null, X-Auth-Request-Preferred-Username: null }
    responseHeaders: { Set-Cookie: [s0=a, s1=b] }
- request: GET /cart?a=1&b=2
  headers: { Accept: text/html }
  ask: { two: 401 }
  expect: { respond: { status: 302, headers: { Location: "/oauth2/start?rd=%2Fcart%3Fa%3D1%26b%3D2" } } }
- { request: POST /api, ask: { two: 401 }, expect: { respond: { status: 401, headers: { Location: null } } } }
- { request: GET /, ask: { two: { status: 302, headers: { Location: /portal } } }, expect: { respond: { status: 302, headers: { Location: /portal } } } }
- { request: GET /, ask: { two: { status: 429, headers: { Retry-After: "7" } } }, expect: { respond: { status: 429, headers: { Retry-After: "7" } } } }
- { request: GET /, ask: { two: 502 }, expect: { respond: 502 } }
- { request: GET /oauth2/callback?code=1, expect: { cluster: two, requestHeaders: { X-Forwarded-Uri: /oauth2/callback?code=1 } } }
