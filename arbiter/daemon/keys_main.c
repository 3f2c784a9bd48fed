/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The helper program "arbiter-keys ISSUER URL CA". It prints the JSON Web Key
 * Set of an issuer of tokens. On failure it prints the reason instead, and
 * exits with 1. If URL is empty, it is found by OpenID Connect discovery. CA is
 * PEM text or the path of a file; if it is empty, the system's CAs are used.
 * The arbiter runs this as a child process, so that its event loop never blocks
 * on DNS or on the issuer.
 */
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "base/file.h"
#include "base/words.h"
#include "client/identity/provider.h"

enum { LIMIT_S = 60 };

/* Make the requests trust `ca`. Returns false if memory ran out. */
static bool trust(const char *ca)
{
    char path[64];

    if (hf_begins_with(ca, "-----BEGIN")) {
        int fd = memfd_create("ca", 0);

        if (fd < 0 || hf_write_all(fd, ca, strlen(ca)))
            return false;
        snprintf(path, sizeof(path), "/proc/self/fd/%d", fd);
        ca = path;
    }
    return setenv("SSL_CERT_FILE", ca, 1) == 0;
}

static enum hf_err fetch(const char *issuer, const char *url, const char *ca,
                         struct hf_buf *keys, struct hf_error *error)
{
    struct hf_provider provider;

    if (*ca && !trust(ca))
        return hf_error_set(error, HF_ERR_NOMEM, "out of memory");
    if (!*url && hf_provider_discover(issuer, &provider, error))
        return error->code;
    return hf_provider_fetch(*url ? url : provider.jwks_uri, NULL, keys, NULL,
                             error);
}

int main(int argc, char **argv)
{
    struct hf_error error = {HF_ERR_USAGE, "usage: arbiter-keys ISSUER URL CA"};
    struct hf_buf keys = HF_BUF_INIT(HF_PROVIDER_ANSWER_MAX);
    sigset_t none;
    bool has_failed;

    sigemptyset(&none);
    (void)sigprocmask(SIG_SETMASK, &none, NULL);
    (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
    (void)alarm(LIMIT_S);
    has_failed = argc != 4 || fetch(argv[1], argv[2], argv[3], &keys, &error);
    if (has_failed)
        puts(error.text);
    else if (keys.size)
        puts(keys.data);
    hf_buf_clear(&keys);
    return has_failed || fflush(stdout) ? EXIT_FAILURE : EXIT_SUCCESS;
}
