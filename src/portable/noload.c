/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Prevents a static program from loading code at run time, which would bring in
 * a second C library: that of the host, which need not match ours. Only the
 * portable build links this file.
 */
#include <nss.h>
#include <stddef.h>

/*
 * Makes glibc ignore /etc/nsswitch.conf when it looks up hosts and users. The
 * services "files" and "dns" are built into glibc; it would load any other one
 * from the host. These calls fail only if out of memory.
 */
__attribute__((constructor)) static void use_built_in_name_services(void)
{
    (void)__nss_configure_lookup("hosts", "files dns");
    (void)__nss_configure_lookup("passwd", "files");
}

/*
 * SQLite and OpenSSL can load extensions and therefore call dlopen(3) and
 * related functions. The linker redirects these calls (--wrap) to the functions
 * below, which fail.
 */
void *__wrap_dlopen(const char *file, int mode);
void *__wrap_dlsym(void *handle, const char *name);
int __wrap_dlclose(void *handle);
const char *__wrap_dlerror(void);

void *__wrap_dlopen(const char *file, int mode)
{
    (void)file;
    (void)mode;
    return NULL;
}

void *__wrap_dlsym(void *handle, const char *name)
{
    (void)handle;
    (void)name;
    return NULL;
}

int __wrap_dlclose(void *handle)
{
    (void)handle;
    return -1;
}

const char *__wrap_dlerror(void)
{
    return "the portable build loads no code at run time";
}

/*
 * Makes OpenSSL ignore the host's openssl.cnf, also by --wrap. That file is
 * written for the host's own OpenSSL. If it demands a provider that we cannot
 * load, as in FIPS mode, then no TLS connection would work.
 */
int __wrap_CONF_modules_load_file_ex(void *context, const char *file,
                                     const char *section, unsigned long flags);

int __wrap_CONF_modules_load_file_ex(void *context, const char *file,
                                     const char *section, unsigned long flags)
{
    (void)context;
    (void)file;
    (void)section;
    (void)flags;
    return 1;
}
