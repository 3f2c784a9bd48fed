/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the settings of the AWS tools; see s3_config.h. */
#include "blob/s3_config.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"

/* A credentials file with a thousand profiles has about 200 KB. */
enum { FILE_BYTES_MAX = 1 << 20, PATH_BYTES_MAX = 4096 };

/* Return the value of a variable, or NULL if it is unset or empty. */
static const char *get_variable(char *const *environment, const char *name)
{
    size_t size = strlen(name);

    for (; environment && *environment; environment++)
        if (!strncmp(*environment, name, size) && (*environment)[size] == '=' &&
            (*environment)[size + 1])
            return *environment + size + 1;
    return NULL;
}

/* ---- files of the AWS tools --------------------------------------------- */

static enum hf_err read_file(struct hf_sys *sys, const char *path, char **text,
                             struct hf_error *error)
{
    int fd = sys->open(sys, AT_FDCWD, path, O_RDONLY | O_NONBLOCK, 0);
    ssize_t got;
    char *room;

    *text = NULL;
    if (fd == -ENOENT || fd == -ENOTDIR || fd == -EACCES)
        return HF_ERR_OK;
    if (fd < 0)
        return hf_error_set_errno(error, HF_ERR_CONFIG, -fd, "%s", path);
    room = malloc(FILE_BYTES_MAX + 1);
    got = room ? sys->pread(sys, fd, room, FILE_BYTES_MAX, 0) : 0;
    sys->close(sys, fd);
    if (!room)
        return hf_error_set(error, HF_ERR_NOMEM, "no memory to read %s", path);
    if (got < 0 || got == FILE_BYTES_MAX) {
        free(room);
        if (got < 0)
            return hf_error_set_errno(error, HF_ERR_CONFIG, (int)-got, "%s",
                                      path);
        return hf_error_set(error, HF_ERR_CONFIG, "%s has more than %d bytes",
                            path, FILE_BYTES_MAX - 1);
    }
    room[got] = '\0';
    *text = room;
    return HF_ERR_OK;
}

/*
 * Read the file that the environment variable `variable` names, or else
 * ~/.aws/`name`. *text is NULL if the file is missing or may not be read.
 */
static enum hf_err find_file(struct hf_sys *sys, char *const *environment,
                             const char *variable, const char *name,
                             char **text, struct hf_error *error)
{
    const char *path = get_variable(environment, variable);
    const char *home = get_variable(environment, "HOME");
    struct hf_buf buf = HF_BUF_INIT(PATH_BYTES_MAX);
    enum hf_err failed;

    *text = NULL;
    if (path && strncmp(path, "~/", 2) != 0)
        return read_file(sys, path, text, error);
    if (!home)
        return HF_ERR_OK;
    if (path)
        hf_buf_printf(&buf, "%s/%s", home, path + 2);
    else
        hf_buf_printf(&buf, "%s/.aws/%s", home, name);
    failed = buf.failed ? hf_error_set(error, buf.failed, "HOME is too long")
                        : read_file(sys, buf.data, text, error);
    hf_buf_clear(&buf);
    return failed;
}

struct span {
    const char *at;
    size_t size;
};

static bool is_blank(char c)
{
    return c == ' ' || c == '\t' || c == '\r';
}

static struct span trim(struct span text)
{
    while (text.size && is_blank(text.at[0])) {
        text.at++;
        text.size--;
    }
    while (text.size && is_blank(text.at[text.size - 1]))
        text.size--;
    return text;
}

static bool is_word(struct span text, const char *word)
{
    return text.size == strlen(word) && !memcmp(text.at, word, text.size);
}

/*
 * Return whether `line` is the section header "[KIND NAME]" or, if `kind` is
 * NULL, the header "[NAME]".
 */
static bool is_section(struct span line, const char *kind, const char *name)
{
    struct span inside = trim((struct span){line.at + 1, line.size - 1});
    size_t size = kind ? strlen(kind) : 0;

    if (!inside.size || inside.at[inside.size - 1] != ']')
        return false;
    inside.size--;
    inside = trim(inside);
    if (!kind)
        return is_word(inside, name);
    if (inside.size <= size || memcmp(inside.at, kind, size) != 0 ||
        !is_blank(inside.at[size]))
        return false;
    inside = trim((struct span){inside.at + size, inside.size - size});
    return is_word(inside, name);
}

/* What to look for in a file. */
struct want {
    const char *kind; /* "profile", "services", or NULL */
    const char *name; /* the name of the section */
    /*
     * For a nested (indented) setting, the setting that contains it; otherwise
     * NULL.
     */
    const char *parent;
    const char *setting; /* or NULL, to find only the section's header */
};

/*
 * Find the value of a setting in the text of a file; {NULL, 0} if it is not
 * there. If the setting occurs several times, the last value counts.
 */
static struct span find_setting(const char *text, const struct want *want)
{
    struct span found = {NULL, 0};
    bool is_inside = false;
    bool is_below_parent = false;

