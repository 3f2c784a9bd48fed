/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Logs a user in at an OpenID Connect provider with the OAuth device flow, and
 * keeps the user's tokens in a file; see login.h.
 */
#include "client/identity/login.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "api/wire.h"
#include "base/file.h"
#include "base/siphash.h"
#include "client/identity/provider.h"
#include "client/remote/failover.h"
#include "client/remote/remote.h"
#include "client/remote/remote_open.h"

enum { WORD_SIZE = 256, FILE_MAX = 3 * HF_LOGIN_TOKEN_SIZE };
/* The default interval between two polls of the provider, from RFC 8628, and
 * the longest interval that we accept. */
enum { INTERVAL_S = 5, INTERVAL_MAX_S = 60 };
/* A login ends when so many polls in a row have had no answer about it. */
enum { FAILED_POLLS_MAX = 5 };
/* How long to retry a request to the arbiter. This gives the arbiter time to
 * fetch a new signing key from the provider. */
#define ARBITER_LIMIT hf_duration_ms(20000)

/* The contents of the token file. */
struct login {
    char client[WORD_SIZE];
    char client_secret[WORD_SIZE];
    char token_url[HF_URL_SIZE];
    char revoke_url[HF_URL_SIZE];
    char id_token[HF_LOGIN_TOKEN_SIZE];
    char refresh_token[HF_LOGIN_TOKEN_SIZE];
    /* When the ID token expires, in seconds since 1970, or 0 if unknown. */
    int64_t expires_s;
};

static const struct hf_field login_fields[] = {
    HF_FIELD(struct login, expires_s, I64, OPTIONAL),
    HF_FIELD(struct login, client, TEXT, ALWAYS),
    HF_FIELD(struct login, client_secret, TEXT, OPTIONAL),
    HF_FIELD(struct login, token_url, TEXT, ALWAYS),
    HF_FIELD(struct login, revoke_url, TEXT, OPTIONAL),
    HF_FIELD(struct login, id_token, TEXT, ALWAYS),
    HF_FIELD(struct login, refresh_token, TEXT, OPTIONAL),
    HF_FIELD_END,
};

/* The members that any of the provider's answers to a POST can have. */
struct reply {
    char error[WORD_SIZE];
    char error_description[HF_URL_SIZE];
    char device_code[4 * HF_URL_SIZE];
    char user_code[WORD_SIZE];
    char verification_uri[HF_URL_SIZE];
    char verification_url[HF_URL_SIZE]; /* Google's name for the above */
    char verification_uri_complete[HF_URL_SIZE];
    uint32_t expires_in;
    uint32_t interval;
    char id_token[HF_LOGIN_TOKEN_SIZE];
    char refresh_token[HF_LOGIN_TOKEN_SIZE];
    struct hf_duration retry_after; /* from the header */
};

static const struct hf_field reply_fields[] = {
    HF_FIELD(struct reply, error, TEXT, OPTIONAL),
    HF_FIELD(struct reply, error_description, TEXT, OPTIONAL),
    HF_FIELD(struct reply, device_code, TEXT, OPTIONAL),
    HF_FIELD(struct reply, user_code, TEXT, OPTIONAL),
    HF_FIELD(struct reply, verification_uri, TEXT, OPTIONAL),
    HF_FIELD(struct reply, verification_url, TEXT, OPTIONAL),
    HF_FIELD(struct reply, verification_uri_complete, TEXT, OPTIONAL),
    HF_FIELD(struct reply, expires_in, U32, OPTIONAL),
    HF_FIELD(struct reply, interval, U32, OPTIONAL),
    HF_FIELD(struct reply, id_token, TEXT, OPTIONAL),
    HF_FIELD(struct reply, refresh_token, TEXT, OPTIONAL),
    HF_FIELD_IGNORE_OTHERS,
};

/* The arbiter's answer to GET /login. */
struct login_info {
    char issuer[HF_URL_SIZE];
    char client[WORD_SIZE];
    char client_secret[WORD_SIZE];
    char scope[HF_URL_SIZE];
    struct hf_login_who who;
};

static const struct hf_field login_info_fields[] = {
    HF_FIELD(struct login_info, issuer, TEXT, ALWAYS),
    HF_FIELD(struct login_info, client, TEXT, ALWAYS),
    HF_FIELD(struct login_info, client_secret, TEXT, OPTIONAL),
    HF_FIELD(struct login_info, scope, TEXT, ALWAYS),
    HF_FIELD_AS("identity", struct login_info, who.identity, TEXT, OPTIONAL),
    HF_FIELD_AS("person", struct login_info, who.person, TEXT, OPTIONAL),
    HF_FIELD_IGNORE_OTHERS,
};

