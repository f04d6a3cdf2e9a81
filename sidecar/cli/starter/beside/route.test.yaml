# yaml-language-server: $schema=tests.schema.json
# Sample requests with the cluster that route.js must choose; `outrider test` runs them.
# "Testing a script" in README.md next to this file documents the format.

# Incoming requests.
- { name: the app serves the home page, listener: in, request: GET /, expect: app }
- { name: clients cannot reach an internal service, listener: in, request: GET /orders/1, expect: app }
#- { listener: in, request: GET /admin, expect: { respond: { status: 403 } } }

# The app's own calls.
- { name: a call without a rule gets 404, listener: out, request: GET /, expect: { cluster: null } }
#- { listener: out, request: GET /orders/1, expect: orders }
