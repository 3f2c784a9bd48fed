/* SPDX-License-Identifier: Apache-2.0 */
/*
 * arbiter-keys ISSUER: prints the key set of an OpenID Connect provider, or
 * with exit status 1 the reason why it cannot. The arbiter runs it, so that its
 * own loop never waits for a name server or for the provider.
 */
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "client/provider.h"

enum { LIMIT_S = 60 };

int main(int argc, char **argv)
{
    struct hf_error error = {HF_ERR_USAGE, "usage: arbiter-keys ISSUER"};
    struct hf_provider provider;
    struct hf_buf keys = HF_BUF_INIT(HF_PROVIDER_ANSWER_MAX);
    sigset_t none;
    bool has_failed;

    sigemptyset(&none);
    (void)sigprocmask(SIG_SETMASK, &none, NULL);
    (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
    (void)alarm(LIMIT_S);
    has_failed = argc != 2 ||
                 hf_provider_discover(argv[1], &provider, &error) ||
                 hf_provider_fetch(provider.jwks_uri, NULL, &keys, &error);
    if (has_failed)
        puts(error.text);
    else if (keys.size)
        puts(keys.data);
    hf_buf_clear(&keys);
    return has_failed || fflush(stdout) ? EXIT_FAILURE : EXIT_SUCCESS;
}
