# What the tests add to docker-compose.yml.

# Docker would pass the name of a removed container on to the host's DNS servers. With ndots, it
# answers at once that there is no address.
x-dns: &dns
  dns: [127.0.0.1]
  dns_opt: ["ndots:1"]

# Further ports, on any that is free: 8000 the sidecar in front of the app, 8081 how the app behaves,
# 6189 operators, 6190 status.
services:
  pair-a:
    <<: *dns
    ports: ["127.0.0.1:0:8000", "127.0.0.1:0:8081"]
  pair-b: &pair
    <<: *dns
    ports: ["127.0.0.1:0:8000", "127.0.0.1:0:8081", "127.0.0.1:0:6190", "127.0.0.1:0:6189"]
  pair-c: *pair
  app-d:
    ports: ["127.0.0.1:0:8081"]

  sidecar-a: &sidecar
    environment: { OUTRIDER_SCRIPT__RECORD: "5000" }  # all requests of a test
    healthcheck: { interval: 1h }                     # each one starts a process, which costs more than the load
    depends_on:                                       # so that no test begins with failed checks
      app-a: &started { condition: service_started }
      app-b: *started
      app-c: *started
      app-d: *started
  sidecar-b: *sidecar
  sidecar-c: *sidecar
