# SPDX-License-Identifier: Apache-2.0
# The service account and the settings with which the pods of one namespace reach the arbiters.
# Nothing here is secret. Change the addresses, and add the certificate of the arbiters' CA as
# docs/operations.md says.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: jobs
automountServiceAccountToken: false
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: holdfast
data:
  holdfast.yaml: |
    store: https://s1:7420,https://s2:7420,https://s3:7420
    ca: /etc/holdfast/ca.pem
    token_file: /etc/holdfast/token
