# Prometheus for three nodes of one machine: prometheus --config.file=prometheus.yml
# Each node tells its metrics where --metrics-listen says. For a secured cluster, add basic_auth to the job, and with TLS also scheme: https and tls_config.
global:
  scrape_interval: 15s
rule_files: [alerts.yml]
scrape_configs:
  - job_name: milena
    static_configs:
      - targets: ["127.0.0.1:9404", "127.0.0.1:9405", "127.0.0.1:9406"]
