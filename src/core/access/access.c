/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Decides whether a request is allowed, by the rules of its class and the
 * identity of its client; see core/access/access.h. Also makes and checks the
 * session ids and grant ids of an arbiter.
 *
 * A class lists the clients that may use it (`allow`) and its operators. It may
 * also reserve keys, which can then be locked only through a class that
 * reserves them.
 */
#include <stdio.h>
#include <string.h>

#include "base/array.h"
#include "base/duration.h"
#include "base/hex.h"
#include "core/access/access.h"
#include "core/access/quota.h"
#include "core/admin/freeze.h"
#include "core/epoch/seal.h"
#include "core/op.h"

/*
 * Compress a TTL into one byte, on a logarithmic scale: each level is a
 * fifteenth longer than the level below.
 */
static uint8_t ttl_level(int64_t ttl_ms)
{
    uint8_t level = 0;

    for (; ttl_ms > HF_TTL_LEAST_MS; ttl_ms -= ttl_ms / 16)
        level++;
    return level;
}

/*
 * The layout of an arbiter's session id, as offsets in hex digits. It has the
 * lease, the TTL as compressed by ttl_level, the epoch in which the session was
 * opened, and a keyed hash. The hash also covers the client's identity and
 * secret, and so proves that an arbiter issued the id to that client.
 */
enum { ID_LEVEL = 16, ID_EPOCH = 18, ID_PROOF = 22, ID_DIGITS = 32 };

static uint8_t ttl_level_of(const char id[HF_SESSION_ID_SIZE])
{
    uint8_t level;

    return strlen(id) > ID_LEVEL && hf_unhex(id + ID_LEVEL, 1, &level) ? level
                                                                       : 0;
}

static uint32_t epoch_of(const char id[HF_SESSION_ID_SIZE])
{
    uint8_t bytes[2];

    if (strlen(id) < ID_PROOF || !hf_unhex(id + ID_EPOCH, sizeof(bytes), bytes))
        return 0;
    return (uint32_t)bytes[0] << 8 | bytes[1];
}

static void make_session_id(const struct hf_core *core,
                            const struct hf_request *request, hf_lease_id lease,
                            uint8_t level, uint32_t epoch,
                            char id[HF_SESSION_ID_SIZE])
{
    char text[ID_PROOF + HF_IDENTITY_SIZE + HF_SECRET_SIZE];
    size_t size = ID_PROOF + strlen(request->caller.identity);
    uint64_t proof;

    hf_assert(size < ID_PROOF + HF_IDENTITY_SIZE);
    hf_hex_number(lease, ID_LEVEL, text);
    hf_hex_number(level, ID_EPOCH - ID_LEVEL, text + ID_LEVEL);
    hf_hex_number(epoch, ID_PROOF - ID_EPOCH, text + ID_EPOCH);
    memcpy(text + ID_PROOF, request->caller.identity, size - ID_PROOF + 1);
    if (!hf_is_zero(request->secret, HF_SECRET_SIZE)) {
        memcpy(text + size + 1, request->secret, HF_SECRET_SIZE);
        size += 1 + HF_SECRET_SIZE;
    }
    proof = hf_siphash(core->options.session_key_at, text, size);
    memcpy(id, text, ID_PROOF);
    hf_hex_number(proof >> (64 - 4 * (ID_DIGITS - ID_PROOF)),
                  ID_DIGITS - ID_PROOF, id + ID_PROOF);
}

/*
 * Return whether an arbiter issued this session id, for this lease, to the
 * client of the request.
 */
static bool is_genuine(const struct hf_core *core,
                       const struct hf_request *request, hf_lease_id lease,
                       const char *session)
{
    char id[HF_SESSION_ID_SIZE];

    make_session_id(core, request, lease, ttl_level_of(session),
                    epoch_of(session), id);
    return strcmp(id, session) == 0;
}

void hf_access_make_session_id(const struct hf_op *op, hf_lease_id lease,
                               int64_t ttl_ms, char id[HF_SESSION_ID_SIZE])
{
    make_session_id(op->core, op->request, lease, ttl_level(ttl_ms),
                    op->core->seal.epoch, id);
}

bool hf_core_has_session(const struct hf_core *core,
                         const struct hf_request *request)
{
    return is_genuine(core, request, request->session.lease,
                      request->session.id);
}

