# yaml-language-server: $schema=tests.schema.json
# Sample requests with the cluster that route.js must choose; `outrider test` runs them.
# "Testing a script" in README.md next to this file documents the format.
- { name: no service is configured yet, request: GET /, expect: { cluster: null } }