/* ---- the file ------------------------------------------------------------ */

/* Write the path of the token file to `to`. The file name depends on `store`,
 * so that a token is sent only to the arbiters for which the user has logged
 * in. Returns false if the user has no home directory. */
static bool path_of(const char *store, char to[PATH_MAX])
{
    static const uint8_t key[HF_SIPHASH_KEY_SIZE];
    const char *state = getenv("XDG_STATE_HOME");
    bool has_state = state && *state == '/';
    const char *top = has_state ? state : getenv("HOME");

    return top && *top == '/' &&
           snprintf(to, PATH_MAX, "%s%s/holdfast/login-%016" PRIx64, top,
                    has_state ? "" : "/.local/state",
                    hf_siphash(key, store, strlen(store))) < PATH_MAX;
}

/* Read the token file. If it does not exist, *login is set to zeros and this
 * succeeds. */
static enum hf_err load_login(const char *path, struct login *login,
                              struct hf_error *error)
{
    int fd = open(path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);
    char text[FILE_MAX];
    struct stat about;
    ssize_t size = -1;

    memset(login, 0, sizeof(*login));
    /* EACCES means that HOME is another user's directory, so we have no
     * login. */
    if (fd < 0 && (errno == ENOENT || errno == ENOTDIR || errno == EACCES))
        return HF_ERR_OK;
    if (fd < 0)
        return hf_error_set_errno(error, HF_ERR_UNAVAILABLE, errno,
                                  "cannot read %s", path);
    if (fstat(fd, &about) == 0 && about.st_uid == geteuid() &&
        !(about.st_mode & (S_IRWXG | S_IRWXO)))
        size = read(fd, text, sizeof(text));
    (void)close(fd);
    if (size < 0 ||
        hf_field_decode(login_fields, text, (size_t)size, login, error))
        return hf_error_set(
            error, HF_ERR_DENIED,
            "%s is damaged, or not private to you; run lockctl login again",
            path);
    return HF_ERR_OK;
}

static enum hf_err save_login(const char *path, const struct login *login,
                              struct hf_error *error)
{
    char parent[PATH_MAX];
    struct hf_buf text = HF_BUF_INIT(FILE_MAX);
    int errnum;

    snprintf(parent, sizeof(parent), "%s", path);
    for (char *at = strchr(parent + 1, '/'); at; at = strchr(at + 1, '/')) {
        *at = '\0';
        (void)mkdir(parent, 0700);
        *at = '/';
    }
    errnum = hf_field_encode(login_fields, login, &text)
                 ? ENOMEM
                 : hf_file_write(AT_FDCWD, path, &text, 0600, 0);
    hf_buf_clear(&text);
    if (errnum)
        return hf_error_set_errno(error, HF_ERR_UNAVAILABLE, errnum,
                                  "cannot write %s", path);
    return HF_ERR_OK;
}

/* ---- the provider -------------------------------------------------------- */

/* POST a form to the provider. The error DENIED means that the provider has
 * refused the request; reply->error then has the provider's error code. */
static enum hf_err post_form(const char *url, const char *const *form,
                             struct reply *reply, struct hf_error *error)
{
    struct hf_duration retry_after = {0};
    enum hf_err err;

    reply->error[0] = '\0';
    err = hf_provider_ask(url, form, reply_fields, reply, &retry_after, error);
    reply->retry_after = retry_after;
    if (err)
        return err;
    if (reply->error[0])
        return hf_error_set(
            error, HF_ERR_DENIED, "the provider says %s%s%s", reply->error,
            reply->error_description[0] ? ": " : "", reply->error_description);
    return HF_ERR_OK;
}

/* Ask for tokens, with the grant `type` and its parameter `name`. Errors: as
 * for post_form. */
static enum hf_err ask_for_tokens(const struct login *login, const char *type,
                                  const char *name, const char *value,
                                  struct reply *reply, struct hf_error *error)
{
    /* Without a secret, the form ends early. */
    const char *secret_name = login->client_secret[0] ? "client_secret" : NULL;
    const char *const form[] = {
        "grant_type", type,        "client_id",          login->client, name,
        value,        secret_name, login->client_secret, NULL};

    return post_form(login->token_url, form, reply, error);
}

