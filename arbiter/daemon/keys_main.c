/* SPDX-License-Identifier: Apache-2.0 */
/*
 * arbiter-keys ISSUER URL CA: prints the key set of an issuer of tokens, or
 * with exit status 1 the reason why it cannot. Without a URL, the issuer is
 * asked for it. URL and CA may be empty. The arbiter runs it, so that its
 * own loop never waits for a name server or for the provider.
 */
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "client/provider.h"

enum { LIMIT_S = 60 };

static enum hf_err fetch(const char *issuer, const char *url, const char *ca,
                         struct hf_buf *keys, struct hf_error *error)
{
    struct hf_provider provider;

    if (*ca && setenv("SSL_CERT_FILE", ca, 1) != 0)
        return hf_error_set(error, HF_ERR_NOMEM, "out of memory");
    if (!*url && hf_provider_discover(issuer, &provider, error))
        return error->code;
    return hf_provider_fetch(*url ? url : provider.jwks_uri, NULL, keys, error);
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