bool hf_access_is_of_earlier_epoch(const struct hf_core *core,
                                   const char *session)
{
    return core->options.in_arbiter && epoch_of(session) < core->seal.epoch;
}

bool hf_access_has_outlived_epoch(const struct hf_core *core,
                                  const char *session)
{
    return !core->options.traits.keeps_epoch &&
           hf_access_is_of_earlier_epoch(core, session);
}

void hf_access_make_grant_id(const struct hf_op *op,
                             const uint8_t asked[HF_GRANT_ID_SIZE],
                             uint8_t grant[HF_GRANT_ID_SIZE])
{
    const struct hf_request *request = op->request;
    char text[1 + HF_GRANT_ID_SIZE + HF_IDENTITY_SIZE];
    size_t size;

    memcpy(grant, asked, HF_GRANT_ID_SIZE);
    if (!op->core->options.in_arbiter)
        return;
    size = strlen(request->caller.identity);
    memcpy(text + 1, grant, HF_GRANT_ID_SIZE);
    memcpy(text + 1 + HF_GRANT_ID_SIZE, request->caller.identity, size);
    for (int half = 0; half < 2; half++) {
        uint64_t made;

        /* The grant id consists of two hashes of the same data. A different
         * first byte makes the two differ. Neither byte is a digit of a session
         * id, whose hash uses the same secret, so the two kinds of hash never
         * have the same input. */
        text[0] = half ? 'H' : 'G';
        made = hf_siphash(op->core->options.session_key_at, text,
                          1 + HF_GRANT_ID_SIZE + size);
        memcpy(grant + 8 * half, &made, sizeof(made));
    }
}

void hf_access_set_identity(const struct hf_op *op, struct hf_holder *who)
{
    const struct hf_caller *caller = &op->request->caller;

    who->uid = caller->uid;
    snprintf(who->identity, sizeof(who->identity), "%s",
             op->core->options.in_arbiter ? caller->identity : "");
}

static bool is_on_socket(const char *identity)
{
    return strncmp(identity, "unix:", strlen("unix:")) == 0;
}

void hf_access_mark_foreign(const struct hf_op *op, struct hf_records *records)
{
    const char *ours = op->request->caller.identity;

    if (!op->core->options.in_arbiter)
        return;
    for (size_t i = 0; i < records->info_count; i++) {
        struct hf_hold_info *info = &records->infos[i];

        info->is_of_other = strcmp(ours, info->who.identity) != 0;
        info->is_foreign =
            info->is_of_other &&
            !(is_on_socket(ours) && is_on_socket(info->who.identity));
    }
}

bool hf_access_owns(const struct hf_op *op, const char *session)
{
    hf_lease_id lease;

    if (!op->core->options.in_arbiter)
        return true;
    return op->request && hf_hex_u64(session, &lease) &&
           is_genuine(op->core, op->request, lease, session);
}

/*
 * Check that the client owns the session that it names. If not, answer as if
 * the session were gone, and return false.
 */
static bool owns_session(struct hf_op *op)
{
    const struct hf_request *request = op->request;
    const struct hf_session_ref *session = &request->session;

    if (!op->core->options.in_arbiter ||
        (hf_request_row(request)->sender != HF_SENDER_OWNER && !session->id[0]))
        return true;
    if (hf_core_has_session(op->core, request))
        return true;
    hf_op_finish(op, request->kind == HF_REQUEST_RELEASE ? HF_ANSWER_NOT_HELD
                                                         : HF_ANSWER_LOST);
    return false;
}

const struct hf_class *hf_core_find_class(const struct hf_core_classes *classes,
                                          const char *name)
{
    for (size_t i = 0; i < classes->count; i++) {
        if (strcmp(classes->list[i]->name, name) == 0)
            return classes->list[i];
    }
    return NULL;
}

const struct hf_class *hf_access_find_class(const struct hf_core *core,
                                            const char *name)
{
    return hf_core_find_class(core->classes, name);
}

