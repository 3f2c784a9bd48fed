/* SPDX-License-Identifier: Apache-2.0 */
/* Delivers one notification; see deliver.h. */
#include "cmd/lockctl/notify/deliver.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "base/json.h"
#include "base/launch.h"
#include "http/curl.h"
#include "subprocess/child.h"

#define WEBHOOK_LIMIT_S 10L
#define COMMAND_LIMIT "15s"

enum { BODY_MAX = 65536, TIMED_OUT = 124 /* the status of timeout(1) */ };

/* Sizes in bytes. More of an answer is kept than quoted, so that a part of the
 * address is still recognized where the quote ends. */
enum { QUOTE_MAX = 300, ANSWER_SIZE = 4096, SECRET_MIN = 4 };

/* Appends to the text `context`, and drops what does not fit. */
static size_t keep_start(char *bytes, size_t size, size_t count, void *context)
{
    char *answer = context;
    size_t kept = strlen(answer);

    snprintf(answer + kept, ANSWER_SIZE - kept, "%.*s", (int)(size * count),
             bytes);
    return size * count;
}

/* Overwrites each word of `url` in `answer`. Mattermost's errors, for example,
 * repeat the id of the webhook, which is its secret. */
static void hide_address(char answer[ANSWER_SIZE], const char *url)
{
    char whole[ANSWER_SIZE]; /* searched instead, because words may overlap */

    memcpy(whole, answer, ANSWER_SIZE);
    while (*url) {
        size_t size = 0;

        while (isalnum((unsigned char)url[size]))
            size++;
        for (size_t at = 0; size >= SECRET_MIN && whole[at]; at++) {
            if (strncmp(whole + at, url, size) == 0)
                memset(answer + at, '*', size);
        }
        url += size ? size : 1;
    }
}

static CURLcode post(struct destination to, const char *body,
                     struct receipt *receipt, long *status,
                     char answer[ANSWER_SIZE])
{
    char why[CURL_ERROR_SIZE]; /* not used, because it may quote the address */
    const struct hf_curl_options options = {
        .url = to.webhook, .allows_http = true, .why = why};
    CURL *easy = curl_easy_init();
    struct curl_slist *headers =
        curl_slist_append(NULL, "Content-Type: application/json");
    CURLcode result = CURLE_OUT_OF_MEMORY;
    curl_off_t connected_us = 0;

    if (headers && hf_curl_set_up(easy, &options) &&
        !curl_easy_setopt(easy, CURLOPT_HTTPHEADER, headers) &&
        !curl_easy_setopt(easy, CURLOPT_USERAGENT, "holdfast") &&
        !curl_easy_setopt(easy, CURLOPT_POSTFIELDS, body) &&
        !curl_easy_setopt(easy, CURLOPT_WRITEFUNCTION, keep_start) &&
        !curl_easy_setopt(easy, CURLOPT_WRITEDATA, answer) &&
        !curl_easy_setopt(easy, CURLOPT_CONNECT_ONLY,
                          (long)to.was_unreachable) &&
        !curl_easy_setopt(easy, CURLOPT_TIMEOUT, WEBHOOK_LIMIT_S))
        result = curl_easy_perform(easy);
    (void)curl_easy_getinfo(easy, CURLINFO_CONNECT_TIME_T, &connected_us);
    receipt->is_unreachable = result && !connected_us;
    receipt->retry_after_s = hf_curl_retry_after(easy).ns / 1000000000;
    if (!result)
        result = curl_easy_getinfo(easy, CURLINFO_RESPONSE_CODE, status);
    curl_easy_cleanup(easy);
    curl_slist_free_all(headers);
    return result;
}

static enum hf_err deliver_to_webhook(struct destination to, const char *text,
                                      struct receipt *receipt)
{
    struct hf_error *error = &receipt->error;
    struct hf_buf body = HF_BUF_INIT(BODY_MAX);
    CURLcode result = CURLE_OUT_OF_MEMORY;
    char answer[ANSWER_SIZE] = "";
    struct hf_json json;
    long status = 0;

