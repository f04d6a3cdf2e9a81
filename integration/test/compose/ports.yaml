# For the tests: ports of the pairs that nobody else needs, on any port that is free.
# 8000 the sidecar in front of the app, 8081 how the app behaves, 6189 operators,
# 6190 status. And a record that holds all requests of a test.
services:
  pair-a:
    ports: ["127.0.0.1:0:8000", "127.0.0.1:0:8081"]
  pair-b:
    ports: ["127.0.0.1:0:8000", "127.0.0.1:0:8081", "127.0.0.1:0:6190", "127.0.0.1:0:6189"]
  pair-c:
    ports: ["127.0.0.1:0:8000", "127.0.0.1:0:8081", "127.0.0.1:0:6190", "127.0.0.1:0:6189"]
  sidecar-a: &sidecar
    environment: { OUTRIDER_SCRIPT__RECORD: "5000" }
  sidecar-b: *sidecar
  sidecar-c: *sidecar
  app-d:
    ports: ["127.0.0.1:0:8081"]