const struct hf_class *hf_access_class(struct hf_op *op)
{
    const char *name = op->request->class_name;
    const struct hf_class *class = hf_access_find_class(op->core, name);

    if (!class)
        hf_op_fail(op, HF_ERR_CONFIG, "unknown class \"%.64s\"", name);
    else if (hf_class_has_quota(class) && !op->core->options.in_arbiter)
        hf_op_fail(op, HF_ERR_CONFIG,
                   "class %s has a quota, which only an arbiter enforces; use "
                   "one, or remove the quota",
                   name);
    else
        return class;
    return NULL;
}

static bool is_named_in(const struct hf_op *op, const char *list)
{
    const char *names = op->request->caller.names;

    return names && hf_names_match(list, names);
}

/* Every user of a server can open its socket, so that operators can work there.
 * To lock, a user needs the same group as for the credentials of a host. */
static bool admits_client(const struct hf_op *op, const struct hf_class *class)
{
    const struct hf_caller *caller = &op->request->caller;

    if (class->allow[0])
        return is_named_in(op, class->allow);
    return !op->core->options.in_arbiter || caller->sees_all ||
           !is_on_socket(caller->identity) ||
           is_named_in(op, "group:" HF_LOCK_GROUP);
}

bool hf_access_may_use_a_class(const struct hf_op *op)
{
    for (size_t i = 0; i < op->core->classes->count; i++) {
        if (admits_client(op, op->core->classes->list[i]))
            return true;
    }
    return op->request->caller.sees_all;
}

bool hf_core_is_hidden(const struct hf_core_classes *classes, const char *key)
{
    for (size_t i = 0; i < classes->count; i++) {
        if (!classes->list[i]->allow[0] &&
            hf_names_match(classes->list[i]->reserves, key))
            return false;
    }
    return hf_access_reserver(classes, NULL, key) != NULL;
}

const struct hf_class *hf_access_reserver(const struct hf_core_classes *classes,
                                          const struct hf_class *class,
                                          const char *key)
{
    if (class && hf_names_match(class->reserves, key))
        return NULL;
    for (size_t i = 0; i < classes->count; i++) {
        if (hf_names_match(classes->list[i]->reserves, key))
            return classes->list[i];
    }
    return NULL;
}

/* Return the class that keeps `class` from locking the key, or NULL. */
static const struct hf_class *find_reserver(const struct hf_core *core,
                                            const struct hf_class *class,
                                            const char *key)
{
    return core->options.in_arbiter
               ? hf_access_reserver(core->classes, class, key)
               : NULL;
}

bool hf_access_may_lock(const struct hf_op *op, const char *class_name,
                        const char *key)
{
    const struct hf_class *class = hf_access_find_class(op->core, class_name);

    return class && admits_client(op, class) &&
           !find_reserver(op->core, class, key) &&
           !hf_key_is_of_other(key, op->request->caller.identity);
}

/*
 * Check that the class's `allow` list admits the client. The result does not
 * depend on the key, so it reveals nothing about the key.
 */
static bool allows_client(struct hf_op *op, const struct hf_class *class)
{
    if (admits_client(op, class))
        return true;
    if (class->allow[0])
        hf_op_fail(op, HF_ERR_DENIED,
                   "you are not among those who may lock with class %s (allow)",
                   class->name);
    else
        hf_op_fail(op, HF_ERR_DENIED,
                   "only root and the group " HF_LOCK_GROUP
                   " may lock through the arbiter's socket; as root, run "
                   "usermod -aG " HF_LOCK_GROUP " USER, and log in again");
    return false;
}

/*
 * Check that no other class reserves the key. Otherwise a client could bypass
 * that class's `allow` list by naming another class.
 */
static bool allows_key(struct hf_op *op, const struct hf_class *class)
{
    const struct hf_class *reserver =
        find_reserver(op->core, class, op->request->key);

    if (reserver)
        hf_op_fail(
            op, HF_ERR_DENIED,
            "this key is reserved for class %s; use that class or another key",
            reserver->name);
    return !reserver;
}

bool hf_access_shows_class(const struct hf_op *op, const struct hf_class *class)
{
    return op->request->caller.sees_all || !class->allow[0] ||
           is_named_in(op, class->allow) || is_named_in(op, class->operators);
}