    hf_json_begin(&json, &body);
    hf_json_object(&json, NULL);
    hf_json_text(&json, "text", text);
    hf_json_object_end(&json);
    if (!hf_json_end(&json))
        result = post(to, body.data, receipt, &status, answer);
    hf_buf_clear(&body);
    if (result)
        return hf_error_set(error, HF_ERR_UNAVAILABLE,
                            "cannot post to the webhook: %s",
                            curl_easy_strerror(result));
    if (!status)
        return hf_error_set(error, HF_ERR_UNAVAILABLE,
                            "the webhook can be reached again");
    if (status / 100 == 2)
        return HF_ERR_OK;
    receipt->is_refused = true;
    if (status / 100 == 3)
        return hf_error_set(error, HF_ERR_UNAVAILABLE,
                            "the webhook answered with the status %ld; "
                            "redirects are not followed",
                            status);
    hide_address(answer, to.webhook);
    return hf_error_set(error, HF_ERR_UNAVAILABLE,
                        "the webhook answered with the status %ld%s%.*s",
                        status, answer[0] ? ": " : "", QUOTE_MAX, answer);
}

static enum hf_err deliver_to_command(const char *command, const char *text,
                                      struct hf_error *error)
{
    struct child child = {.out = STDERR_FILENO};
    int status;
    pid_t pid;

    if (child_memory_file(text, strlen(text), &child.in, error))
        return error->code;
    /* timeout(1) also ends the processes that the shell has started. */
    pid = child_start(&child, CHILD_ARGV("timeout", "-k", "1s", COMMAND_LIMIT,
                                         "/bin/sh", "-c", command));
    status = pid < 0 ? -1 : hf_wait_child(pid);
    close(child.in);
    if (status == TIMED_OUT)
        return hf_error_set(error, HF_ERR_UNAVAILABLE,
                            "notify_command took longer than " COMMAND_LIMIT);
    if (status)
        return hf_error_set(error, HF_ERR_UNAVAILABLE,
                            "notify_command failed with the status %d", status);
    return HF_ERR_OK;
}

static _Noreturn void deliver_in_child(struct destination to, const char *text,
                                       int fd)
{
    struct receipt receipt = {.retry_after_s = 0};

    /* After our death, another server posts the same news. */
    (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (to.command)
        (void)deliver_to_command(to.command, text, &receipt.error);
    else
        (void)deliver_to_webhook(to, text, &receipt);
    _exit(write(fd, &receipt, sizeof(receipt)) != sizeof(receipt));
}

enum hf_err delivery_start(struct delivery *delivery, struct destination to,
                           const char *text, struct hf_error *error)
{
    int ends[2];
    pid_t pid;

    if (pipe2(ends, O_CLOEXEC))
        return hf_error_set_errno(error, HF_ERR_UNAVAILABLE, errno,
                                  "cannot begin a delivery");
    pid = fork();
    if (pid == 0)
        deliver_in_child(to, text, ends[1]);
    if (pid < 0) {
        (void)hf_error_set_errno(error, HF_ERR_UNAVAILABLE, errno,
                                 "cannot begin a delivery");
        (void)close(ends[0]);
    } else {
        *delivery = (struct delivery){.pid = pid, .fd = ends[0]};
    }
    (void)close(ends[1]);
    return pid < 0 ? error->code : HF_ERR_OK;
}

bool delivery_finish(struct delivery *delivery, int wait_ms,
                     struct receipt *receipt)
{
    struct pollfd end = {.fd = delivery->fd, .events = POLLIN};

    if (poll(&end, 1, wait_ms) <= 0)
        return false;
    if (read(delivery->fd, receipt, sizeof(*receipt)) != sizeof(*receipt)) {
        *receipt = (struct receipt){.retry_after_s = 0};
        (void)hf_error_set(&receipt->error, HF_ERR_UNAVAILABLE,
                           "the process that delivers has died");
    }
    delivery_abort(delivery);
    return true;
}

void delivery_abort(struct delivery *delivery)
{
    if (!delivery->pid)
        return;
    (void)kill(delivery->pid, SIGKILL);
    (void)hf_wait_child(delivery->pid);
    (void)close(delivery->fd);
    *delivery = (struct delivery){.pid = 0};
}
