image: registry.example/shop:1

outrider:
  image: registry.example/outrider:1
  services:
    shop:
      calls: [orders]
      config:
        listen: [{ name: in, address: ":6187", cluster: app }]
    orders:
      calls: [stock]
      podDisruptionBudget: { enabled: true }
    stock:
      files: stock/*
      networkPolicy: { enabled: true }
