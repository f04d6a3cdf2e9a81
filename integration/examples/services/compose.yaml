# nginx in front of three services, each of which calls the next: shop (Node), orders (Python) and
# stock (Go). Nothing here knows of Outrider; ../../../docs/guides/services.md adds it with one command.

services:
  front:
    build:
      context: front
      args: { NGINX_IMAGE: "${NGINX_IMAGE:-nginx:1.28-alpine}" }
    ports: ["127.0.0.1:${FRONT_PORT:-8080}:80"]
    depends_on: [shop]

  shop:
    build:
      context: shop
      args: { NODE_IMAGE: "${NODE_IMAGE:-node:24-alpine}" }
    environment: { ORDERS_URL: "http://orders:8000" }
    deploy: { replicas: 3 }

  orders:
    build:
      context: orders
      args: { PYTHON_IMAGE: "${PYTHON_IMAGE:-python:3.13-alpine}", ORDERS_VERSION: "${ORDERS_VERSION:-1}" }
    environment: { STOCK_URL: "http://stock:9000" }
    deploy: { replicas: 3 }

  stock:
    build:
      context: stock
      args: { GO_IMAGE: "${GO_IMAGE:-golang:1.27.5-alpine}" }
    read_only: true
    healthcheck: { test: [CMD, /stock, check], interval: 5s }
    deploy: { replicas: 3 }
