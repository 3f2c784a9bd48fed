/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The daemon's implementation of struct arbiter_ca_ops. The contracts are in
 * arbiter/platform/platform.h.
 */
#include "arbiter/daemon/own_ca.h"

#include "arbiter/config/paths.h"
#include "arbiter/config/servers.h"
#include "arbiter/daemon/daemon.h"
#include "arbiter/net/tls_ca.h"

static const struct arbiter_options *
options_of(const struct arbiter_platform *platform)
{
    return ((const struct daemon *)platform)->options;
}

static enum hf_err print_join_token(struct arbiter_platform *platform,
                                    const uint8_t secret[HF_JOIN_SECRET_SIZE],
                                    char to[HF_JOIN_LINE_SIZE],
                                    struct hf_error *error)
{
    struct hf_buf addresses = HF_BUF_INIT(HF_JOIN_LINE_SIZE);
    struct hf_join_line line;
    char folder[PATH_MAX];
    enum hf_err err = HF_ERR_OK;

    memcpy(line.secret, secret, sizeof(line.secret));
    if (arbiter_tls_folder(options_of(platform), folder, error) ||
        hf_tls_ca_fingerprint(folder, line.ca_fingerprint, error) ||
        servers_addresses(options_of(platform), platform->servers, &addresses,
                          error))
        err = error->code;
    line.addresses = addresses.data;
    if (!err && (addresses.failed || !hf_join_line_print(&line, to)))
        err = hf_error_set(error, HF_ERR_CONFIG,
                           "the setting \"arbiters\" is too long for a join "
                           "token");
    hf_buf_clear(&addresses);
    return err;
}

static enum hf_err sign(struct arbiter_platform *platform,
                        struct hf_enrollment_out *out, struct hf_error *error)
{
    char folder[PATH_MAX];

    if (arbiter_tls_folder(options_of(platform), folder, error))
        return error->code;
    return hf_tls_ca_certify(folder, out, error);
}

static enum hf_err read_forwarded_host(struct arbiter_platform *platform,
                                       const char *header, struct hf_host *host,
                                       struct hf_error *error)
{
    char folder[PATH_MAX];

    if (arbiter_tls_folder(options_of(platform), folder, error))
        return error->code;
    return hf_tls_ca_read_forwarded(folder, header, host, error);
}

const struct arbiter_ca_ops daemon_ca_ops = {
    .hash = hf_tls_sha256,
    .is_public_key = hf_tls_is_public_key,
    .print_join_token = print_join_token,
    .sign = sign,
    .read_forwarded_host = read_forwarded_host,
};
