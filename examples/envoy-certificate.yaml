# SPDX-License-Identifier: Apache-2.0
# Part of envoy.yaml: the certificate that Envoy presents to clients and to the arbiters.
resources:
  - "@type": type.googleapis.com/envoy.extensions.transport_sockets.tls.v3.Secret
    name: default
    tls_certificate:
      certificate_chain: {filename: /etc/envoy/holdfast/envoy.pem}
      private_key: {filename: /etc/envoy/holdfast/envoy.pem}
