# nginx in front of three services, each of which calls the next: shop (Node), orders (Python) and
# stock (Go). Nothing here knows of Outrider; ../../../docs/tutorial-services.md adds it with one command.

services:
  front:
    build:
      context: front
      args: [NGINX_IMAGE]
    ports: ["127.0.0.1:${FRONT_PORT:-8080}:80"]
    depends_on: [shop]

  shop:
    build:
      context: shop
      args: [NODE_IMAGE]
    environment: { ORDERS_URL: "http://orders:8000" }
    deploy: { replicas: 3 }

  orders:
    build:
      context: orders
      args: [PYTHON_IMAGE, ORDERS_VERSION]
    environment: { STOCK_URL: "http://stock:8000" }
    deploy: { replicas: 3 }

  stock:
    build:
      context: stock
      args: [GO_IMAGE]
    read_only: true
    healthcheck: { test: [CMD, /stock, check], interval: 5s }
    deploy: { replicas: 3 }
