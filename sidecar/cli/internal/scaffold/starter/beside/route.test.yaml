# yaml-language-server: $schema=tests.schema.json
# Sample requests with the decision that route.js must make; `outrider test` runs them.
# The sidecar refuses a script that fails one. "Testing a script" in README.md next to
# this file documents the format. `expect: {}` accepts any decision, so add a case for
# each rule that you write.

# Incoming requests.
- { name: the script does not fail on the home page, listener: in, request: GET /, expect: {} }
#- { listener: in, request: GET /admin, expect: { respond: { status: 403 } } }

# The app's own calls.
- { name: the script does not fail on a call, listener: out, request: GET /, expect: {} }
#- { name: the app reaches an internal service, listener: out, request: GET /orders/1, expect: orders }
#- { name: clients do not reach it, listener: in, request: GET /orders/1, expect: app }