    while (text && *text) {
        size_t size = strcspn(text, "\n");
        struct span line = trim((struct span){text, size});
        bool is_indented = is_blank(text[0]);
        const char *sign = line.size ? memchr(line.at, '=', line.size) : NULL;

        text += size + (text[size] == '\n');
        if (!line.size || line.at[0] == '#' || line.at[0] == ';')
            continue;
        if (line.at[0] == '[') {
            is_inside = is_section(line, want->kind, want->name);
            is_below_parent = false;
            if (is_inside && !want->setting)
                found = line;
            continue;
        }
        if (!is_inside || !sign || !want->setting)
            continue;
        struct span name =
            trim((struct span){line.at, (size_t)(sign - line.at)});
        struct span value = trim(
            (struct span){sign + 1, line.size - (size_t)(sign + 1 - line.at)});

        if (!is_indented)
            is_below_parent = want->parent && is_word(name, want->parent);
        if ((want->parent ? is_indented && is_below_parent : !is_indented) &&
            is_word(name, want->setting))
            found = value;
    }
    return found;
}

/* ---- combining the sources ---------------------------------------------- */

struct sources {
    char *const *environment;
    const char *profile;
    char *credentials;
    char *config;
};

/*
 * Find a setting of the profile in the config file. Its section is "[profile
 * X]". Like the AWS tools, accept "[default]" too for the default profile.
 */
static struct span profile_setting(const struct sources *from,
                                   const char *parent, const char *setting)
{
    struct want want = {"profile", from->profile, parent, setting};
    struct span found = find_setting(from->config, &want);

    if (!found.at && !strcmp(from->profile, "default")) {
        want.kind = NULL;
        found = find_setting(from->config, &want);
    }
    return found;
}

static struct span credentials_setting(const struct sources *from,
                                       const char *setting)
{
    struct want want = {NULL, from->profile, NULL, setting};

    return find_setting(from->credentials, &want);
}

/*
 * Find the S3 endpoint in the section that the profile's "services = X" names.
 */
static struct span services_endpoint(const struct sources *from)
{
    struct span name = profile_setting(from, NULL, "services");
    struct want want = {"services", NULL, "s3", "endpoint_url"};
    struct span found = {NULL, 0};
    char *copy;

    if (!name.at)
        return found;
    copy = strndup(name.at, name.size);
    want.name = copy;
    if (copy)
        found = find_setting(from->config, &want);
    free(copy);
    return found;
}

/*
 * Set *to to a copy of `word` or, if `word` is NULL, to a copy of `found`. Does
 * nothing if *to is already set, or if `word` is NULL and `found` is empty.
 * Returns false only if memory runs out.
 */
static bool set_if_unset(char **to, const char *word, struct span found)
{
    if (*to || (!word && !found.size))
        return true;
    *to = word ? strdup(word) : strndup(found.at, found.size);
    return *to != NULL;
}

static bool set_keys_from_files(const struct sources *from,
                                struct hf_s3_config *config)
{
    static const char *const words[] = {
        "aws_access_key_id", "aws_secret_access_key", "aws_session_token"};
    char **to[] = {&config->access_key, &config->secret_key,
                   &config->session_token};
    bool in_credentials = credentials_setting(from, words[0]).size ||
                          credentials_setting(from, words[1]).size;

    for (size_t i = 0; i < 3; i++) {
        struct span found = in_credentials
                                ? credentials_setting(from, words[i])
                                : profile_setting(from, NULL, words[i]);

        if (!set_if_unset(to[i], NULL, found))
            return false;
    }
    return true;
}

static bool set_keys_from_environment(const struct sources *from,
                                      struct hf_s3_config *config)
{
    struct span none = {NULL, 0};
    char *const *environment = from->environment;

    return set_if_unset(&config->access_key,
                        get_variable(environment, "AWS_ACCESS_KEY_ID"), none) &&
           set_if_unset(&config->secret_key,
                        get_variable(environment, "AWS_SECRET_ACCESS_KEY"),
                        none) &&
           set_if_unset(&config->session_token,
                        get_variable(environment, "AWS_SESSION_TOKEN"), none);
}

static bool set_other_settings(const struct sources *from,
                               const struct hf_s3_choices *choices,
                               struct hf_s3_config *config)
{
    char *const *environment = from->environment;
    struct span none = {NULL, 0};
    const char *ignored =
        get_variable(environment, "AWS_IGNORE_CONFIGURED_ENDPOINT_URLS");
    struct span style = profile_setting(from, "s3", "addressing_style");
    bool is_ok = set_if_unset(&config->region, choices->region, none) &&
                 set_if_unset(&config->region,
                              get_variable(environment, "AWS_REGION"), none) &&
                 set_if_unset(&config->region,
                              get_variable(environment, "AWS_DEFAULT_REGION"),
                              profile_setting(from, NULL, "region")) &&
                 set_if_unset(&config->region, "us-east-1", none) &&
                 set_if_unset(&config->ca_bundle,
                              get_variable(environment, "AWS_CA_BUNDLE"),
                              profile_setting(from, NULL, "ca_bundle")) &&
                 set_if_unset(&config->endpoint, choices->endpoint, none);

