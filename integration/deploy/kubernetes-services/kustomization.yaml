apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization

# shop calls orders, which calls stock. To add a service:
#
# 1. Copy the folder orders, and replace the name in both files. If you bring your own Deployment, copy
#    into it the volume config, the app's preStop sleep and the grace period that allows for it, and, if the
#    app calls others, hostAliases and sysctls.
# 2. List its Deployment, ConfigMap and image in this file.
# 3. Choose a loopback address for it. In each caller, write that into both service.calls and hostAliases.
#    A change of hostAliases replaces the caller's pods.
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

secretGenerator:
  # outrider keygen --if-absent gossip.key
  - name: shop-outrider
    files: [gossip=gossip.key]
  # outrider keygen --if-absent drain.key
  - name: outrider-drain
    files: [token=drain.key]
    options:
      annotations: { config.kubernetes.io/local-config: "true" } # only for the replacement below

# A preStop hook cannot read a Secret, so the drain token is written into each pod twice.
replacements:
  - source: { kind: Secret, name: outrider-drain, fieldPath: data.token }
    targets:
      - select: { kind: Deployment }
        fieldPaths: ["spec.template.spec.initContainers.[name=outrider].env.[name=OUTRIDER_STATUS__DRAIN_TOKEN].value"]
      - select: { kind: Deployment }
        fieldPaths: ["spec.template.spec.initContainers.[name=outrider].lifecycle.preStop.httpGet.httpHeaders.0.value"]
        options: { delimiter: " ", index: 1 }

# Where your images are.
images:
  - { name: outrider, newName: registry.example/outrider, newTag: "1" }
  - { name: shop, newName: registry.example/shop, newTag: "1" }
  - { name: orders, newName: registry.example/orders, newTag: "1" }
  - { name: stock, newName: registry.example/stock, newTag: "1" }
