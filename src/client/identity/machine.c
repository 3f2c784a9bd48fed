/* SPDX-License-Identifier: Apache-2.0 */
/* Derives a name and a secret from the machine id; see machine.h. */
#include "client/identity/machine.h"

#include <errno.h>
#include <string.h>

#include "base/hex.h"
#include "base/proc.h"
#include "base/sys.h"

enum { ID_SIZE = 32 };

/* machine-id(5) says that the id is confidential, so we use only keyed hashes
 * of it. */
static void derive(const char id[ID_SIZE], struct hf_machine *machine)
{
    static const uint8_t uses[][HF_SIPHASH_KEY_SIZE] = {
        "holdfast name 0", "holdfast name 1", "holdfast host"};
    const uint64_t secret[] = {hf_siphash(uses[0], id, ID_SIZE),
                               hf_siphash(uses[1], id, ID_SIZE)};

    memcpy(machine->secret, secret, sizeof(machine->secret));
    hf_hex_number((uint32_t)hf_siphash(uses[2], id, ID_SIZE),
                  HF_MACHINE_NAME_DIGITS, machine->name);
}

enum hf_err hf_machine_read(struct hf_machine *machine, struct hf_error *error)
{
    static const char *const paths[] = {"/etc/machine-id", HF_BOOT_ID_PATH};

    *machine = (struct hf_machine){.name = "00000000"};
    for (size_t i = 0; i < sizeof(paths) / sizeof(paths[0]); i++) {
        char id[64];
        ssize_t size = hf_proc_read(paths[i], id, sizeof(id));

        /* If the read fails, fall back from the machine id to the boot id only
         * if the file is missing or we may not read it. If we also fell back
         * after a transient error, the same job would get a different key and
         * could run twice. */
        if (size < 0 && size != -ENOENT && size != -EACCES)
            return hf_error_set_errno(error, HF_ERR_UNAVAILABLE, (int)-size,
                                      "cannot read %s for the lock's name",
                                      paths[i]);
        if (size >= ID_SIZE) {
            derive(id, machine);
            break;
        }
    }
    return HF_ERR_OK;
}
