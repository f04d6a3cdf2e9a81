# A shop that pays with a third-party service and numbers its orders in Redis, and tests that
# break both without a library: ../../docs/guides/app-tests.md.
#
# The tests start this project, and remove it when they end:
#
#   go test ./go        pytest python        node --test node/shop.test.mjs
#
# The service `payments` stands for the third party. Its responses are in
# outrider/cassettes, so the tests also pass without it.
#
# Of the services that share an image, the first to start builds it. The others have
# `pull_policy: never`, so that Compose does not look for it in a registry.

x-outrider: &outrider
  image: ${OUTRIDER_IMAGE:-outrider}
  user: &user ${SIDECAR_USER:-1000:1000}  # `id -u`:`id -g` (0:0 if rootless), to write into the mounted folders
  read_only: true
  cap_drop: [ALL]

x-payments: &payments
  image: ${PAYMENTS_IMAGE:-outrider-example-payments}
  user: *user
  volumes: ["./secrets:/secrets:z"]

services:
  token:                                # creates the token with which the tests call the sidecar
    <<: *outrider
    build:
      context: ../..
      args: { GO_IMAGE: "${GO_IMAGE:-golang:1.27.5-alpine}" }
    command: ["keygen", "--if-absent", "/secrets/token"]
    healthcheck: { disable: true }
    network_mode: none
    volumes: ["./secrets:/secrets:z"]

  ca:                                   # writes the certificates that the shop trusts, before it starts
    <<: *outrider
    pull_policy: never
    depends_on:
      token: { condition: service_completed_successfully }
    command: ["env", "--prepare"]
    healthcheck: { disable: true }
    network_mode: none
    volumes: ["./outrider:/etc/outrider:ro,z", "./secrets:/secrets:z", "./ca:/ca:z"]

  sidecar:
    <<: *outrider
    pull_policy: never
    depends_on:
      token: { condition: service_completed_successfully }
      ca: { condition: service_completed_successfully }
      payments-certificate: { condition: service_completed_successfully }
      redis: { condition: service_started }
    environment:
      CI: "${CI:-}"                     # in CI, requests that are not in a cassette are refused
    volumes:
      - ./outrider:/etc/outrider:z      # writable: new cassettes are written here
      - ./secrets:/secrets:ro,z
      - ./ca:/ca:z
    ports:
      - 127.0.0.1:${SHOP_PORT:-8080}:8080
      - 127.0.0.1:${ADMIN_PORT:-6189}:6189

  shop:
    image: ${SHOP_IMAGE:-outrider-example-shop}
    build:
      context: .
      dockerfile: apps/Dockerfile
      args: { NAME: shop, GO_IMAGE: "${GO_IMAGE:-golang:1.27.5-alpine}" }
    network_mode: "service:sidecar"     # the sidecar is at 127.0.0.1 for the shop
    volumes: ["./ca:/ca:ro,z"]
    environment:
      https_proxy: http://127.0.0.1:6186  # Go needs these two; `outrider env` prints those for all languages
      SSL_CERT_FILE: /ca/bundle.pem
      REDIS_ADDRESS: 127.0.0.1:6379
      PAYMENTS_KEY: sk_test_example0key1of2the3shop

  redis:
    image: ${REDIS_IMAGE:-redis:7-alpine}
    command: ["redis-server", "--save", "", "--protected-mode", "no"]

  # With a real third party, your project has neither of these.
  payments:
    <<: *payments
    pull_policy: never
    depends_on:
      payments-certificate: { condition: service_completed_successfully }
    networks:
      default: { aliases: [api.payments.example] }

  payments-certificate:
    <<: *payments
    build:
      context: .
      dockerfile: apps/Dockerfile
      args: { NAME: payments, GO_IMAGE: "${GO_IMAGE:-golang:1.27.5-alpine}" }
    command: ["certificate"]
    network_mode: none
