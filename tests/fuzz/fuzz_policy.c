/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Fuzzes the policy document, which an arbiter reads from the store and from
 * its state file. A refused input must leave the document empty. An accepted
 * document must survive being encoded and decoded again. It is also compared
 * with an empty policy.
 */
#include <stdlib.h>
#include <string.h>

#include "arbiter/policy/document.h"
#include "tests/fuzz/fuzz.h"

static void reads_back(const struct policy_document *document)
{
    struct hf_buf first = HF_BUF_INIT(FUZZ_BYTES_MAX);
    struct hf_buf second = HF_BUF_INIT(FUZZ_BYTES_MAX);
    struct policy_document again = {0};
    struct hf_error error;

    must(!hf_field_encode(policy_document_fields, document, &first));
    must(!policy_document_decode(&first, &again, &error));
    must(!hf_field_encode(policy_document_fields, &again, &second));
    must(strcmp(first.data, second.data) == 0);
    policy_document_clear(&again);
    hf_buf_clear(&first);
    hf_buf_clear(&second);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const struct policy_document empty;
    struct hf_buf text = HF_BUF_INIT(FUZZ_BYTES_MAX);
    struct policy_document document = {0};
    struct hf_policy_out changes = {0};
    struct hf_error error;

    must(!hf_buf_add(&text, data, size));
    if (policy_document_decode(&text, &document, &error)) {
        must(fuzz_is_valid_error(&error, HF_ERR_DAMAGED));
        must(!document.classes && !document.members && !document.revocations);
    } else {
        reads_back(&document);
        (void)policy_document_compare(&empty, &document, &changes);
        must(policy_document_compare(&document, &empty, &changes));
    }
    free(changes.items);
    policy_document_clear(&document);
    hf_buf_clear(&text);
    return 0;
}