    if (is_ok && !(ignored && !strcasecmp(ignored, "true")))
        is_ok = set_if_unset(&config->endpoint,
                             get_variable(environment, "AWS_ENDPOINT_URL_S3"),
                             none) &&
                set_if_unset(&config->endpoint,
                             get_variable(environment, "AWS_ENDPOINT_URL"),
                             services_endpoint(from)) &&
                set_if_unset(&config->endpoint, NULL,
                             profile_setting(from, NULL, "endpoint_url"));
    if (is_word(style, "path"))
        config->style = HF_S3_STYLE_PATH;
    else if (is_word(style, "virtual"))
        config->style = HF_S3_STYLE_VIRTUAL;
    return is_ok;
}

/*
 * Return the name of the profile's setting that asks for an unsupported source
 * of credentials, such as SSO, or NULL if there is none.
 */
static const char *find_unsupported_source(const struct sources *from)
{
    static const char *const ways[] = {
        "credential_process", "role_arn",          "sso_session",
        "sso_start_url",      "credential_source", "web_identity_token_file",
        "login_session"};

    for (size_t i = 0; i < sizeof(ways) / sizeof(ways[0]); i++)
        if (profile_setting(from, NULL, ways[i]).size)
            return ways[i];
    return NULL;
}

#define EXPORT_HINT                                                            \
    "run eval \"$(aws configure export-credentials --format env)\" first"

static enum hf_err check_credentials(const struct sources *from,
                                     const struct hf_s3_choices *choices,
                                     const struct hf_s3_config *config,
                                     struct hf_error *error)
{
    const char *unsupported = find_unsupported_source(from);
    bool is_named =
        choices->profile || get_variable(from->environment, "AWS_PROFILE");

    if (config->access_key && config->secret_key)
        return HF_ERR_OK;
    if (config->access_key || config->secret_key)
        return hf_error_set(error, HF_ERR_CONFIG,
                            "incomplete S3 credentials: the %s is missing",
                            config->access_key ? "secret key"
                                               : "access key id");
    if (is_named && !profile_setting(from, NULL, NULL).at &&
        !credentials_setting(from, NULL).at)
        return hf_error_set(error, HF_ERR_CONFIG,
                            "the credentials and config files of the AWS tools "
                            "have no profile \"%s\" (AWS_PROFILE, --profile)",
                            from->profile);
    if (unsupported)
        return hf_error_set(error, HF_ERR_CONFIG,
                            "profile \"%s\" gets its S3 keys from %s, which "
                            "lockfence does not support: " EXPORT_HINT,
                            from->profile, unsupported);
    return hf_error_set(
        error, HF_ERR_CONFIG,
        "no S3 keys: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or write "
        "~/.aws/credentials (cron: is HOME set?). Keys from container or "
        "instance metadata, SSO and roles are not fetched: " EXPORT_HINT);
}

enum hf_err hf_s3_config_find(struct hf_sys *sys,
                              const struct hf_s3_choices *choices,
                              char *const *environment,
                              struct hf_s3_config *config,
                              struct hf_error *error)
{
    struct sources from = {.environment = environment,
                           .profile = choices->profile};
    struct hf_s3_config found = {.style = HF_S3_STYLE_AUTO};
    enum hf_err failed;

    if (!from.profile)
        from.profile = get_variable(environment, "AWS_PROFILE");
    if (!from.profile)
        from.profile = get_variable(environment, "AWS_DEFAULT_PROFILE");
    if (!from.profile)
        from.profile = "default";
    failed = find_file(sys, environment, "AWS_SHARED_CREDENTIALS_FILE",
                       "credentials", &from.credentials, error);
    if (!failed)
        failed = find_file(sys, environment, "AWS_CONFIG_FILE", "config",
                           &from.config, error);
    if (!failed) {
        /* --profile takes precedence over keys in the environment; AWS_PROFILE
         * does not. */
        bool is_ok =
            choices->profile || set_keys_from_environment(&from, &found);

        if (is_ok && !found.access_key && !found.secret_key) {
            free(found.session_token);
            found.session_token = NULL;
            is_ok = set_keys_from_files(&from, &found);
        }
        if (!is_ok || !set_other_settings(&from, choices, &found))
            failed = hf_error_set(error, HF_ERR_NOMEM,
                                  "no memory for the S3 settings");
        else
            failed = check_credentials(&from, choices, &found, error);
    }
    if (from.credentials)
        explicit_bzero(from.credentials, strlen(from.credentials));
    free(from.credentials);
    if (from.config)
        explicit_bzero(from.config, strlen(from.config));
    free(from.config);
    if (failed)
        hf_s3_config_clear(&found);
    else
        *config = found;
    return failed;
}

void hf_s3_config_clear(struct hf_s3_config *config)
{
    if (config->secret_key)
        explicit_bzero(config->secret_key, strlen(config->secret_key));
    free(config->access_key);
    free(config->secret_key);
    free(config->session_token);
    free(config->region);
    free(config->endpoint);
    free(config->ca_bundle);
    *config = (struct hf_s3_config){.style = HF_S3_STYLE_AUTO};
}
