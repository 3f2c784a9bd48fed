# SPDX-License-Identifier: Apache-2.0
# Envoy in front of the arbiters s1, s2 and s3. "Envoy" in scaling.md says how to set it up.
#
# Put your servers into both lists at the end: the endpoints, and the names in their certificates.
# For a server that is named by its address, write IP_ADDRESS instead of DNS in the second list.
# Set both num_retries to one less than the number of servers.
#
# envoy-certificate.yaml and envoy-ca.yaml give the paths of the certificates. Envoy reloads these
# when a file is renamed into their directory. To get them from SPIRE, apply envoy-spire.patch.
node: {id: holdfast, cluster: holdfast}
static_resources:
  listeners:
    - name: holdfast
      address:
        socket_address: {address: 0.0.0.0, port_value: 7420}
      # Leave a burst of new clients in the kernel's queue. Otherwise Envoy would perform all their
      # handshakes before it looks at the next renewal.
      max_connections_to_accept_per_socket_event: 1
      filter_chains:
        - transport_socket:
            name: envoy.transport_sockets.tls
            typed_config:
              "@type": type.googleapis.com/envoy.extensions.transport_sockets.tls.v3.DownstreamTlsContext
              require_client_certificate: false # a host that enrolls has none; see the routes
              common_tls_context:
                tls_certificate_sds_secret_configs: &certificate
                  - name: default
                    sds_config: {path_config_source: {path: /etc/envoy/holdfast/envoy-certificate.yaml}}
                validation_context_sds_secret_config: &ca
                  name: ROOTCA
                  sds_config: {path_config_source: {path: /etc/envoy/holdfast/envoy-ca.yaml}}
          filters:
            - name: envoy.filters.network.http_connection_manager
              typed_config:
                "@type": type.googleapis.com/envoy.extensions.filters.network.http_connection_manager.v3.HttpConnectionManager
                stat_prefix: holdfast
                codec_type: HTTP1
                use_remote_address: true
                request_timeout: 10s
                # Replace any certificate header from the client with its verified certificate.
                forward_client_cert_details: SANITIZE_SET
                set_current_client_cert_details: {cert: true}
                # Refuse a request that a circuit breaker has shed in the way an arbiter would. A plain
                # 503 looks like an outage, in which jobs with "quorum_loss: open" run without a lock.
                local_reply_config:
                  mappers:
                    - filter: {response_flag_filter: {flags: [UO]}}
                      headers_to_add: [{header: {key: Retry-After, value: "2"}}]
                      body_format_override:
                        content_type: application/problem+json
                        json_format: {title: overloaded, status: 503, code: overloaded, detail: Envoy is overloaded}
                http_filters:
                  - name: rate_limit
                    typed_config:
                      "@type": type.googleapis.com/envoy.extensions.filters.http.local_ratelimit.v3.LocalRateLimit
                      stat_prefix: unlimited
                  # Read the whole request before it can be shed. Otherwise Envoy closes the
                  # connection with the refusal, and the client returns with another handshake.
                  - name: envoy.filters.http.buffer
                    typed_config:
                      "@type": type.googleapis.com/envoy.extensions.filters.http.buffer.v3.Buffer
                      max_request_bytes: 131072 # more than an arbiter accepts
                  - name: envoy.filters.http.router
                    typed_config:
                      "@type": type.googleapis.com/envoy.extensions.filters.http.router.v3.Router
                route_config:
                  # Lets the tools say which arbiter has answered.
                  response_headers_to_add: [{header: {key: Holdfast-Upstream, value: "%UPSTREAM_HOST_NAME%"}}]
                  virtual_hosts:
                    - name: holdfast
                      domains: ["*"]
                      routes:
                        # A client without a certificate may only enroll. Keep this route first.
                        - match:
                            prefix: /
                            headers:
                              - {name: x-forwarded-client-cert, present_match: false}
                              - {name: ":path", string_match: {exact: /v1/enrollments}, invert_match: true}
                          direct_response:
                            status: 401
                            body: {inline_string: "a client certificate is needed; see lockctl host enroll\n"}
                        # Anybody can send this request, so limit its rate.
                        - match: {path: /v1/enrollments}
                          route: {cluster: arbiters}
                          typed_per_filter_config:
                            rate_limit:
                              "@type": type.googleapis.com/envoy.extensions.filters.http.local_ratelimit.v3.LocalRateLimit
                              stat_prefix: enrollments
                              token_bucket: {max_tokens: 100, tokens_per_fill: 20, fill_interval: 1s}
                              filter_enabled: {default_value: {numerator: 100}}
                              filter_enforced: {default_value: {numerator: 100}}
                        # A renewal can go to any arbiter, and may be repeated. So ask a
                        # second arbiter after one second.
                        - match:
                            prefix: /v1/sessions/
                            headers: [{name: ":method", string_match: {exact: PUT}}]
                          route:
                            cluster: arbiters
                            priority: HIGH
                            # Keep a session at one arbiter: a switch costs a write to etcd.
                            hash_policy: [{header: {header_name: ":path"}}]
                            hedge_policy: {hedge_on_per_try_timeout: true}
                            retry_policy:
                              retry_on: 5xx
                              num_retries: 2
                              per_try_timeout: 1s
                              # A retry tries the next entries of Maglev's hash table, and
                              # hundreds in a row can name the arbiter that has failed.
                              host_selection_retry_max_attempts: 2000
                              retry_host_predicate: &another_arbiter
                                - name: envoy.retry_host_predicates.previous_hosts
                                  typed_config:
                                    "@type": type.googleapis.com/envoy.extensions.retry.host.previous_hosts.v3.PreviousHostsPredicate
                        # A release frees a key, so it must not be shed with the new clients.
                        - match:
                            prefix: /
                            headers: [{name: ":method", string_match: {exact: DELETE}}]
                          route:
                            cluster: arbiters
                            priority: HIGH
                            # Hash the path without the query, so that all requests for a key go
                            # to the same arbiter, which knows who waits for that key.
                            hash_policy: &by_key
                              - header:
                                  header_name: ":path"
                                  regex_rewrite: {pattern: {regex: "[?].*"}, substitution: ""}
                            # Retry only requests that have not reached any arbiter, or that one has
                            # refused without effect, such as during a move of the shard map.
                            retry_policy: &if_safe
                              retry_on: connect-failure,retriable-headers
                              retriable_headers: [{name: holdfast-retry, string_match: {exact: safe}}]
                              num_retries: 2
                              host_selection_retry_max_attempts: 2000
                              retry_host_predicate: *another_arbiter
                        - match: {prefix: /}
                          route:
                            cluster: arbiters
                            timeout: 0s # no limit, since a request may wait long for a lock
                            hash_policy: *by_key
                            retry_policy: *if_safe
  clusters:
    - name: arbiters
      connect_timeout: 10s # a busy arbiter must get to finish the handshakes that it has begun
      type: STRICT_DNS
      dns_lookup_family: V4_PREFERRED
      lb_policy: MAGLEV
      # Use unhealthy arbiters only if none is healthy. Otherwise a retry at a dead one would turn
      # a refusal into an outage, in which jobs with "quorum_loss: open" run without a lock.
      common_lb_config:
        healthy_panic_threshold: {value: 1}
        update_merge_window: 0s # by default, a change of health takes effect up to 1 s late
      load_assignment:
        cluster_name: arbiters
        endpoints:
          - lb_endpoints:
              - endpoint: {address: {socket_address: {address: s1, port_value: 7420}}}
              - endpoint: {address: {socket_address: {address: s2, port_value: 7420}}}
              - endpoint: {address: {socket_address: {address: s3, port_value: 7420}}}
      health_checks:
        # Do not check /readyz: an arbiter that grants no new locks may still renew leases.
        # A client repeats an unanswered request after 3 s. The repetition has the same hash, so
        # it reaches another arbiter only if the first one counts as unhealthy by then.
        - http_health_check: {path: /renewz}
          interval: 0.25s
          no_traffic_interval: 0.25s
          timeout: 2s
          unhealthy_threshold: 1
          healthy_threshold: 1
      # Each waiting client needs a connection. Renewals and releases (HIGH) have a separate pool.
      # Each pending request begins a handshake with an arbiter. Allow only a few to new clients,
      # because a renewal that needs a connection would wait behind them. Retry only a few renewals
      # at a time, because Envoy closes the slower connection. Set no per_host_thresholds: they count
      # both pools together, so waiting clients would leave no connection for renewals.
      circuit_breakers:
        thresholds:
          - {priority: DEFAULT, max_connections: 12000, max_requests: 12000, max_pending_requests: 64, max_retries: 1000}
          - {priority: HIGH, max_connections: 2000, max_requests: 12000, max_pending_requests: 12000, max_retries: 32}
      typed_extension_protocol_options:
        envoy.extensions.upstreams.http.v3.HttpProtocolOptions:
          "@type": type.googleapis.com/envoy.extensions.upstreams.http.v3.HttpProtocolOptions
          explicit_http_config: {http_protocol_options: {}}
          # Close a connection before the arbiter does, or a request could be sent on it just then.
          # After a burst some have never had a request, and an arbiter closes those after 30 s.
          common_http_protocol_options: {idle_timeout: 25s}
      transport_socket:
        name: envoy.transport_sockets.tls
        typed_config:
          "@type": type.googleapis.com/envoy.extensions.transport_sockets.tls.v3.UpstreamTlsContext
          common_tls_context:
            tls_certificate_sds_secret_configs: *certificate
            combined_validation_context:
              validation_context_sds_secret_config: *ca
              default_validation_context:
                match_typed_subject_alt_names:
                  - {san_type: DNS, matcher: {exact: s1}}
                  - {san_type: DNS, matcher: {exact: s2}}
                  - {san_type: DNS, matcher: {exact: s3}}
