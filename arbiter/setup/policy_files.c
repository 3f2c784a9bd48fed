/* SPDX-License-Identifier: Apache-2.0 */
/* Prints the policy as YAML; see policy_files.h. */
#include "arbiter/setup/policy_files.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "arbiter/config/access_file.h"
#include "arbiter/config/servers.h"
#include "arbiter/policy/document.h"
#include "base/file.h"
#include "base/json.h"
#include "base/words.h"
#include "service/class_file.h"

/* A JSON string is a YAML string too. */
static void print_text(const char *text, struct hf_buf *to)
{
    (void)hf_json_add_string(to, text, strlen(text));
    (void)hf_buf_add_str(to, "\n");
}

static void print_list(const char *list, const char *separator,
                       struct hf_buf *to)
{
    (void)hf_buf_add_str(to, "[");
    while (*list) {
        size_t size = strcspn(list, separator);

        (void)hf_json_add_string(to, list, size);
        list += size + (list[size] != '\0');
        (void)hf_buf_add_str(to, *list ? ", " : "");
    }
    (void)hf_buf_add_str(to, "]\n");
}

/* ---- arbiter.yaml -------------------------------------------------------- */

static bool is_first_of_person(const struct arbiter_member *members, size_t i)
{
    for (size_t j = 0; j < i; j++) {
        if (strcmp(members[j].person, members[i].person) == 0)
            return false;
    }
    return members[i].person[0] != '\0';
}

static void print_persons(const struct policy_document *policy,
                          struct hf_buf *to)
{
    const struct arbiter_member *members = policy->members;
    const char *heading = "persons:\n";

    for (size_t i = 0; i < policy->member_count; i++) {
        if (!is_first_of_person(members, i))
            continue;
        (void)hf_buf_printf(to, "%s  \"%s\":\n", heading, members[i].person);
        heading = "";
        for (size_t j = i; j < policy->member_count; j++) {
            if (strcmp(members[j].person, members[i].person) == 0) {
                (void)hf_buf_add_str(to, "    - ");
                print_text(members[j].identity, to);
            }
        }
    }
}

static void print_readers(const struct policy_document *policy,
                          struct hf_buf *to)
{
    const char *heading = "readers:\n";

    for (size_t i = 0; i < policy->member_count; i++) {
        if (policy->members[i].is_reader) {
            (void)hf_buf_printf(to, "%s  - ", heading);
            print_text(policy->members[i].identity, to);
            heading = "";
        }
    }
}

static void print_issuer(const struct arbiter_issuer *issuer,
                         const char *indent, struct hf_buf *to)
{
    for (const struct hf_field *field = arbiter_issuer_fields; field->name;
         field++) {
        const char *text = arbiter_issuer_text(issuer, field);

        if (!*text || text == issuer->name)
            continue;
        (void)hf_buf_printf(to, "%s%s: ", indent,
                            arbiter_issuer_setting(issuer, field));
        if (text == issuer->namespaces)
            print_list(text, ",", to);
        else
            print_text(text, to);
    }
}

static void print_access(const struct arbiter_access *access, struct hf_buf *to)
{
    const struct arbiter_issuer *provider = arbiter_access_issuer(access, "");

    if (provider) {
        (void)hf_buf_add_str(to, "oidc:\n");
        print_issuer(provider, "  ", to);
    }
    if (arbiter_access_admits_pods(access))
        (void)hf_buf_add_str(to, "kubernetes:\n");
    for (size_t i = 0; i < access->issuer_count; i++) {
        if (access->issuers[i].name[0]) {
            (void)hf_buf_printf(to, "  \"%s\":\n", access->issuers[i].name);
            print_issuer(&access->issuers[i], "    ", to);
        }
    }
    if (access->proxies[0]) {
        (void)hf_buf_add_str(to, "proxies: ");
        print_list(access->proxies, ",", to);
    }
}

static void print_sink(const char *name, const char *url, struct hf_buf *to)
{
    if (!*url)
        return;
    (void)hf_buf_printf(to, "%s: ", name);
    print_text(url, to);
}

/* ---- classes ------------------------------------------------------------- */

/* `previous` is the path of the field that was printed before, or "". */
static void print_field(const struct hf_class_field *field, const char *value,
                        const char *previous, struct hf_buf *to)
{
    const char *dot = strchr(field->path, '.');

    if (dot &&
        strncmp(previous, field->path, (size_t)(dot + 1 - field->path)) != 0)
        (void)hf_buf_printf(to, "    %.*s:\n", (int)(dot - field->path),
                            field->path);
    (void)hf_buf_printf(to, "    %s%s: ", dot ? "  " : "",
                        dot ? dot + 1 : field->path);
    if (field->kind == HF_CLASS_FIELD_WHO)
        print_list(value, " ", to);
    else
        print_text(value, to);
}

static bool must_be_stated(const struct hf_class_field *field,
                           const struct hf_class *class)
{
    return !hf_class_built_in(class->name) &&
           (field->offset == offsetof(struct hf_class, fenced) ||
            field->offset == offsetof(struct hf_class, fails_open));
}

/* Print the fields in which `class` differs from `plain`, and those that its
 * file must state. */