bool hf_access_shows(const struct hf_op *op, const char *key)
{
    const struct hf_core_classes *classes = op->core->classes;
    bool is_hidden = false;

    if (!op->core->options.in_arbiter || op->request->caller.sees_all)
        return true;
    for (size_t i = 0; i < classes->count; i++) {
        const struct hf_class *class = classes->list[i];

        if (!class->reserves[0] ||
            (key && !hf_names_match(class->reserves, key)))
            continue;
        if (!hf_access_shows_class(op, class))
            is_hidden = true;
        else if (key)
            return true;
    }
    return !is_hidden;
}

bool hf_access_shows_job(const struct hf_op *op, const char *key)
{
    return (op->request->caller.is_reader &&
            hf_job_index_find(&op->core->jobs, key)) ||
           hf_access_shows(op, key);
}

bool hf_access_shows_rules(const struct hf_op *op)
{
    for (size_t i = 0; i < op->core->classes->count; i++)
        if (!hf_access_shows_class(op, op->core->classes->list[i]))
            return false;
    return true;
}

bool hf_access_has_valid_key(struct hf_op *op)
{
    struct hf_error error;

    if (!hf_key_check(op->request->key, &error))
        return true;
    hf_op_fail_with(op, &error);
    return false;
}

bool hf_access_allows_read(struct hf_op *op)
{
    if (hf_access_shows(op, op->request->key))
        return true;
    hf_op_fail(op, HF_ERR_DENIED,
               "this key is reserved for a class that does not name you "
               "(allow, operators)");
    return false;
}

static bool is_operator(const struct hf_op *op, const char *class_name)
{
    const struct hf_class *class = hf_access_find_class(op->core, class_name);
    const char *operators =
        class && class->operators[0] ? class->operators : "unix:0";

    return op->request && is_named_in(op, operators);
}

struct caller_name {
    char text[HF_IDENTITY_SIZE];
};

/*
 * Return the caller's identity for messages, with a user name in place of a uid
 * if one is known: "unix:alice" for "unix:1000".
 */
static struct caller_name display_name(const struct hf_caller *caller)
{
    const char *at = caller->names ? caller->names : "";
    struct caller_name name;

    snprintf(name.text, sizeof(name.text), "%s", caller->identity);
    while (is_on_socket(caller->identity) && *(at += strspn(at, " "))) {
        size_t size = strcspn(at, " ");

        if (is_on_socket(at) && (size != strlen(caller->identity) ||
                                 strncmp(at, caller->identity, size) != 0)) {
            snprintf(name.text, sizeof(name.text), "%.*s", (int)size, at);
            break;
        }
        at += size;
    }
    return name;
}

bool hf_access_is_any_operator(const struct hf_op *op)
{
    for (size_t i = 0; i < op->core->classes->count; i++) {
        if (is_operator(op, op->core->classes->list[i]->name))
            return true;
    }
    return op->request->caller.sees_all;
}

/* Whether a class reserves none, some or all of the keys below a prefix. */
enum reach { NONE, SOME, ALL };

static enum reach reach_of(const struct hf_class *class, const char *prefix)
{
    const char *list = class->reserves;
    enum reach reach = NONE;

    while (*(list += strspn(list, " "))) {
        char pattern[HF_CLASS_WHO_SIZE] = "";
        size_t size = strcspn(list, " *");

        memcpy(pattern, list, size);
        if (list[size] == '*' && strncmp(prefix, pattern, size) == 0)
            return ALL;
        if (hf_key_is_below(pattern, prefix))
            reach = SOME;
        list += strcspn(list, " ");
    }
    return reach;
}

bool hf_access_shows_all(const struct hf_op *op, const char *prefix)
{
    const struct hf_core_classes *classes = op->core->classes;

    for (size_t i = 0; i < classes->count; i++) {
        if (reach_of(classes->list[i], prefix) == SOME &&
            !hf_access_shows_class(op, classes->list[i]))
            return false;
    }
    return hf_access_shows(op, prefix);
}

/*
 * Return whether the operators of `class` decide about keys below `prefix`. A
 * class with `reserves` has a say only for those keys, and the other classes
 * only for keys that are not reserved.
 */
static bool has_say(const struct hf_core_classes *classes,
                    const struct hf_class *class, const char *prefix)
{
    if (class->reserves[0])
        return reach_of(class, prefix) != NONE;
    for (size_t i = 0; i < classes->count; i++) {
        if (reach_of(classes->list[i], prefix) == ALL)
            return false;
    }
    return true;
}

