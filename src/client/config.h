/* SPDX-License-Identifier: Apache-2.0 */
/*
 * /etc/holdfast/holdfast.yaml: which arbiter the tools of this machine use, and
 * how they prove who they are. `arbiter enroll` writes it. client/open decides
 * whether it counts.
 */
#ifndef HF_CLIENT_CONFIG_H
#define HF_CLIENT_CONFIG_H

#include <limits.h>

#include "base/err.h"
#include "base/sys.h"

#define HF_CONFIG_FILE "/etc/holdfast/holdfast.yaml"
/* Its members may read the credentials of the host. The package creates it. */
#define HF_CREDENTIALS_GROUP "holdfast"

enum { HF_CREDENTIALS_PATH_SIZE = 2 * PATH_MAX };

/* Each text is NULL if the file does not have it. */
struct hf_config {
    char *store; /* as for --store */
    /* PEM text, or the path of a file with it: who signs the certificates of
     * arbiters; the certificate of this machine, and its key. */
    char *ca;
    char *certificate;
    char *key;
    /* Instead of those three: the path of one PEM file with the certificate,
     * the CAs and the key, in this order. See hf_config_read_credentials. */
    char *credentials;
    /* Instead of a certificate: the path of a file with the service-account
     * token of a pod. */
    char *token_file;
    /* The SPIFFE IDs that an arbiter may have, with commas in between. They are
     * checked instead of the host name in `store`. */
    char *arbiter_id;
    char *proxy; /* a URL: the forward proxy that leads to the arbiters */
    /* Defaults for the options of lockrun with these names. */
    char *on_failure;
    char *output_on_failure; /* "true" or "false" */
    char *log;               /* "journal", "syslog" or "none" */
};

/* HF_CONFIG_FILE, or the value of HOLDFAST_CONFIG. */
const char *hf_config_file(void);
/*
 * Read `path`. Only HF_CONFIG_FILE may be absent, and then sets nothing.
 * Errors: CONFIG (with line and column; also if the file is missing or cannot
 * be read, since a job that falls back to locks of its own machine may run
 * twice), NOMEM. After an error *config is empty.
 */
enum hf_err hf_config_read(struct hf_sys *sys, const char *path,
                           struct hf_config *config, struct hf_error *error);
/*
 * If `credentials` is set, fill in `ca`, `certificate` and `key` from that
 * file. A relative path begins at the folder of `path`, the configuration file.
 * Errors: CONFIG, also for a `key` file that the user may not read; NOMEM. The
 * caller still clears *config.
 */
enum hf_err hf_config_read_credentials(const char *path,
                                       struct hf_config *config,
                                       struct hf_error *error);
/* The file that the setting `credentials` names in the file at `path`. */
void hf_config_credentials_path(const char *path, const char *credentials,
                                char to[HF_CREDENTIALS_PATH_SIZE]);
void hf_config_clear(struct hf_config *config);

#endif
