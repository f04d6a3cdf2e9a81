- request: OPTIONS /orders
  headers: { Origin: "https://shop.example", Access-Control-Request-Method: PUT }
  expect: { respond: { status: 204, headers: { Access-Control-Allow-Origin: "https://shop.example" } } }
- name: a preflight from another origin is not allowed
  request: OPTIONS /orders
  headers: { Origin: "https://shop.example.org", Access-Control-Request-Method: PUT }
  expect: { respond: { status: 204, headers: { Access-Control-Allow-Origin: null } } }
- request: GET /orders
  headers: { Origin: "https://shop.example" }
  backendHeaders: { Vary: Accept-Encoding }
  expect: { cluster: one, clientHeaders: { Access-Control-Allow-Origin: "https://shop.example", Vary: "Accept-Encoding, Origin" } }
- name: a backend cannot allow every origin
  request: GET /search
  headers: { Origin: "null" }
  backendHeaders: { Access-Control-Allow-Origin: "*" }
  expect: { cluster: two, clientHeaders: { Access-Control-Allow-Origin: null, Vary: Origin } }
