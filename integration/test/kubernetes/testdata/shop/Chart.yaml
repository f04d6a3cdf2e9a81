apiVersion: v2
name: shop
description: A team's own chart. shop calls orders, which calls stock.
version: 1.0.0
dependencies:
  - { name: outrider, version: 1.0.0 }
