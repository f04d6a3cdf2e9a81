# A shop that pays with a third-party service, and tests that need neither that service
# nor a library: ../../docs/guides/app-tests.md.
#
#   docker compose up --build --detach
#   node --test node/       python3 -m unittest discover python/       go test ./go
#
# The service `payments` stands for the third party. Its responses are in
# outrider/cassettes, so the tests also pass after: docker compose rm --stop --force payments

x-outrider: &outrider
  image: ${OUTRIDER_IMAGE:-outrider}
  build:
    context: ../..
    args: { GO_IMAGE: "${GO_IMAGE:-golang:1.26.8-alpine}" }
  user: ${SIDECAR_USER:-1000:1000}      # `id -u`:`id -g`, to write into the mounted folders
  read_only: true
  cap_drop: [ALL]

services:
  token:                                # creates the token with which the tests call the sidecar
    <<: *outrider
    command: ["keygen", "--if-absent", "/secrets/token"]
    healthcheck: { disable: true }
    network_mode: none
    volumes: ["./secrets:/secrets"]

  sidecar:
    <<: *outrider
    depends_on:
      token: { condition: service_completed_successfully }
    environment:
      CI: "${CI:-}"                     # in CI, requests that are not in a cassette are refused
    volumes:
      - ./outrider:/etc/outrider        # writable: new cassettes are written here
      - ./secrets:/secrets:ro
    ports:
      - 127.0.0.1:${SHOP_PORT:-8080}:8080
      - 127.0.0.1:${ADMIN_PORT:-6189}:6189

  shop:
    image: ${SHOP_IMAGE:-outrider-example-shop}
    build: &app
      context: .
      dockerfile: apps/Dockerfile
      args: { NAME: shop, GO_IMAGE: "${GO_IMAGE:-golang:1.26.8-alpine}" }
    network_mode: "service:sidecar"     # the sidecar is at 127.0.0.1 for the shop
    environment:
      PAYMENTS_URL: http://127.0.0.1:6188/payments
      PAYMENTS_KEY: sk_test_example0key1of2the3shop

  payments:
    image: ${PAYMENTS_IMAGE:-outrider-example-payments}
    build:
      <<: *app
      args: { NAME: payments, GO_IMAGE: "${GO_IMAGE:-golang:1.26.8-alpine}" }
