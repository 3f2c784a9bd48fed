/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the files of a policy; see folder.h. */
#include "cmd/lockctl/class/folder.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file.h"
#include "base/yaml.h"
#include "cli/phrase.h"
#include "cmd/lockctl/class/text.h"

/* The rest of a request is for the escapes of JSON. */
enum { FILES_BYTES_MAX = 48 * 1024 };

static enum hf_err refuse_size(const char *path, struct hf_error *error)
{
    return hf_error_set(error, HF_ERR_CONFIG,
                        "%s: the files of a policy may have %d KB together; "
                        "remove comments, or classes that are not needed",
                        path, FILES_BYTES_MAX / 1024);
}

/* The arbiter judges the meaning. But only a text without control characters
 * arrives there as it is. */
static enum hf_err check_syntax(const char *path, const char *text, size_t size,
                                struct hf_error *error)
{
    struct hf_yaml yaml;

    if (strlen(text) == size && !strchr(text, HF_POLICY_FILE_MARK) &&
        hf_yaml_is_blank(text))
        return HF_ERR_OK;
    if (hf_yaml_parse(&yaml, path, text, size, error))
        return error->code;
    hf_yaml_clear(&yaml);
    return HF_ERR_OK;
}

static enum hf_err append_from(int fd, const char *path, struct hf_buf *to,
                               struct hf_error *error)
{
    size_t start = to->size;
    int errnum = hf_buf_add_str(to, "") ? EFBIG : hf_read_all(fd, to);

    if (errnum == EFBIG)
        return refuse_size(path, error);
    if (errnum)
        return hf_error_set_errno(error, HF_ERR_CONFIG, errnum,
                                  "cannot read %s", path);
    return check_syntax(path, to->data + start, to->size - start, error);
}

static enum hf_err append_file(const char *path, bool is_secret,
                               struct hf_buf *to, struct hf_error *error)
{
    int fd = open(path, O_RDONLY | O_CLOEXEC | O_NOCTTY);
    struct stat about;
    enum hf_err err;

    if (fd < 0)
        return hf_error_set_errno(error, HF_ERR_CONFIG, errno, "cannot read %s",
                                  path);
    if (is_secret && !fstat(fd, &about) && (about.st_mode & S_IROTH))
        err = hf_error_set(error, HF_ERR_CONFIG,
                           "all users can read the webhooks in %s, so nothing "
                           "was changed; run chmod 600 on it",
                           path);
    else
        err = append_from(fd, path, to, error);
    (void)close(fd);
    return err;
}

static enum hf_err read_classes(const char *folder, struct class_files *files,
                                struct hf_buf *to, struct hf_error *error)
{
    if (class_files_read(folder, files, error))
        return error->code;
    for (size_t i = 0; i < files->count; i++) {
        struct phrase path = phrase_of("%s/%s", folder, files->names[i]);
        char name[HF_CLASS_NAME_SIZE];

        if (!class_of_file(files->names[i], name, error))
            return hf_error_wrap(error, "%s", folder);
        (void)hf_buf_printf(to, "%c%s\n", HF_POLICY_FILE_MARK, name);
        if (append_file(path.text, false, to, error))
            return error->code;
    }
    return HF_ERR_OK;
}

/* Git keeps no empty folder, so either part may be missing. */
static enum hf_err read_folder(struct policy_texts *to, const char *folder,
                               struct hf_error *error)
{
    struct phrase settings = phrase_of("%s/" HF_POLICY_SETTINGS_FILE, folder);
    struct phrase misnamed = phrase_of("%s/settings.yml", folder);
    struct phrase classes = phrase_of("%s/" HF_POLICY_CLASSES_FOLDER, folder);
    bool has_settings = access(settings.text, F_OK) == 0;
    struct class_files *files;
    enum hf_err err;

    if (access(misnamed.text, F_OK) == 0)
        return hf_error_set(error, HF_ERR_CONFIG,
                            "%s: only " HF_POLICY_SETTINGS_FILE " is read",
                            misnamed.text);
    if (!has_settings && access(classes.text, F_OK))
        return hf_error_set(error, HF_ERR_CONFIG,
                            "%s is not the folder of a policy: it has neither "
                            "%s nor %s; arbiter export FOLDER writes one",
                            folder, HF_POLICY_SETTINGS_FILE,
                            HF_POLICY_CLASSES_FOLDER);
    if (has_settings && append_file(settings.text, false, &to->settings, error))
        return error->code;
    files = malloc(sizeof(*files));
    if (!files)
        return hf_error_set(error, HF_ERR_NOMEM, "out of memory for the files");
    err = read_classes(classes.text, files, &to->classes, error);
    free(files);
    return err;
}

enum hf_err policy_texts_read(struct policy_texts *to, const char *folder,
                              const char *webhooks, struct hf_error *error)
{
    hf_buf_init(&to->settings, FILES_BYTES_MAX);
    hf_buf_init(&to->classes, FILES_BYTES_MAX);
    hf_buf_init(&to->webhooks, FILES_BYTES_MAX);
    if (folder && read_folder(to, folder, error))
        return error->code;
    if (webhooks &&
        (strcmp(webhooks, "-") == 0
             ? append_from(STDIN_FILENO, "standard input", &to->webhooks, error)
             : append_file(webhooks, true, &to->webhooks, error)))
        return error->code;
    if (webhooks && !to->webhooks.size)
        return hf_error_set(error, HF_ERR_CONFIG,
                            "the file of webhooks is empty; to remove all, "
                            "write \"notify: off\"");
    if (to->settings.size + to->classes.size + to->webhooks.size >
        FILES_BYTES_MAX)
        return refuse_size(folder ? folder : webhooks, error);
    return HF_ERR_OK;
}

void policy_texts_clear(struct policy_texts *texts)
{
    hf_buf_clear(&texts->settings);
    hf_buf_clear(&texts->classes);
    hf_buf_clear(&texts->webhooks);
}