/* Store the tokens from a reply. A token that the reply omits keeps its old
 * value. An ID token with a line break is ignored, because it will be sent in
 * an HTTP header. */
static void store_tokens(struct login *login, const struct reply *reply)
{
    if (reply->id_token[0] && !strpbrk(reply->id_token, "\r\n")) {
        memcpy(login->id_token, reply->id_token, HF_LOGIN_TOKEN_SIZE);
        login->expires_s =
            reply->expires_in ? time(NULL) + reply->expires_in : 0;
    }
    if (reply->refresh_token[0])
        memcpy(login->refresh_token, reply->refresh_token, HF_LOGIN_TOKEN_SIZE);
}

/* Sleep until the next poll. Returns false if a signal
 * has interrupted that, or if the provider wants no poll before `until`. */
static bool await_next_poll(struct hf_sys *sys, int64_t interval_s,
                            struct hf_duration retry_after,
                            struct hf_time until)
{
    int64_t asked_ms = hf_duration_to_ms_up(retry_after);

    if (asked_ms &&
        hf_time_reached(until, hf_time_add(sys->steady(sys), retry_after)))
        return false;
    return poll(NULL, 0,
                (int)MAX(MIN(interval_s, INTERVAL_MAX_S) * 1000, asked_ms)) ==
           0;
}

/* Polls as in section 3.5 of RFC 8628. */
static enum hf_err await_user(struct hf_sys *sys, const struct reply *device,
                              struct login *login, struct hf_error *error)
{
    static const char grant[] = "urn:ietf:params:oauth:grant-type:device_code";
    struct hf_time until = hf_time_add(
        sys->steady(sys), hf_duration_ms(device->expires_in * INT64_C(1000)));
    int64_t interval_s = device->interval ? device->interval : INTERVAL_S;
    struct reply reply = {.error = ""};
    unsigned failures = 0; /* in a row; each doubles the pause */

    do {
        enum hf_err err;

        if (!await_next_poll(sys, interval_s << failures, reply.retry_after,
                             until))
            break;
        err = ask_for_tokens(login, grant, "device_code", device->device_code,
                             &reply, error);
        if (!err) {
            store_tokens(login, &reply);
            if (login->id_token[0])
                return HF_ERR_OK;
            return hf_error_set(error, HF_ERR_CONFIG,
                                "the provider sent no ID token; "
                                "oidc.scope must include openid");
        }
        failures = err == HF_ERR_UNAVAILABLE ? failures + 1 : 0;
        if (strcmp(reply.error, "slow_down") == 0)
            interval_s += INTERVAL_S;
        else if (!failures && strcmp(reply.error, "authorization_pending") != 0)
            return err;
    } while (failures < FAILED_POLLS_MAX &&
             !hf_time_reached(until, sys->steady(sys)));
    if (failures)
        return error->code;
    return hf_error_set(error, HF_ERR_DENIED,
                        "the code was not confirmed; run lockctl login again");
}

static enum hf_err device_flow(struct hf_sys *sys,
                               const struct login_info *login_info,
                               hf_login_invite_fn *invite, struct login *login,
                               struct hf_error *error)
{
    const char *const form[] = {"client_id", login_info->client, "scope",
                                login_info->scope, NULL};
    struct hf_provider provider;
    struct reply device;

    if (hf_provider_discover(login_info->issuer, &provider, error))
        return error->code;
    if (!provider.device_authorization_endpoint[0])
        return hf_error_set(error, HF_ERR_CONFIG,
                            "%s does not offer the device flow",
                            login_info->issuer);
    if (post_form(provider.device_authorization_endpoint, form, &device, error))
        return error->code;
    if (!device.verification_uri[0])
        memcpy(device.verification_uri, device.verification_url, HF_URL_SIZE);
    if (!device.device_code[0] || !device.verification_uri[0])
        return hf_error_set(error, HF_ERR_UNAVAILABLE,
                            "%s sent no code, or no address to enter it",
                            login_info->issuer);
    memcpy(login->client, login_info->client, WORD_SIZE);
    memcpy(login->client_secret, login_info->client_secret, WORD_SIZE);
    memcpy(login->token_url, provider.token_endpoint, HF_URL_SIZE);
    memcpy(login->revoke_url, provider.revocation_endpoint, HF_URL_SIZE);
    invite(device.verification_uri_complete[0]
               ? device.verification_uri_complete
               : device.verification_uri,
           device.user_code);
    return await_user(sys, &device, login, error);
}

/* ---- the arbiter --------------------------------------------------------- */

