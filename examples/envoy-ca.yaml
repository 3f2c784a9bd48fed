# SPDX-License-Identifier: Apache-2.0
# Part of envoy.yaml: the CA with which Envoy verifies the certificates of clients and arbiters.
resources:
  - "@type": type.googleapis.com/envoy.extensions.transport_sockets.tls.v3.Secret
    name: ROOTCA
    validation_context:
      trusted_ca: {filename: /etc/envoy/holdfast/ca.pem}