/*
 * A freeze stops new grants of the keys below a prefix. To set or lift one, the
 * client must be an operator of every class that has a say in them.
 */
bool hf_access_allows_freeze(struct hf_op *op)
{
    const struct hf_core_classes *classes = op->core->classes;
    const struct hf_request *request = op->request;
    bool has_class = false;

    if (!op->core->options.in_arbiter || request->caller.sees_all)
        return true;
    for (size_t i = 0; i < classes->count; i++) {
        const struct hf_class *class = classes->list[i];

        if (!has_say(classes, class, request->key))
            continue;
        has_class = true;
        if (is_operator(op, class->name))
            continue;
        hf_op_fail(op, HF_ERR_DENIED,
                   "%s is not among the operators of class %s, which may lock "
                   "these keys; ask one of them, or do this on a server, as an "
                   "operator or root",
                   display_name(&request->caller).text, class->name);
        return false;
    }
    if (!has_class)
        hf_op_fail(op, HF_ERR_DENIED,
                   "no class reserves these keys, and each reserves others; "
                   "do this on a server, as root");
    return has_class;
}

bool hf_access_is_fenced(const struct hf_op *op, const char *class_name)
{
    const struct hf_class *class = hf_access_find_class(op->core, class_name);

    return class && class->fenced;
}

/*
 * A force-release needs two people: one operator asks for it, and another
 * approves it. The arbiter must know which person each of their identities
 * belongs to. Otherwise one person could ask under an unknown identity, and
 * then approve the request.
 */
bool hf_access_allows_person(struct hf_op *op)
{
    if (!op->core->options.in_arbiter)
        hf_op_fail(op, HF_ERR_USAGE,
                   "only an arbiter can force a release; on this machine, end "
                   "the job or use lockctl release");
    else if (!op->request->caller.person)
        hf_op_fail(op, HF_ERR_DENIED,
                   "the arbiter does not know which person %s is; use lockctl "
                   "login, or list it under \"persons\" in the policy",
                   display_name(&op->request->caller).text);
    else
        return true;
    return false;
}

static void refuse_force(struct hf_op *op, const char *class_name)
{
    const struct hf_class *class = hf_access_find_class(op->core, class_name);
    struct caller_name name = display_name(&op->request->caller);

    if (class && class->operators[0])
        hf_op_fail(op, HF_ERR_DENIED,
                   "%s is not among the operators of class %s; ask one of "
                   "them (see lockctl class show %s)",
                   name.text, class_name, class_name);
    else
        hf_op_fail(op, HF_ERR_DENIED,
                   "class %s has no operators; on the arbiter, put "
                   "\"operators: [%s, ...]\" into classes.d/%s.yaml, and run "
                   "lockctl policy apply",
                   class_name, name.text, class_name);
}

bool hf_access_allows_force(struct hf_op *op, const struct hf_force *force)
{
    const struct hf_request *request = op->request;

    if (!is_operator(op, force->hold.who.class_name))
        refuse_force(op, force->hold.who.class_name);
    /* Compare the identity as well as the person, because the person may have
     * been renamed since the force-release was requested. */
    else if (request->kind == HF_REQUEST_APPROVE &&
             (strcmp(request->caller.person, force->approval.asked_by) == 0 ||
              strcmp(request->caller.identity, force->asked_as) == 0))
        hf_op_fail(op, HF_ERR_DENIED,
                   "you are %s, who asked for this as %s; another person must "
                   "approve it",
                   force->approval.asked_by, force->asked_as);
    else
        return true;
    return false;
}

static bool allows_session(struct hf_op *op, const struct hf_class *class)
{
    int64_t ttl_ms = op->request->in.open.ttl_ms;

    if (ttl_ms == 0 ||
        (ttl_ms >= class->ttl_min_ms && ttl_ms <= class->ttl_max_ms))
        return true;
    hf_op_fail(op, HF_ERR_USAGE,
               "a TTL of %lld ms is out of range for class %s: %lld to %lld ms",
               (long long)ttl_ms, class->name, (long long)class->ttl_min_ms,
               (long long)class->ttl_max_ms);
    return false;
}

