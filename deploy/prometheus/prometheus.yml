# What to collect: keep the jobs of the programs that you run. nyxd needs `prometheus = true` in the section
# [instrumentation] of config.toml. Signers serve their metrics at base.metrics_address, which only Prometheus should reach.
global:
  scrape_interval: 15s
  evaluation_interval: 15s
rule_files:
  - "*.rules.yml"
scrape_configs:
  - job_name: nym-api
    metrics_path: /metrics
    static_configs:
      - targets: ["127.0.0.1:8001"]
  - job_name: nym-node
    metrics_path: /api/v1/metrics/prometheus
    authorization:
      credentials: "the node's http.access_token"
    static_configs:
      - targets: ["127.0.0.1:8080"]
  - job_name: nyxd
    static_configs:
      - targets: ["127.0.0.1:26660"]
        # Remove this for an RPC node or a sentry.
        labels: { role: validator }
  - job_name: nym-credential-proxy
    authorization:
      credentials: "the proxy's NYM_CREDENTIAL_PROXY_AUTH_TOKEN"
    static_configs:
      - targets: ["127.0.0.1:8090"]
  # Free disk space and the clock's state, from Prometheus's node exporter.
  - job_name: node-exporter
    static_configs:
      - targets: ["127.0.0.1:9100"]