static void print_class(const struct hf_class *class,
                        const struct hf_class *plain, struct hf_buf *to)
{
    const char *previous = "";

    for (const struct hf_class_field *field = hf_class_fields; field->path;
         field++) {
        struct hf_buf value = HF_BUF_INIT(4096);
        struct hf_buf usual = HF_BUF_INIT(4096);

        if (hf_class_field_print(field, class, &value) ||
            hf_class_field_print(field, plain, &usual)) {
            to->failed = HF_ERR_NOMEM;
        } else if (strcmp(value.data, usual.data) != 0 ||
                   must_be_stated(field, class) ||
                   (field->kind == HF_CLASS_FIELD_TEXT &&
                    ((const char *)class)[field->offset])) {
            if (!*previous)
                (void)hf_buf_printf(to, "  \"%s\": |\n", class->name);
            print_field(field, value.data, previous, to);
            previous = field->path;
        }
        hf_buf_clear(&value);
        hf_buf_clear(&usual);
    }
}

/* ---- the whole ----------------------------------------------------------- */

static enum hf_err read_policy(const struct arbiter_options *options,
                               struct policy_document *to,
                               struct hf_error *error)
{
    struct hf_buf text = HF_BUF_INIT(HF_FIELD_BYTES_MAX);
    const char *store = options->store;
    char path[PATH_MAX];
    enum hf_err err;
    int errnum;

    if (hf_accept(&store, "sqlite:"))
        snprintf(path, sizeof(path), "%s.policy", store);
    else
        snprintf(path, sizeof(path), "%s/policy.json",
                 options->etcd_state ? options->etcd_state : ARBITER_STATE);
    errnum = hf_file_read(AT_FDCWD, path, &text);
    if (errnum)
        err = hf_error_set_errno(error, HF_ERR_CONFIG, errnum,
                                 "this server's arbiter has no policy yet (see "
                                 "lockctl doctor): cannot read %s",
                                 path);
    else
        err = policy_document_decode(&text, to, error);
    hf_buf_clear(&text);
    return err;
}

enum hf_err policy_files_print(const struct arbiter_options *options,
                               struct hf_buf *settings, struct hf_buf *classes,
                               struct hf_error *error)
{
    struct policy_document policy = {.version = 0};
    enum hf_err err = read_policy(options, &policy, error);
    struct arbiter_access *access = arbiter_access_is_set(&policy.access)
                                        ? &policy.access
                                        : options->access;

    if (!err)
        err = arbiter_access_load_cas(access, error);
    print_persons(&policy, settings);
    print_readers(&policy, settings);
    print_access(access, settings);
    print_sink("audit", policy.sinks.audit, settings);
    print_sink("archive", policy.sinks.archive, settings);
    for (size_t i = 0; !err && i < policy.class_count; i++) {
        struct hf_class plain;

        err = hf_class_parse(policy.classes[i].name, "", "{}", 2, &plain, NULL,
                             error);
        if (!err)
            print_class(&policy.classes[i], &plain, classes);
    }
    policy_document_clear(&policy);
    return err;
}

/* `classes` is the first class, or NULL. Returns 0 or an errno. */
static int write_folder(const char *folder, const struct hf_buf *settings,
                        const struct hf_yaml_node *classes)
{
    char path[PATH_MAX];
    int errnum;

    snprintf(path, sizeof(path), "%s/" HF_POLICY_CLASSES_FOLDER, folder);
    if (mkdir(folder, 0755) != 0 || mkdir(path, 0755) != 0)
        return errno;
    snprintf(path, sizeof(path), "%s/" HF_POLICY_SETTINGS_FILE, folder);
    errnum = hf_file_write(AT_FDCWD, path, settings, 0640, 0);
    for (const struct hf_yaml_node *at = classes; at && !errnum;
         at = at->next) {
        struct hf_buf text = HF_BUF_INIT(HF_YAML_BYTES_MAX);

        snprintf(path, sizeof(path), "%s/" HF_POLICY_CLASSES_FOLDER "/%s.yaml",
                 folder, at->name);
        (void)hf_buf_add_str(&text, at->text);
        errnum = hf_file_write(AT_FDCWD, path, &text, 0644, 0);
        hf_buf_clear(&text);
    }
    return errnum;
}

enum hf_err policy_files_export(const struct arbiter_options *options,
                                const char *folder, struct hf_error *error)
{
    struct hf_buf settings = HF_BUF_INIT(HF_FIELD_BYTES_MAX);
    struct hf_buf classes = HF_BUF_INIT(HF_FIELD_BYTES_MAX);
    struct hf_yaml yaml = {.root = NULL};
    enum hf_err err = policy_files_print(options, &settings, &classes, error);
    int errnum = 0;

    if (!err && classes.failed)
        err = hf_error_set(error, HF_ERR_NOMEM, "out of memory");
    if (!err && classes.size)
        err = hf_yaml_parse(&yaml, "the classes", classes.data, classes.size,
                            error);
    if (!err && !options->is_dry_run)
        errnum = write_folder(folder, &settings,
                              yaml.root ? yaml.root->first : NULL);
    if (errnum)
        err = hf_error_set_errno(error, HF_ERR_UNAVAILABLE, errnum,
                                 "cannot create %s", folder);
    if (!err)
        printf("%s %s; edit its files, and run lockctl policy apply %s\n",
               options->is_dry_run ? "would write" : "wrote", folder, folder);
    hf_yaml_clear(&yaml);
    hf_buf_clear(&settings);
    hf_buf_clear(&classes);
    return err;
}
