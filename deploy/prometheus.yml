# SPDX-License-Identifier: Apache-2.0
#
# How Prometheus finds the nodes. Take the job that fits; each cluster has one of its own.

rule_files: [prometheus/belfry.rules.yml]

scrape_configs:
  # Addresses of listen.http, or of listen.metrics (docs/operate/tls.md).
  - job_name: belfry
    static_configs:
      - targets: ["127.0.0.1:7452"]

  # The pods of kubernetes.yaml, in the namespace "default". With TLS, remove the # before these lines; `belfry` is a name
  # in the certificate.
  - job_name: belfry-kubernetes
    #scheme: https
    #tls_config: {ca_file: /etc/prometheus/clients.pem, server_name: belfry}
    #authorization: {credentials_file: /etc/prometheus/metrics-token}
    dns_sd_configs:
      - names: [_metrics._tcp.belfry-nodes.default.svc.cluster.local]
    relabel_configs:
      # Their names: belfry-0.
      - {source_labels: [__address__], regex: '([^.]+)\..*', target_label: instance}