static enum hf_err fetch_login_info(struct hf_sys *sys,
                                    struct hf_http_client *http, bool as_person,
                                    struct login_info *login_info,
                                    struct hf_error *error)
{
    struct hf_failover failover = {
        .http = http,
        .request = {.method = "GET",
                    .target = "/login",
                    .as_person = as_person},
        .plan = {.timeout = HF_FAILOVER_TIMEOUT,
                 .retry_for = ARBITER_LIMIT,
                 .hedge_after = HF_FAILOVER_HEDGE},
    };
    struct pollfd ready = {.fd = http->fd, .events = POLLIN};
    const struct hf_http_call *call;

    hf_failover_begin(&failover, sys->steady(sys));
    while (!hf_failover_step(&failover, sys->steady(sys))) {
        (void)poll(&ready, 1, 20);
        http->ops->run(http, sys->steady(sys));
    }
    call = failover.answer;
    if (!call)
        (void)hf_failover_error(&failover, error);
    else if (call->status != 200)
        (void)hf_wire_read_problem(call->status, call->answer.data,
                                   call->answer.size, error);
    else
        error->code = hf_field_decode(login_info_fields, call->answer.data,
                                      call->answer.size, login_info, error);
    hf_failover_clear(&failover);
    return error->code;
}

enum hf_err hf_login(struct hf_sys *sys, const char *store,
                     hf_login_invite_fn *invite, struct hf_login_who *who,
                     struct hf_error *error)
{
    struct login_info login_info = {.issuer = ""};
    struct login login = {.client = ""};
    struct hf_http_client *http;
    char path[PATH_MAX];
    enum hf_err err;

    if (!path_of(store, path))
        return hf_error_set(error, HF_ERR_CONFIG,
                            "there is no place to keep the login; set HOME");
    err = hf_remote_connect(sys, store, &http, error);
    if (err)
        return err;
    if (fetch_login_info(sys, http, false, &login_info, error) ||
        device_flow(sys, &login_info, invite, &login, error) ||
        save_login(path, &login, error)) {
        err = error->code;
    } else if (fetch_login_info(sys, http, true, &login_info, error)) {
        err = error->code;
        (void)unlink(path);
    } else {
        *who = login_info.who;
    }
    http->ops->close(http);
    return err;
}

enum hf_err hf_logout(const char *store, struct hf_error *error)
{
    struct login login;
    const char *const form[] = {"client_id", login.client, "token",
                                login.refresh_token, NULL};
    char path[PATH_MAX];
    struct reply reply;

    if (!path_of(store, path))
        return HF_ERR_OK;
    (void)load_login(path, &login, error);
    if (unlink(path) != 0 && errno != ENOENT)
        return hf_error_set_errno(error, HF_ERR_UNAVAILABLE, errno,
                                  "cannot remove %s", path);
    if (login.revoke_url[0] && login.refresh_token[0] &&
        post_form(login.revoke_url, form, &reply, error))
        return hf_error_set(error, HF_ERR_UNAVAILABLE,
                            "logged out here, but not at the provider: %s",
                            error->text);
    return HF_ERR_OK;
}

/* We refresh the token on every use, which is affordable because few requests
 * need a login. */
enum hf_err hf_login_token(const char *store, struct hf_error *trouble,
                           char to[HF_LOGIN_TOKEN_SIZE], struct hf_error *error)
{
    struct login login = {.client = ""};
    char path[PATH_MAX];
    struct reply reply;

    if (path_of(store, path) && load_login(path, &login, error))
        return error->code;
    if (login.refresh_token[0] && !trouble->code) {
        enum hf_err err =
            ask_for_tokens(&login, "refresh_token", "refresh_token",
                           login.refresh_token, &reply, error);

        if (err == HF_ERR_DENIED)
            return hf_error_set(error, err,
                                "your login has ended (%s); run lockctl login",
                                error->text);
        if (err) {
            *trouble = *error;
        } else {
            store_tokens(&login, &reply);
            if (save_login(path, &login, error))
                return error->code;
        }
    }
    /* If the provider is unreachable, use the old token unless it has
     * expired. */
    if (trouble->code && login.expires_s && login.expires_s <= time(NULL))
        return hf_error_set(error, HF_ERR_SUSPENDED,
                            "provider unreachable, so your login cannot be "
                            "refreshed (%s); try again later, or work on the "
                            "arbiter's socket",
                            trouble->text);
    memcpy(to, login.id_token, HF_LOGIN_TOKEN_SIZE);
    return HF_ERR_OK;
}
