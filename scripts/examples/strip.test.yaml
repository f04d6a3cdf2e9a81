- request: GET /report?api_key=k1&year=7
  headers: { Cookie: 'sso=s1; cart="a b"; cart=2' }
  expect: { cluster: one, path: "/report?year=7", requestHeaders: { Cookie: 'cart="a b"; cart=2' } }
- request: GET /report?api_key=k1
  headers: { Cookie: sso=s1 }
  expect: { path: "/report?", requestHeaders: { Cookie: null } }
