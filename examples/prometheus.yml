# SPDX-License-Identifier: Apache-2.0
# Settings with which Prometheus watches three servers. "Monitor" in operations.md says how
# to make the two files that are named here. Their paths are relative to this file.
global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files: [holdfast-alerts.yaml]

alerting:
  alertmanagers:
  - static_configs:
    - targets: ["localhost:9093"]

scrape_configs:
- job_name: holdfast    # the rules depend on this name
  scheme: https
  tls_config:
    # The file from "arbiter enroll" has the certificate, the CA and the key.
    ca_file: holdfast.pem
    cert_file: holdfast.pem
    key_file: holdfast.pem
  # List each server, not a load balancer. Do not add labels that differ between the servers,
  # because each alert would then fire once for each server.
  static_configs:
  - targets: ["s1:7420", "s2:7420", "s3:7420"]
