# yaml-language-server: $schema=tests.schema.json
# Sample requests with the decision that route.js must make; `outrider test` runs them.
# The sidecar refuses a script that fails one. "Testing a script" in README.md next to
# this file documents the format. `expect: {}` accepts any decision, so add a case for
# each rule that you write.
- { name: the script does not fail on a call, request: GET /, expect: {} }
#- { request: GET /orders/1, expect: orders }
