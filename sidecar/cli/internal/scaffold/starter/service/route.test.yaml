# yaml-language-server: $schema=tests.schema.json
# Sample requests with the decision that route.js must make; `outrider test` runs them.
# The sidecar refuses a script that fails one. "Testing a script" in README.md next to
# this file documents the format. `expect: {}` accepts any decision, so add a case for
# each rule that you write.
- { name: the script does not fail on a call, request: GET /, peer: shop, expect: {} }
#- { request: POST /refunds, peer: shop, expect: app }
#- { request: POST /refunds, peer: stock, expect: { respond: { status: 403 } } }
