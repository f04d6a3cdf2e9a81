# What the tests add to docker-compose.yml.

# Docker would pass the name of a removed container on to the host's DNS servers. With ndots, it
# answers at once that there is no address.
x-dns: &dns
  dns: [127.0.0.1]
  dns_opt: ["ndots:1"]

# Each health check starts a process, which costs more than the load.
x-checks: &checks { interval: "${CHECK_INTERVAL:-1h}", retries: 20 }

# Further ports, on any that is free: 8000 the sidecar in front of the app, 8081 how the app behaves,
# 6189 operators, 6190 status.
services:
  pair-a:
    <<: *dns
    healthcheck: *checks
    ports: ["127.0.0.1:0:8000", "127.0.0.1:0:8081"]
  pair-b: &pair
    <<: *dns
    healthcheck: *checks
    ports: ["127.0.0.1:0:8000", "127.0.0.1:0:8081", "127.0.0.1:0:6190", "127.0.0.1:0:6189"]
  pair-c: *pair
  app-d:
    ports: ["127.0.0.1:0:8081"]

  sidecar-a: &sidecar
    environment:
      OUTRIDER_SCRIPT__RECORD: "5000"                 # all requests of a test
    healthcheck: *checks
    depends_on:                                       # so that no test begins with failed checks
      app-a: &started { condition: service_started }
      app-b: *started
      app-c: *started
      app-d: *started
  sidecar-b: *sidecar
  sidecar-c: *sidecar
