# The clusters, listeners, tokens and variables for which the examples and their tests are written.
# `outrider test` connects to none of these addresses.
clusters:
  one: { backends: ["127.0.0.1:8001", "127.0.0.1:8002", "127.0.0.1:8003"] }
  two: { backends: ["127.0.0.1:8011"] }

outbound: on

tokens:
  user: { issuer: "https://id.example.com", audience: shop }

script:
  # The tests set these. In production, list those of your script under `secrets` instead.
  env: [ONE_KEY, TWO_KEY, LINK_SECRET, GITHUB_WEBHOOK_SECRET, STRIPE_WEBHOOK_SECRET, SITE_PASSWORD]
