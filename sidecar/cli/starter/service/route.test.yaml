# yaml-language-server: $schema=tests.schema.json
# Sample requests with the decision that route.js must make; `outrider test` runs them.
# "Testing a script" in README.md next to this file documents the format.
- { name: calls go to the app, request: GET /, expect: app }
