# promtool test rules alerts_test.yaml: each alert fires when it should, and not before.
rule_files: [../../deploy/prometheus/alerts.yaml]
evaluation_interval: 15s

tests:
  - name: a refused reload, and a refused script
    interval: 15s
    input_series:
      - { series: 'outrider_config_last_reload_successful{instance="a:6190"}', values: "1x20 0x20" }
      - { series: 'outrider_config_last_reload_successful{instance="b:6190"}', values: "1x40" }
      - { series: 'outrider_script_last_load_successful{instance="a:6190"}', values: "1x20 0x20" }
      - { series: 'outrider_script_last_load_successful{instance="b:6190"}', values: "1x40" }
    alert_rule_test:
      - { eval_time: 5m, alertname: OutriderReloadRefused, exp_alerts: [] }
      - { eval_time: 5m, alertname: OutriderScriptRefused, exp_alerts: [] }
      - eval_time: 8m
        alertname: OutriderReloadRefused
        exp_alerts:
          - exp_labels: { severity: warning, instance: "a:6190" }
            exp_annotations:
              summary: "a:6190 rejected its current configuration files"
              description: "The previous configuration stays active, but a restart would fail. `outrider status` shows the errors; on the host itself, so does `outrider validate`."
      - eval_time: 8m
        alertname: OutriderScriptRefused
        exp_alerts:
          - exp_labels: { severity: warning, instance: "a:6190" }
            exp_annotations:
              summary: "a:6190 does not run its current script files"
              description: "The previous version stays active. `outrider status` shows why the new one was refused or rolled back."

  - name: a version that is rolled back
    interval: 15s
    input_series:
      - { series: 'outrider_script_rollbacks_total{instance="a:6190"}', values: "0x20 1x100" }
    alert_rule_test:
      - { eval_time: 5m, alertname: OutriderScriptTakenBack, exp_alerts: [] }
      - eval_time: 6m
        alertname: OutriderScriptTakenBack
        exp_alerts:
          - exp_labels: { severity: warning, instance: "a:6190" }
            exp_annotations:
              summary: "a:6190 has rolled back its script"
              description: "The new version failed for several clients during its probation; the log contains the first failure. It stays inactive until the files change."
      - { eval_time: 25m, alertname: OutriderScriptTakenBack, exp_alerts: [] }

  - name: a script that fails on one request in two hundred, and one that fails on one in two thousand
    interval: 15s
    input_series:
      - { series: 'outrider_script_decisions_total{instance="a:6190",outcome="ok"}', values: "0+1990x40" }
      - { series: 'outrider_script_decisions_total{instance="a:6190",outcome="exception"}', values: "0+9x40" }
      - { series: 'outrider_script_decisions_total{instance="a:6190",outcome="timeout"}', values: "0+1x40" }
      - { series: 'outrider_script_decisions_total{instance="b:6190",outcome="ok"}', values: "0+1999x40" }
      - { series: 'outrider_script_decisions_total{instance="b:6190",outcome="exception"}', values: "0+1x40" }
    alert_rule_test:
      - eval_time: 8m
        alertname: OutriderScriptErrors
        exp_alerts:
          - exp_labels: { severity: warning, instance: "a:6190" }
            exp_annotations:
              summary: "The script of a:6190 fails on 0.5% of the requests"
              description: "script.on_error applies to these requests. The log contains the position in the script; `outrider explain REQUEST-ID` explains a single request."

  - name: versions of the script, for a moment and for long
    interval: 15s
    input_series:
      - { series: 'outrider_gossip_script_versions{instance="a:6190"}', values: "1x4 2x60" }
      - { series: 'outrider_gossip_script_versions{instance="b:6190"}', values: "1x4 2x8 1x60" }
    alert_rule_test:
      - { eval_time: 5m, alertname: OutriderScriptDrift, exp_alerts: [] }
      - eval_time: 7m
        alertname: OutriderScriptDrift
        exp_alerts:
          - exp_labels: { severity: warning, instance: "a:6190" }
            exp_annotations:
              summary: "a:6190 and its peers run 2 versions of the script"
              description: "The same request may go to different clusters. `outrider peers` marks the differences."

  - name: clusters with all, a third and none of their backends
    interval: 15s
    input_series:
      - { series: 'outrider_cluster_backends{instance="a:6190",cluster="well",state="up"}', values: "2x20" }
      - { series: 'outrider_cluster_backends{instance="a:6190",cluster="well",state="suspect"}', values: "1x20" }
      - { series: 'outrider_cluster_backends{instance="a:6190",cluster="well",state="down"}', values: "0x20" }
      - { series: 'outrider_cluster_backends{instance="a:6190",cluster="ill",state="up"}', values: "1x20" }
      - { series: 'outrider_cluster_backends{instance="a:6190",cluster="ill",state="down"}', values: "3x20" }
      - { series: 'outrider_cluster_backends{instance="a:6190",cluster="gone",state="up"}', values: "0x20" }
      - { series: 'outrider_cluster_backends{instance="a:6190",cluster="gone",state="down"}', values: "2x20" }
    alert_rule_test:
      - eval_time: 3m
        alertname: OutriderClusterBelowHalf
        exp_alerts:
          - exp_labels: { severity: warning, instance: "a:6190", cluster: ill }
            exp_annotations:
              summary: "Cluster ill has 25% of its backends available, according to a:6190"
              description: "The remaining backends get all requests. `outrider health` shows the state as each sidecar reports it."
      - eval_time: 3m
        alertname: OutriderClusterEmpty
        exp_alerts:
          - exp_labels: { severity: critical, instance: "a:6190", cluster: gone }
            exp_annotations:
              summary: "Cluster gone has no available backend, according to a:6190"
              description: "Its requests get 503 (unless on_all_down is try). `outrider health` shows the reason for each backend."

  - name: a backend that goes in and out, and one that was replaced once
    interval: 15s
    input_series:
      - { series: 'outrider_backend_healthy{instance="a:6190",cluster="one",backend="10.0.0.7:80",source="verdict"}', values: "1x4 0x4 1x4 0x4 1x4 0x4 1x4 0x4 1x4 0x4 1x4" }
      - { series: 'outrider_backend_healthy{instance="a:6190",cluster="one",backend="10.0.0.8:80",source="verdict"}', values: "1x20 0x10 1x20" }
    alert_rule_test:
      - eval_time: 13m
        alertname: OutriderBackendFlapping
        exp_alerts:
          - exp_labels: { severity: warning, instance: "a:6190", cluster: one, backend: "10.0.0.7:80", source: verdict }
            exp_annotations:
              summary: "Backend 10.0.0.7:80 of one changes its state often, according to a:6190"
              description: "10 changes in 15 minutes. Check the backend; a larger check.fall or check.rise makes its state more stable."

  - name: pings that only TCP carries, all the time and once
    interval: 15s
    input_series:
      - { series: 'outrider_gossip_tcp_pings_total{instance="a:6190"}', values: "0+2x60" }
      - { series: 'outrider_gossip_tcp_pings_total{instance="b:6190"}', values: "0x10 1x50" }
    alert_rule_test:
      - eval_time: 12m
        alertname: OutriderUDPBlocked
        exp_alerts:
          - exp_labels: { severity: warning, instance: "a:6190" }
            exp_annotations:
              summary: "UDP is blocked between a:6190 and its peers"
              description: "Pings succeed only over TCP, and health information arrives seconds late. Open the port of gossip.listen for UDP; `outrider doctor` lists the affected peers."

  - name: a retry budget that is exhausted
    interval: 15s
    input_series:
      - { series: 'outrider_retry_budget_exhausted_total{instance="a:6190",cluster="one"}', values: "0x20 5x20" }
      - { series: 'outrider_retry_budget_exhausted_total{instance="a:6190",cluster="two"}', values: "0x40" }
    alert_rule_test:
      - { eval_time: 5m, alertname: OutriderRetryBudgetExhausted, exp_alerts: [] }
      - eval_time: 6m
        alertname: OutriderRetryBudgetExhausted
        exp_alerts:
          - exp_labels: { severity: warning, instance: "a:6190", cluster: one }
            exp_annotations:
              summary: "The retry budget of cluster one is exhausted on a:6190"
              description: "More than a fifth of its requests fail. Further failures are returned to the clients without a retry, to avoid additional load during an outage."

  - name: a certificate that nobody renews, and one that is good for long
    interval: 1m
    input_series:
      - { series: 'outrider_tls_not_after_seconds{instance="a:6190",of="listener",name="main",file="/certs/tls.crt"}', values: "864600x20" }
      - { series: 'outrider_tls_not_after_seconds{instance="b:6190",of="cluster",name="one",file="/certs/own.crt"}', values: "8640000x20" }
    alert_rule_test:
      - eval_time: 10m
        alertname: OutriderCertificateExpires
        exp_alerts:
          - exp_labels: { severity: warning, instance: "a:6190", of: listener, name: main, file: /certs/tls.crt }
            exp_annotations:
              summary: "A certificate of a:6190 expires in 10d 0h 0m 0s"
              description: "It is /certs/tls.crt of listener main. Replace the file; the sidecar reloads it automatically."
