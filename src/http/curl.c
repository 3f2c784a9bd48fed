/* SPDX-License-Identifier: Apache-2.0 */
/* Sets the common options of libcurl handles; see curl.h. */
#include "http/curl.h"

#include <sys/param.h>
#include <unistd.h>

/* Return the path of the file with the CAs that this system trusts, or NULL if
 * there is none. */
static const char *find_system_cas(void)
{
    static const char *const paths[] = {
        "/etc/ssl/certs/ca-certificates.crt", /* Debian, Ubuntu, Alpine, Arch */
        "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem", /* RHEL, Fedora */
        "/etc/ssl/ca-bundle.pem",                            /* SUSE */
        NULL,
    };
    const char *const *path = paths;

    while (*path && access(*path, F_OK) != 0)
        path++;
    return *path;
}

/* Tell libcurl where the system's CAs are, unless a path was compiled into it.
 * The portable build has none, because the path differs between systems. */
static CURLcode use_system_cas(CURL *easy)
{
    char *built_in = NULL;
    const char *path;
    CURLcode result = curl_easy_getinfo(easy, CURLINFO_CAINFO, &built_in);

    if (result || built_in)
        return result;
    path = find_system_cas();
    result = curl_easy_setopt(easy, CURLOPT_CAINFO, path);
    return result ? result : curl_easy_setopt(easy, CURLOPT_PROXY_CAINFO, path);
}

static size_t append_bytes(char *from, size_t size, size_t count, void *to)
{
    return hf_buf_add(to, from, size * count) ? 0 : size * count;
}

bool hf_curl_set_up(CURL *easy, const struct hf_curl_options *options)
{
    CURLcode bad = CURLE_OK;

    if (!easy)
        return false;
    options->why[0] = '\0';
    bad |= curl_easy_setopt(easy, CURLOPT_ERRORBUFFER, options->why);
    bad |= curl_easy_setopt(easy, CURLOPT_URL, options->url);
    bad |= curl_easy_setopt(easy, CURLOPT_PROTOCOLS_STR,
                            options->allows_http ? "http,https" : "https");
    bad |= curl_easy_setopt(easy, CURLOPT_HTTP_VERSION,
                            (long)CURL_HTTP_VERSION_1_1);
    bad |= curl_easy_setopt(easy, CURLOPT_NOSIGNAL, 1L);
    /* Without this option, ending a transfer waits for its DNS resolver thread,
     * regardless of the time limit. The abandoned thread frees its own
     * resources. */
    bad |= curl_easy_setopt(easy, CURLOPT_QUICK_EXIT, 1L);
    /* Turn off the caches, so that each new connection resolves the name and
     * reads the CA file again. */
    bad |= curl_easy_setopt(easy, CURLOPT_DNS_CACHE_TIMEOUT, 0L);
    (void)curl_easy_setopt(easy, CURLOPT_CA_CACHE_TIMEOUT, 0L);
    bad |= use_system_cas(easy);
    if (options->ca_file && *options->ca_file)
        bad |= curl_easy_setopt(easy, CURLOPT_CAINFO, options->ca_file);
    if (options->answer) {
        bad |= curl_easy_setopt(easy, CURLOPT_WRITEFUNCTION, append_bytes);
        bad |= curl_easy_setopt(easy, CURLOPT_WRITEDATA, options->answer);
    }
    return bad == CURLE_OK;
}

CURLSH *hf_curl_pool_new(void)
{
    CURLSH *pool = curl_share_init();

    if (pool && curl_share_setopt(pool, CURLSHOPT_SHARE,
                                  CURL_LOCK_DATA_CONNECT) == CURLSHE_OK)
        return pool;
    curl_share_cleanup(pool);
    return NULL;
}

bool hf_curl_renew(CURL **easy, CURLSH *pool)
{
    CURL *new = curl_easy_duphandle(*easy);

    if (!new)
        return false;
    curl_easy_cleanup(*easy);
    *easy = new;
    return curl_easy_setopt(new, CURLOPT_SHARE, pool) == CURLE_OK;
}

const char *hf_curl_why(CURLcode result, const char *why)
{
    return why[0] ? why : curl_easy_strerror(result);
}

struct hf_duration hf_curl_retry_after(CURL *easy)
{
    curl_off_t seconds = 0;

    curl_easy_getinfo(easy, CURLINFO_RETRY_AFTER, &seconds);
    return hf_duration_ms(1000 * MIN(MAX(seconds, 0), 86400));
}
