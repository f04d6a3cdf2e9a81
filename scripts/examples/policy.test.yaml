# A case gives one response for each cluster, so it has the keys of both servers here.
- { request: GET /orders, expect: { respond: 401 } }
- name: both agree
  request: GET /x/../orders
  headers: { Authorization: Bearer abc }
  env: { TWO_KEY: a2V5 }
  ask: { two: { json: { active: true, aud: shop, sub: ann, result: true } } }
  expect: { cluster: one, path: /orders, requestHeaders: { X-User: ann } }
- name: the token has expired
  request: GET /orders
  headers: { Authorization: Bearer abc }
  env: { TWO_KEY: a2V5 }
  ask: { two: { json: { active: false, result: true } } }
  expect: { respond: 401 }
- name: the token is for another app
  request: GET /orders
  headers: { Authorization: Bearer abc }
  env: { TWO_KEY: a2V5 }
  ask: { two: { json: { active: true, aud: workshop, sub: ann, result: true } } }
  expect: { respond: 401 }
- name: the policy refuses
  request: GET /orders
  headers: { Authorization: Bearer abc }
  env: { TWO_KEY: a2V5 }
  ask: { two: { json: { active: true, aud: shop, sub: bob, result: false } } }
  expect: { respond: 403 }
- name: an encoded slash
  request: GET /orders%2F7
  headers: { Authorization: Bearer abc }
  env: { TWO_KEY: a2V5 }
  ask: { two: { json: { active: true, aud: shop, sub: ann, result: true } } }
  expect: { respond: 400 }
- name: introspection is down
  request: GET /orders
  headers: { Authorization: Bearer abc }
  env: { TWO_KEY: a2V5 }
  ask: { two: 502 }
  expect: { respond: 503, rule: introspection has failed }
- name: introspection answers with a page
  request: GET /orders
  headers: { Authorization: Bearer abc }
  env: { TWO_KEY: a2V5 }
  ask: { two: { text: "<h1>Sign in</h1>" } }
  expect: { respond: 503, rule: introspection has failed }
- name: introspection answers nonsense
  request: GET /orders
  headers: { Authorization: Bearer abc }
  env: { TWO_KEY: a2V5 }
  ask: { two: { json: { active: "false", sub: ann, result: true } } }
  expect: { respond: 503, rule: introspection has failed }
- name: the policy is not loaded
  request: GET /orders
  headers: { Authorization: Bearer abc }
  env: { TWO_KEY: a2V5 }
  ask: { two: { json: { active: true, aud: shop, sub: ann } } }
  expect: { respond: 503, rule: the policy has no result }
- name: the policy answers nonsense
  request: GET /orders
  headers: { Authorization: Bearer abc }
  env: { TWO_KEY: a2V5 }
  ask: { two: { json: { active: true, aud: shop, sub: ann, result: { allow: false } } } }
  expect: { respond: 503, rule: the policy has no result }
