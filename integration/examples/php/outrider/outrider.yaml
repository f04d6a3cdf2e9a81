listen:
  - { address: ":8080", compress: true, max_body: 20MiB } # uploads.ini has PHP's own limits
app: php:9000
clusters:
  app: { folder: /var/www/html/public, fallback: index.php, php: true }
