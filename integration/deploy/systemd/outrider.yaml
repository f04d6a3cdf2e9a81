# The clusters of backends that this sidecar proxies to. `man outrider` lists the commands, and
# `outrider schema` prints all keys. Check changes with: outrider validate -c /etc/outrider/outrider.yaml
listen: ":6188"
clusters:
  app:
    backends: ["127.0.0.1:8080"]
default_cluster: app
# Keeps the versions of the script, so that a restart does not undo a rollback.
state_dir: /var/lib/outrider
