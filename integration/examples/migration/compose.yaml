# An old shop, its rewrite, and a front end that calls the shop by name. Nothing here knows of Outrider;
# ../../../docs/recipes/migration.md moves the requests from shop to next, and then removes shop.

services:
  shop:
    image: ${NODE_IMAGE:-node:24-alpine}
    command: [node, /apps/shop.js]
    volumes: ["./apps:/apps:ro,z"]
    ports: ["127.0.0.1:${SHOP_PORT:-8080}:3000"]

  next:
    image: ${NODE_IMAGE:-node:24-alpine}
    command: [node, /apps/next.js]
    volumes: ["./apps:/apps:ro,z"]

  front:
    image: ${NODE_IMAGE:-node:24-alpine}
    command: [node, /apps/front.js]
    volumes: ["./apps:/apps:ro,z"]
    environment: { SHOP_URL: "http://shop:3000" }
    ports: ["127.0.0.1:${FRONT_PORT:-8081}:3000"]
    depends_on: [shop]
