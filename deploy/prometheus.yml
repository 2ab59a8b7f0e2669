# SPDX-License-Identifier: Apache-2.0
#
# Example scrape jobs. Keep the job that matches your deployment, and use a separate job for each cluster.

rule_files: [prometheus/belfry.rules.yml]

scrape_configs:
  # List each node's listen.http or listen.metrics address (docs/operate/monitoring.md).
  - job_name: belfry
    static_configs:
      - targets: ["127.0.0.1:7452"]

  # Scrapes the pods of kubernetes.yaml in the namespace "default". Copy both files from the directory of
  # create-secrets.sh.
  - job_name: belfry-kubernetes
    scheme: https
    tls_config: {ca_file: /etc/prometheus/clients-ca.pem, server_name: belfry}
    authorization: {credentials_file: /etc/prometheus/metrics-token}
    dns_sd_configs:
      - names: [_metrics._tcp.belfry-nodes.default.svc.cluster.local]
    relabel_configs:
      # Use the pod name, such as belfry-0, as the instance label.
      - {source_labels: [__address__], regex: '([^.]+)\..*', target_label: instance}

  # Scrapes the Machines of fly/fly.toml, from the same private network and with the same two files.
  - job_name: belfry-fly
    scheme: https
    tls_config: {ca_file: /etc/prometheus/clients-ca.pem, server_name: my-belfry.internal}
    authorization: {credentials_file: /etc/prometheus/metrics-token}
    dns_sd_configs:
      - {names: [my-belfry.internal], type: AAAA, port: 7453}
