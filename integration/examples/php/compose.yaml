# A PHP app without nginx: ../../../docs/guides/php.md. Run `docker compose up --build`, and open
# http://127.0.0.1:8080.
#
# Under SELinux, z relabels what is mounted. Remove it from a folder that a server of the host reads too.

services:
  sidecar:
    image: ${OUTRIDER_IMAGE:-outrider}
    build:                              # in a copy of this folder, remove this key, and name your image
      context: ../../..
      args: { GO_IMAGE: "${GO_IMAGE:-golang:1.27.5-alpine}" }
    depends_on: [php]
    mem_limit: 64m
    cap_drop: [ALL]
    volumes:
      - ./outrider:/etc/outrider:ro,z
      - ./public:/var/www/html/public:ro,z  # the same path as for PHP
    ports: ["127.0.0.1:${SITE_PORT:-8080}:8080"]

  php:                                  # publish no port: whoever reaches PHP-FPM can run code
    image: ${PHP_IMAGE:-php:8-fpm}
    volumes:
      - ./uploads.ini:/usr/local/etc/php/conf.d/uploads.ini:ro,z
      - ./public:/var/www/html/public:ro,z
