# SPDX-License-Identifier: Apache-2.0
# Settings with which Alertmanager posts the alerts of prometheus.yml to a webhook.
route:
  receiver: operators
  # Jobs that fail together are reported in one message.
  group_by: [alertname, check]
  group_wait: 30s
  group_interval: 5m
  repeat_interval: 24h
  # Each team gets the alerts about its own keys. The operators get the rest.
  routes:
  - {receiver: pay, matchers: ['key =~ "pay/.*"']}

receivers:
- name: operators
  # Mattermost takes this format too.
  slack_configs:
  - api_url: https://hooks.example.org/holdfast
    send_resolved: true
    text: &text |-
      {{ range .Alerts }}{{ .Status }} {{ .Labels.alertname }} {{ or .Labels.key .Labels.check }}
      {{ .Annotations.summary }}
      {{ end }}
- name: pay
  slack_configs:
  - api_url: https://hooks.example.org/pay
    send_resolved: true
    text: *text
