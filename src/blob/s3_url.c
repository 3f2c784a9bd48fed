/* SPDX-License-Identifier: Apache-2.0 */
/* Parses S3 names and builds their URLs; see s3_url.h. */
#include "blob/s3_url.h"

#include <stdio.h>
#include <string.h>

#include "base/buf.h"
#include "blob/s3_sign.h"

/*
 * Return whether `text` is acceptable as the name of a bucket. It may contain
 * letters, digits, '.', '-' and '_' (which old buckets may have). Other
 * characters are refused, because they could change the meaning of a URL.
 */
static bool is_bucket(const char *text, size_t size)
{
    static const char allowed[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZ"
                                  "abcdefghijklmnopqrstuvwxyz0123456789.-_";

    return size >= 3 && size <= HF_S3_BUCKET_MAX && text[0] != '.' &&
           text[0] != '-' && strspn(text, allowed) >= size;
}

enum hf_err hf_s3_name_parse(const char *text, bool key_may_be_empty,
                             struct hf_s3_name *name, struct hf_error *error)
{
    struct hf_s3_name found = {.bucket = ""};
    size_t bucket_size;
    const char *key;

    if (strncmp(text, "s3://", 5) != 0)
        return hf_error_set(error, HF_ERR_USAGE,
                            "\"%.80s\" is not of the form s3://BUCKET/KEY",
                            text);
    bucket_size = strcspn(text + 5, "/");
    if (!is_bucket(text + 5, bucket_size))
        return hf_error_set(error, HF_ERR_USAGE,
                            "\"%.80s\": a bucket name must have 3 to %d "
                            "characters of A-Z a-z 0-9 . - _",
                            text, HF_S3_BUCKET_MAX);
    memcpy(found.bucket, text + 5, bucket_size);
    key = text + 5 + bucket_size;
    key += *key == '/';
    if (!*key && !key_may_be_empty)
        return hf_error_set(error, HF_ERR_USAGE,
                            "\"%.80s\" does not name an object", text);
    if (strlen(key) > HF_S3_KEY_MAX)
        return hf_error_set(error, HF_ERR_USAGE,
                            "the name of the object is longer than %d bytes",
                            HF_S3_KEY_MAX);
    memcpy(found.key, key, strlen(key) + 1);
    *name = found;
    return HF_ERR_OK;
}

/* A parsed endpoint. */
struct endpoint {
    char scheme[8];
    char host[256]; /* with its port, unless that is the default */
    char path[256]; /* "" or "/...", without a trailing '/' */
};

static bool is_host(const char *text, size_t size)
{
    static const char allowed[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZ"
                                  "abcdefghijklmnopqrstuvwxyz0123456789.-_:[]";

    return size && size < sizeof(((struct endpoint *)0)->host) &&
           strspn(text, allowed) >= size;
}

/*
 * Remove the default port from the host: ":80" for http, ":443" for https.
 * libcurl omits the default port from the Host header, and we must sign that
 * header as it is sent.
 */
static void drop_default_port(struct endpoint *endpoint)
{
    const char *default_port =
        strcmp(endpoint->scheme, "https") ? ":80" : ":443";
    size_t size = strlen(endpoint->host);

    if (size > strlen(default_port) &&
        !strcmp(endpoint->host + size - strlen(default_port), default_port))
        endpoint->host[size - strlen(default_port)] = '\0';
}

static enum hf_err parse_endpoint(const char *text, struct endpoint *endpoint,
                                  struct hf_error *error)
{
    struct endpoint found = {.scheme = ""};
    const char *host = strstr(text, "://");
    size_t scheme_size = host ? (size_t)(host - text) : 0;
    size_t host_size;
    size_t path_size;

    if ((scheme_size != 4 || strncmp(text, "http", 4) != 0) &&
        (scheme_size != 5 || strncmp(text, "https", 5) != 0))
        return hf_error_set(
            error, HF_ERR_CONFIG,
            "the endpoint \"%.80s\" is not an http:// or https:// URL", text);
    memcpy(found.scheme, text, scheme_size);
    host += 3;
    host_size = strcspn(host, "/");
    path_size = strlen(host + host_size);
    while (path_size && host[host_size + path_size - 1] == '/')
        path_size--;
    if (!is_host(host, host_size) || path_size >= sizeof(found.path) ||
        strpbrk(host + host_size, "?#%\\ "))
        return hf_error_set(error, HF_ERR_CONFIG,
                            "the endpoint \"%.80s\" is not of the form "
                            "https://HOST[:PORT][/PATH]",
                            text);
    memcpy(found.host, host, host_size);
    memcpy(found.path, host + host_size, path_size);
    drop_default_port(&found);
    *endpoint = found;
    return HF_ERR_OK;
}

/*
 * By default, use virtual-host style for AWS, unless the bucket name contains a
 * dot. With a dot, the host name would not match the wildcard certificate. Use
 * path style for other stores, because that style does not need a DNS name for
 * each bucket.
 */
static bool is_virtual(const struct hf_s3_config *config, const char *bucket)
{
    switch (config->style) {
    case HF_S3_STYLE_PATH:
        return false;
    case HF_S3_STYLE_VIRTUAL:
        return true;
    case HF_S3_STYLE_AUTO:
        break;
    }
    return !config->endpoint && !strchr(bucket, '.');
}

static enum hf_err aws_endpoint(const char *region, struct endpoint *endpoint,
                                struct hf_error *error)
{
    size_t size = strlen(region);

    if (!size || size > 64 ||
        strspn(region, "abcdefghijklmnopqrstuvwxyz0123456789-") != size)
        return hf_error_set(error, HF_ERR_CONFIG,
                            "\"%.80s\" is not a valid region", region);
    *endpoint = (struct endpoint){.scheme = "https"};
    snprintf(endpoint->host, sizeof(endpoint->host), "s3.%s.amazonaws.com%s",
             region, strncmp(region, "cn-", 3) ? "" : ".cn");
    return HF_ERR_OK;
}

enum hf_err hf_s3_url_make(const struct hf_s3_config *config,
                           const struct hf_s3_name *name,
                           struct hf_s3_url *address, struct hf_error *error)
{
    struct endpoint endpoint;
    struct hf_buf path = HF_BUF_INIT(sizeof(address->path) - 1);
    enum hf_err failed =
        config->endpoint ? parse_endpoint(config->endpoint, &endpoint, error)
                         : aws_endpoint(config->region, &endpoint, error);

    if (failed)
        return failed;
    hf_s3_encode(&path, endpoint.path, strlen(endpoint.path), true);
    hf_buf_add_str(&path, "/");
    if (is_virtual(config, name->bucket)) {
        snprintf(address->host, sizeof(address->host), "%s.%s", name->bucket,
                 endpoint.host);
    } else {
        snprintf(address->host, sizeof(address->host), "%s", endpoint.host);
        hf_buf_printf(&path, "%s/", name->bucket);
    }
    hf_s3_encode(&path, name->key, strlen(name->key), true);
    if (path.failed) {
        failed = hf_error_set(error, path.failed, "the URL is too long");
    } else {
        memcpy(address->path, path.data, path.size + 1);
        snprintf(address->url, sizeof(address->url), "%s://%s%s",
                 endpoint.scheme, address->host, address->path);
    }
    hf_buf_clear(&path);
    return failed;
}
