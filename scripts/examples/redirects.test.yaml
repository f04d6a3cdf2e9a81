- { request: GET /about, expect: one }
- request: POST http://www.shop.example/cart?item=7
  expect: { respond: { status: 308, headers: { Location: "https://shop.example/cart?item=7" } } }
- request: GET /about-us?from=mail
  expect: { respond: { status: 308, headers: { Location: "/about?from=mail" } } }
- name: no redirect leads to another site
  request: GET /news//other.example
  expect: { respond: { headers: { Location: /blog//other.example } } }
- name: the app's redirects and cookies stay below /blog/
  request: POST https://shop.example/blog/login
  answer: 303
  backendHeaders: { Location: "https://shop.example/drafts", Set-Cookie: "user=ann; Path=/; HttpOnly" }
  expect:
    cluster: two
    path: /login
    clientHeaders: { Location: "https://shop.example/blog/drafts", Set-Cookie: "user=ann; Path=/blog/; HttpOnly" }
