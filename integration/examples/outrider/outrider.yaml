name: shop
app: 127.0.0.1:3000

listen:
  - { name: in, address: ":8080", cluster: app }                                # requests to the shop
  - { name: redis, address: "127.0.0.1:6379", protocol: tcp, cluster: redis }   # its connections to Redis

outbound:                               # its HTTPS calls
  allow: []                             # to the clusters, and nowhere else
  ca_file: /ca/bundle.pem               # the certificates that the shop trusts
state_dir: /secrets/state               # their key

clusters:
  app:
    retries: 0                          # a retry would hide a crash of the shop from its tests
  payments:
    backends: ["https://api.payments.example"]
    tls: { ca: /secrets/payments.crt }  # a real service, such as https://api.stripe.com, needs no such line
    cassette: { file: cassettes/payments.har }
  redis:
    backends: ["redis:6379"]

admin: { listen: ":6189", token_file: /secrets/token, overrides: true }
