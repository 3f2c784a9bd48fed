/* SPDX-License-Identifier: Apache-2.0 */
/*
 * An NSS module that stands in for a directory service such as LDAP. It calls
 * every user "remote-alice", and its entries need a buffer of 5,000 bytes.
 */
#include <errno.h>
#include <nss.h>
#include <pwd.h>
#include <stdio.h>

/* cppcheck-suppress unknownMacro */
NSS_DECLARE_MODULE_FUNCTIONS(directory)

enum nss_status _nss_directory_getpwuid_r(uid_t uid, struct passwd *user,
                                          char *buffer, size_t size, int *error)
{
    if (size < 5000) {
        *error = ERANGE;
        return NSS_STATUS_TRYAGAIN;
    }
    snprintf(buffer, size, "remote-alice");
    *user = (struct passwd){.pw_name = buffer,
                            .pw_passwd = "x",
                            .pw_uid = uid,
                            .pw_gecos = "",
                            .pw_dir = "/",
                            .pw_shell = "/bin/sh"};
    return NSS_STATUS_SUCCESS;
}
