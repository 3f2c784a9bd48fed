/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Who has sent a request? An identity is "unix:UID", "cert:NAME",
 * "spiffe://ID", "kubernetes:CLUSTER/NAMESPACE/ACCOUNT", "oidc:NAME" or
 * ARBITER_ANONYMOUS. It comes from the kernel, a verified certificate or a
 * verified token, never from what a client claims.
 *
 * A function that returns an int returns 0, or else the HTTP status of the
 * refusal that it has put into `error`.
 */
#ifndef ARBITER_IDENTITY_IDENTITY_H
#define ARBITER_IDENTITY_IDENTITY_H

#include "arbiter/platform/context.h"
#include "arbiter/policy/document.h"

/* Stands for all clients of https that have no credentials yet. */
#define ARBITER_UNENROLLED "unenrolled"

/* Set exchange->pod; call this first for each request. Errors, for a token that
 * is not VERIFIED: those of verify_pod. */
enum hf_err identity_read_pod_token(const struct arbiter_context *context,
                                    struct hf_exchange *exchange,
                                    struct hf_error *error);
/* May such a request be sent with a token that is UNCHECKED? The secret of its
 * session must then prove the identity. */
bool identity_is_proved_by_session(enum hf_request_kind kind);
/* Has the client come by https, without a certificate or a verified token? */
bool identity_is_unenrolled(const struct hf_exchange *exchange);
/* The name of the peer itself. False: it has none. */
bool identity_of_peer(const struct hf_peer *peer, char to[HF_IDENTITY_SIZE]);
/* The identity of the client; behind a listed proxy, that of the proxy's
 * client. 403: its certificate is revoked. */
int identity_authenticate(const struct arbiter_context *context,
                          const struct policy_document *policy,
                          const struct hf_exchange *exchange,
                          char to[HF_IDENTITY_SIZE], struct hf_error *error);
/* If the request has the token of a login, replace `identity` and *names (from
 * malloc, or NULL) with those of the person. Refusals: 401, 503. */
int identity_of_login(const struct arbiter_context *context,
                      const struct hf_exchange *exchange,
                      char identity[HF_IDENTITY_SIZE], char **names,
                      struct hf_error *error);
/* Error: DENIED if this client may only look, and the request does more. */
enum hf_err identity_check_reader(const struct policy_document *policy,
                                  const char *identity,
                                  const struct hf_request *request,
                                  struct hf_error *error);
/* Is it root or the arbiter's own user, on the Unix socket? Only they may
 * change the store as a whole. */
bool identity_is_root(const struct arbiter_context *context,
                      const struct hf_peer *peer);

#endif
