apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization

# shop calls orders, which calls stock.
resources: [gossip.yaml, shop/deployment.yaml, shop/service.yaml, orders/deployment.yaml, stock/deployment.yaml]

# Adds the sidecar to each Deployment.
patches:
  - { path: sidecar.yaml, target: { kind: Deployment } }

# Without a hash in the name, a change reaches the running pods within about a minute
# and restarts none of them.
generatorOptions: { disableNameSuffixHash: true }

configMapGenerator:
  - { name: shop-outrider, files: [shop/outrider.yaml] }
  - { name: orders-outrider, files: [orders/outrider.yaml] }
  - { name: stock-outrider, files: [stock/outrider.yaml, stock/route.js] }

# outrider keygen --if-absent gossip.key
secretGenerator:
  - name: outrider
    files: [gossip=gossip.key]

# Where your images are.
images:
  - { name: outrider, newName: registry.example/outrider, newTag: "1" }
  - { name: shop, newName: registry.example/shop, newTag: "1" }
  - { name: orders, newName: registry.example/orders, newTag: "1" }
  - { name: stock, newName: registry.example/stock, newTag: "1" }
