# Scrapes the admin listeners of the nodes in ../topology.yaml:
#   downpour topology export prometheus ../topology.yaml
#   prometheus --config.file=prometheus.yaml
# Add your Alertmanager under `alerting`.
global:
  # A rain can be over within a minute.
  scrape_interval: 5s
  evaluation_interval: 15s

rule_files: [alerts.yaml]

scrape_configs:
  # One job is one cluster. The rule DownpourNodeDown has this job's name.
  - job_name: downpour
    file_sd_configs:
      - files: [prometheus-nodes.yaml]
  # The copies of the shop, if you run it. The file has DOWNPOUR_MARKET_METRICS_TOKEN.
  # - job_name: market
  #   authorization: {credentials_file: /etc/prometheus/market-token}
  #   static_configs:
  #     - targets: [10.0.0.21:7700]
