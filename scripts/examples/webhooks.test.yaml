- name: the example in GitHub's documentation
  request: POST /webhooks/github
  headers: { X-Hub-Signature-256: sha256=757107ea0eb2509fc211221cce984b8a37570b6d7586c22c46f4379c8b043e17 }
  body: Hello, World!
  env: { GITHUB_WEBHOOK_SECRET: "It's a Secret to Everybody" }
  expect: one
- name: a changed body
  request: POST /webhooks/github
  headers: { X-Hub-Signature-256: sha256=757107ea0eb2509fc211221cce984b8a37570b6d7586c22c46f4379c8b043e17 }
  body: Hello, World?
  env: { GITHUB_WEBHOOK_SECRET: "It's a Secret to Everybody" }
  expect: { respond: 401 }
- name: an empty secret accepts nothing
  request: POST /webhooks/github
  headers: { X-Hub-Signature-256: sha256=b613679a0814d9ec772f95d778c35fc5ff1697c493715653c6c712144292c5ad }
  env: { GITHUB_WEBHOOK_SECRET: "" }
  expect: { outcome: exception, cluster: null }
- name: Stripe sends two signatures while a secret is replaced
  request: POST /webhooks/stripe
  headers: { Stripe-Signature: "t=1767225600,v1=00,v1=66767d6306a1173a1e9c6a7f1a0ffa2b9f613e44c1a02c71704222e753465204" }
  body: '{"id":"evt_1"}'
  env: { STRIPE_WEBHOOK_SECRET: whsec_example }
  now: 2026-01-01T00:04:00Z
  expect: two
- name: an old event
  request: POST /webhooks/stripe
  headers: { Stripe-Signature: "t=1767225600,v1=66767d6306a1173a1e9c6a7f1a0ffa2b9f613e44c1a02c71704222e753465204" }
  body: '{"id":"evt_1"}'
  env: { STRIPE_WEBHOOK_SECRET: whsec_example }
  now: 2026-01-01T00:06:00Z
  expect: { respond: 401 }
- { request: POST /webhooks/github, expect: { respond: 401 } }
- { request: POST /webhooks/stripe, expect: { respond: 401 } }
- { request: POST /webhooks//github, expect: { respond: 404 } }
