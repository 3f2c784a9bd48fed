# SPDX-License-Identifier: Apache-2.0
# For envoy.yaml: who signs the certificates of clients and of the arbiters.
resources:
  - "@type": type.googleapis.com/envoy.extensions.transport_sockets.tls.v3.Secret
    name: ROOTCA
    validation_context:
      trusted_ca: {filename: /etc/envoy/holdfast/ca.pem}