/*
 * Check that the session's TTL is not too long for this class, since the
 * session may have been opened in another class. The session id encodes the
 * approximate TTL, so the store need not be asked.
 */
static bool allows_lease(struct hf_op *op, const struct hf_class *class)
{
    if (!op->core->options.in_arbiter ||
        op->request->kind != HF_REQUEST_ACQUIRE ||
        ttl_level_of(op->request->session.id) <= ttl_level(class->ttl_max_ms))
        return true;
    hf_op_fail(op, HF_ERR_USAGE,
               "the session has a longer TTL than class %s allows; open one in "
               "that class",
               class->name);
    return false;
}

/*
 * Check that a class with "tier: entity" locks only keys that are assigned to
 * the entity tier, a separate group of etcd clusters. This keeps the load of
 * the class's many keys away from the other clusters
 * (docs/internals/shards.md).
 */
static bool allows_tier(struct hf_op *op, const struct hf_class *class)
{
    const struct hf_map_config *config = op->core->options.map;

    if (!class->entity || !config || !config->map.entity[0] ||
        hf_map_is_entity(&config->map, op->request->key))
        return true;
    hf_op_fail(
        op, HF_ERR_DENIED,
        "class %s is in the entity tier: its keys must begin with one of %s",
        class->name, config->map.entity_keys);
    return false;
}

/*
 * A class with slots lets N jobs run at once: each job locks one of the keys
 * KEY/slot-1 to KEY/slot-N. Check that a request in such a
 * class is for one of those keys. A client that locked KEY itself would run in
 * addition to the holders of all slots.
 */
static bool allows_slot(struct hf_op *op, const struct hf_class *class)
{
    const char *key = op->request->key;
    unsigned slot = hf_key_slot(key);

    if (!class->slots || (op->request->in.acquire.mode == HF_EXCLUSIVE &&
                          slot && slot <= class->slots))
        return true;
    hf_op_fail(op, HF_ERR_DENIED,
               "class %s has slots: use lockrun, or lock one of KEY/slot-1 to "
               "KEY/slot-%lld exclusively",
               class->name, (long long)class->slots);
    return false;
}

static bool allows_mode(struct hf_op *op, const struct hf_class *class)
{
    if (op->request->in.acquire.mode == HF_EXCLUSIVE || class->shared)
        return true;
    hf_op_fail(op, HF_ERR_DENIED,
               "class %s does not allow shared holds (mode: exclusive)",
               class->name);
    return false;
}

static bool allows_wait(struct hf_op *op, const struct hf_class *class)
{
    int64_t wait_ms = op->request->in.acquire.wait_ms;

    if (wait_ms >= 0 && wait_ms <= class->wait_max_ms)
        return true;
    hf_op_fail(op, HF_ERR_USAGE,
               "a wait of %lld ms is out of range for class %s: 0 to %lld ms",
               (long long)wait_ms, class->name, (long long)class->wait_max_ms);
    return false;
}

/*
 * Check that a key below local/IDENTITY/ is locked only by that identity.
 * Otherwise any host could keep the jobs of another host from running.
 */
static bool allows_owner(struct hf_op *op)
{
    const struct hf_request *request = op->request;

    if (!op->core->options.in_arbiter ||
        !hf_key_is_of_other(request->key, request->caller.identity))
        return true;
    hf_op_fail(op, HF_ERR_DENIED,
               "this key belongs to the identity that it names, and you are "
               "%s; use another key",
               request->caller.identity);
    return false;
}

/*
 * To retire a job is to stop expecting regular runs of it (op_expect.c). Root
 * may retire any job, whatever the classes say, so that it can clean up after a
 * host or a class that no longer exists.
 */
bool hf_access_allows_forget(struct hf_op *op)
{
    const struct hf_core_classes *classes = op->core->classes;
    const struct hf_request *request = op->request;
    bool is_reserved = hf_access_reserver(classes, NULL, request->key);

    if (!hf_access_has_valid_key(op))
        return false;
    if (!op->core->options.in_arbiter || request->caller.sees_all ||
        (hf_key_is_of_other(request->key, "nobody") &&
         !hf_key_is_of_other(request->key, request->caller.identity)))
        return true;
    for (size_t i = 0; i < classes->count; i++) {
        const struct hf_class *class = classes->list[i];

        if ((is_reserved ? hf_names_match(class->reserves, request->key)
                         : !class->reserves[0]) &&
            is_operator(op, class->name))
            return true;
    }
    hf_op_fail(op, HF_ERR_DENIED,
               "%s is no operator of this job, nor is the job its own; ask an "
               "operator, or do this on a server, as root",
               display_name(&request->caller).text);
    return false;
}

