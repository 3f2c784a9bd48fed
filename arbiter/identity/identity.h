/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Authentication: finds out who has sent a request. An identity is "unix:UID",
 * "cert:NAME", "spiffe://ID", "kubernetes:CLUSTER/NAMESPACE/ACCOUNT",
 * "oidc:NAME" or ARBITER_ANONYMOUS. Except for ARBITER_ANONYMOUS, an identity
 * comes from the kernel, a verified certificate or a verified token, never from
 * what a client merely claims.
 *
 * The functions that return an int return 0 on success. Otherwise they return
 * the HTTP status with which to refuse the request, and set `error`.
 */
#ifndef ARBITER_IDENTITY_IDENTITY_H
#define ARBITER_IDENTITY_IDENTITY_H

#include "arbiter/platform/context.h"
#include "arbiter/policy/policy.h"

/* The identity shared by all https clients that have no credentials yet. */
#define ARBITER_UNENROLLED "unenrolled"

/* Check the token of a Kubernetes pod, if the request has one, and record the
 * result in exchange->pod. Call this first for each request. If the token could
 * not be verified, the errors are those of the platform's verify_pod. */
enum hf_err identity_read_pod_token(const struct arbiter_context *context,
                                    const struct policy_document *policy,
                                    struct hf_exchange *exchange,
                                    struct hf_error *error);
/* Return whether a Kubernetes pod may send this kind of request while its token
 * cannot be verified (HF_POD_UNCHECKED). For such a request, the pod proves its
 * identity with the id and the secret of its session instead. */
bool identity_is_proved_by_session(enum hf_request_kind kind);
/* Is this an https client that has neither a certificate nor a verified
 * token? */
bool identity_is_unenrolled(const struct hf_exchange *exchange);
/* Write the identity of the directly connected peer to `to`, even if that peer
 * is a proxy. Returns false if the peer has no usable name. */
bool identity_of_peer(const struct hf_peer *peer, char to[HF_IDENTITY_SIZE]);
/*
 * Write the identity of the client to `to`. If the peer is listed in the
 * setting "proxies", this is the identity that the proxy has forwarded.
 * Refusals: 400 (a bad forwarding header), 401 (no credentials), 403 (a revoked
 * certificate), 503 (out of memory).
 */
int identity_authenticate(const struct arbiter_context *context,
                          const struct policy *policy,
                          const struct hf_exchange *exchange,
                          char to[HF_IDENTITY_SIZE], struct hf_error *error);
/* Return the header in which a proxy has forwarded its client's certificate, or
 * NULL. Trust it only after identity_authenticate has succeeded. */
const char *identity_forwarded(const struct hf_exchange *exchange);
/* Return `issued`, `expires` and `is_ephemeral` of the client's certificate,
 * also behind a proxy. They are 0 if it has none. Use no other member. */
struct hf_peer identity_certificate(const struct arbiter_context *context,
                                    const struct policy *policy,
                                    const struct hf_exchange *exchange);
/* Return when the client's certificate expires, in Unix time, also behind a
 * proxy. Returns 0 if the client has none, or a short-lived one. */
time_t identity_expiry(const struct arbiter_context *context,
                       const struct policy *policy,
                       const struct hf_exchange *exchange);
/* If the request carries a login token, replace `identity` and *names with
 * those of the user who logged in. *names is from malloc, or NULL. Refusals:
 * 401, 503. */
int identity_of_login(const struct arbiter_context *context,
                      const struct hf_exchange *exchange,
                      char identity[HF_IDENTITY_SIZE], char **names,
                      struct hf_error *error);
/* Enforce read-only access. Error: DENIED if the client is anonymous or among
 * the "readers", and the request is not allowed for such clients. */
enum hf_err identity_check_reader(const struct policy_document *policy,
                                  const char *identity,
                                  const struct hf_request *request,
                                  struct hf_error *error);
/*
 * Is the peer on the Unix socket, and either root or the user that runs the
 * arbiter? Only these two may send the requests whose SENDER in api/request.def
 * is ROOT, such as those of "lockctl policy apply".
 */
bool identity_is_root(const struct arbiter_context *context,
                      const struct hf_peer *peer);

#endif
