# Requests, and the cluster that route.js must choose for each. `outrider test` runs them.
- { request: GET /one/hello, expect: one }
- { request: GET /two/hello, expect: two }
