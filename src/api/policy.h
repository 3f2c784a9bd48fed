/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The requests that change the policy, or that read its settings and classes.
 */
#ifndef HF_API_POLICY_H
#define HF_API_POLICY_H

#include "api/hold.h"
#include "base/err.h"

/* The lock that chooses which server posts notifications. The key names an
 * identity that no client has, so only an exception for root admits anybody. */
#define HF_NOTIFY_KEY "local/holdfast:servers/notify"
enum { HF_WEBHOOK_SIZE = 1024 };

/* The webhook that gets the problems of one class. */
struct hf_class_webhook {
    char class_name[HF_CLASS_NAME_SIZE];
    char webhook[HF_WEBHOOK_SIZE];
};
/* The setting "notify", and the answer to NOTIFIER. All addresses are secrets.
 */
struct hf_webhooks {
    char everything_else[HF_WEBHOOK_SIZE]; /* or "" */
    struct hf_class_webhook *channels;     /* on the heap */
    size_t channel_count;
};

/* The output of COPIER: the policy's settings of these names, or "". */
enum { HF_SINK_URL_SIZE = 512 };
struct hf_audit_sinks {
    char audit[HF_SINK_URL_SIZE];
    char archive[HF_SINK_URL_SIZE];
};

/* The input of COPIER. If `sink` is "", it reports nothing. */
struct hf_copier_in {
    char sink[HF_SINK_URL_SIZE]; /* one of struct hf_audit_sinks */
    bool was_complete;           /* The sink had all changes `behind_ms` ago. */
    uint32_t behind_ms;
    char trouble[HF_ERROR_TEXT_MAX]; /* why the last attempt failed, or "" */
};

/* The input of NOTIFIER. */
struct hf_notifier_in {
    bool is_test;     /* The sender is not the service, so record nothing. */
    bool has_command; /* The sender delivers with notify_command. */
    /* Why the last message was not delivered, or "". Any client can read it. */
    char undelivered[HF_NOTE_SIZE];
};

/* The input of NOTIFY_LOG_PUT, and the answer to NOTIFY_LOG_SHOW. */
enum { HF_NOTIFY_LOG_SIZE = HF_STORE_VALUE_BYTES_MAX };
struct hf_notify_log {
    /* Only lockctl notify knows its format. It is NULL if there is none. The
     * input is in the caller's memory; the request owns the answer. */
    char *text;
    /* In the answer: when the arbiter's last outage ended, or else when it
     * started, in ms since 1970. */
    int64_t resumed_ms;
};

/* The files of a policy's folder, which must fit into one request. */
#define HF_POLICY_SETTINGS_FILE "settings.yaml"
#define HF_POLICY_CLASSES_FOLDER "classes.d"
enum { HF_POLICY_FILES_SIZE = 64 * 1024, HF_POLICY_FILE_MARK = '\f' };

/* The input of POLICY_APPLY, POLICY_CHECK and REVOKE. Without a folder and
 * webhooks, the arbiter applies its own files. The strings are in the caller's
 * memory, and may be NULL. */
struct hf_policy_in {
    /* Apply even outdated files, and a change that has objections. */
    bool force;
    bool dry_run; /* check, and change nothing */
    bool has_folder;
    char *settings; /* the text of the folder's settings */
    /* For each of its class files: HF_POLICY_FILE_MARK, the name of the class,
     * a newline, and the text. */
    char *classes;
    /* A text with only the setting "notify". Without a folder, all else stays.
     */
    char *webhooks;
    char identity[HF_IDENTITY_SIZE]; /* REVOKE: "cert:NAME" or "spiffe://ID" */
};
struct hf_policy_change {
    char kind[16]; /* "class" or "identity" */
    char name[HF_IDENTITY_SIZE];
    char field[32]; /* "" if the whole class is new or removed */
    char before[HF_CLASS_TEMPLATE_SIZE];
    char after[HF_CLASS_TEMPLATE_SIZE];
};
/* A harm that a change would do to a listed job, or to the keys of a class. */
struct hf_policy_objection {
    char subject[HF_KEY_SIZE]; /* the job's key, or "class NAME" */
    char why[320];             /* not escaped */
};
enum { HF_POLICY_OBJECTIONS_MAX = 500 };
struct hf_policy_out {
    struct hf_policy_change *items;
    size_t count;
    uint64_t version; /* the policy's version with these changes */
    /* The first HF_POLICY_OBJECTIONS_MAX of `objection_total`. */
    struct hf_policy_objection *objections;
    size_t objection_count;
    uint64_t objection_total;
};

/*
 * A revocation: the arbiter refuses all certificates of `identity` whose
 * validity began at `at_ms` or before.
 */
struct hf_revocation {
    char identity[HF_IDENTITY_SIZE];
    char by[HF_IDENTITY_SIZE];
    int64_t at_ms; /* in ms since 1970 */
    /* The cause is a new enrollment, whose certificate begins 1 ms later. */
    bool is_replacement;
    /* Only certificates of the built-in CA are concerned, so the revocation can
     * be forgotten once all of them have expired. */
    bool is_own_ca;
};

/*
 * The head record, which describes the last change of the policy. Each write of
 * the policy also writes this record; see docs/internals/policy.md.
 */
#define HF_POLICY_PATH "holdfast/policy/"
#define HF_POLICY_HEAD_PATH HF_POLICY_PATH "head"
struct hf_policy_head {
    /* The version of the rules. A revocation does not change it. */
    uint64_t version;
    /* Who wrote the policy: an identity, or "arbiter" for a reload or a repair
     * of the store's copy. */
    char by[HF_IDENTITY_SIZE];
    int64_t at_ms;
    /* A description of the changes; it ends with "..." if it was cut. */
    char what[2048];
};

/* The answer to RISK and CLASS_LIST. */
struct hf_risk_out {
    struct hf_class *items;
    size_t count;
    bool more; /* some classes are hidden from the client */
};

#endif