static bool allows_lock(struct hf_op *op, const struct hf_class *class)
{
    return hf_access_has_valid_key(op) && allows_mode(op, class) &&
           allows_wait(op, class) && allows_slot(op, class) &&
           allows_key(op, class) && allows_owner(op) &&
           allows_lease(op, class) && allows_tier(op, class);
}

/*
 * Check the rules that depend on the state of the store. The store must not be
 * sealed, this cluster must serve the key, the key must not be frozen by an
 * operator, and the request must be within the rate limit.
 */
static bool allows_now(struct hf_op *op, const struct hf_class *class)
{
    struct hf_error error;

    if (!hf_seal_require_open(op) || !hf_access_allows_here(op))
        return false;
    if (hf_freeze_check(op, &error)) {
        hf_op_fail_with(op, &error);
        return false;
    }
    return hf_quota_pay(op, class);
}

/* The notifier gets its lock whatever clients and keys the classes name. */
static bool is_notifier(const struct hf_request *request)
{
    return request->caller.sees_all && strcmp(request->key, HF_NOTIFY_KEY) == 0;
}

static bool allows_notifier(struct hf_op *op, const struct hf_class *class)
{
    return allows_mode(op, class) && allows_wait(op, class) &&
           allows_lease(op, class);
}

bool hf_access_admits(struct hf_op *op)
{
    const struct hf_request_row *row = hf_request_row(op->request);
    const struct hf_class *class;

    if (!owns_session(op))
        return false;
    if (!row->names_class || row->rules == HF_RULES_CLASS)
        return true;
    class = hf_access_class(op);
    if (!class || !(is_notifier(op->request) || allows_client(op, class)))
        return false;
    if (row->rules == HF_RULES_SESSION)
        return allows_session(op, class);
    return (is_notifier(op->request) ? allows_notifier(op, class)
                                     : allows_lock(op, class)) &&
           (row->rules == HF_RULES_LOCK || allows_now(op, class));
}

static bool allows_cluster(struct hf_op *op)
{
    const struct hf_map_config *config = op->core->options.map;
    const struct hf_map_record *record = &op->core->seal.map;
    struct hf_error error;

    if (!config)
        return true;
    if (hf_map_check(config, record, &error))
        hf_op_fail_with(op, &error);
    else if (!hf_map_admits(record, op->request->key))
        hf_op_fail(op, HF_ERR_SUSPENDED,
                   "cluster %s does not grant this key until lockctl cluster "
                   "move has finished",
                   record->name);
    else
        return true;
    return false;
}

/*
 * Return whether the client chose its key by a version of the class that is no
 * longer current.
 */
static bool is_outdated(const struct hf_op *op, const struct hf_class *class)
{
    const struct hf_acquire_in *asked = &op->request->in.acquire;

    return asked->digest && asked->digest != hf_class_digest(class);
}

bool hf_access_still_allows(struct hf_op *op)
{
    const struct hf_class *class = hf_access_class(op);

    if (!class)
        return false;
    if (hf_policy_barrier_outdates(&op->core->seal.barrier,
                                   op->core->classes->at_ms, class->name))
        hf_op_fail(
            op, HF_ERR_SUSPENDED,
            "class %s is being changed by lockctl policy apply; try again",
            class->name);
    else if (is_outdated(op, class))
        hf_op_fail(op, HF_ERR_OUTDATED,
                   "class %s has just been changed; begin again", class->name);
    else if (is_notifier(op->request))
        return allows_mode(op, class) && allows_lease(op, class);
    else
        return allows_client(op, class) && allows_mode(op, class) &&
               allows_key(op, class) && allows_lease(op, class);
    return false;
}

bool hf_access_allows_here(struct hf_op *op)
{
    return allows_cluster(op) &&
           (op->request->kind != HF_REQUEST_ACQUIRE ||
            !op->core->options.in_arbiter || hf_access_still_allows(op));
}
