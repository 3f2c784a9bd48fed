# SPDX-License-Identifier: Apache-2.0
# docs/decisions.md gives the reasons for what is unusual here.
AC_PREREQ([2.71])
AC_INIT([holdfast], [0.9.0])
AC_CONFIG_SRCDIR([src/LAYERS])
AC_CONFIG_AUX_DIR([build-aux])
AM_INIT_AUTOMAKE([1.16 foreign subdir-objects tar-ustar -Wall -Werror
                  -Wno-portability])
AM_SILENT_RULES([yes])

AC_PROG_CC
AM_PROG_AR
AC_PROG_RANLIB

AS_CASE([$host_os$(uname -s)], [*Linux*|*linux*], [],
        [AC_MSG_ERROR([Holdfast needs Linux (pidfd, epoll, boot id)])])

# --- options ---------------------------------------------------------------

AC_ARG_ENABLE([werror],
    [AS_HELP_STRING([--enable-werror],
                    [treat compiler warnings as errors (for developers)])],
    [], [enable_werror=no])
AC_ARG_WITH([shared-libs],
    [AS_HELP_STRING([--with-shared-libs],
                    [link SQLite, jansson and libyaml as shared libraries, and
                     lockrun too (for distributions); by default they are
                     linked in, and lockrun needs no library at run time])],
    [], [with_shared_libs=no])
AC_ARG_WITH([curl],
    [AS_HELP_STRING([--without-curl],
                    [leave out https, S3, archives and libholdfast])],
    [], [with_curl=yes])
AC_ARG_WITH([postgresql],
    [AS_HELP_STRING([--without-postgresql],
                    [leave out the PostgreSQL fence])],
    [], [with_postgresql=yes])
AC_ARG_WITH([openssl],
    [AS_HELP_STRING([--without-openssl],
                    [leave out arbiter, the daemon that serves locks to many
                     machines])],
    [], [with_openssl=yes])
AC_ARG_WITH([etcd],
    [AS_HELP_STRING([--without-etcd],
                    [leave out the arbiter's store on an etcd cluster])],
    [], [with_etcd=$with_openssl])
AC_ARG_WITH([readline],
    [AS_HELP_STRING([--without-readline],
                    [no line editing in "lockctl shell"; with GNU readline, a
                     lockctl binary may only be distributed under the GPL 3])],
    [], [with_readline=yes])
AC_ARG_WITH([libedit],
    [AS_HELP_STRING([--with-libedit],
                    [use libedit (BSD licence) instead of GNU readline])],
    [], [with_libedit=no])
AC_ARG_ENABLE([static-lockrun],
    [AS_HELP_STRING([--disable-static-lockrun],
                    [link lockrun with the shared C library])],
    [], [enable_static_lockrun=yes])
AC_ARG_ENABLE([sanitizer],
    [AS_HELP_STRING([--enable-sanitizer=LIST],
                    [compile with -fsanitize=LIST; disables the static lockrun])],
    [], [enable_sanitizer=no])
AC_ARG_VAR([CHECK_SUITES], [suites that "make check" runs; the quick ones by default])

# A static program can use neither sanitizers nor shared libraries.
AS_IF([test "$enable_sanitizer" != no || test "$with_shared_libs" != no],
      [enable_static_lockrun=no])

# --- flags -----------------------------------------------------------------

# HF_TRY_CFLAG(VARIABLE, FLAG): add FLAG to VARIABLE if the compiler knows it.
AC_DEFUN([HF_TRY_CFLAG], [
    AC_MSG_CHECKING([whether $CC takes $2])
    hf_saved=$CFLAGS
    CFLAGS="$CFLAGS -Werror $2"
    AC_COMPILE_IFELSE([AC_LANG_PROGRAM([], [])],
        [AC_MSG_RESULT([yes])
         $1="$$1 $2"],
        [AC_MSG_RESULT([no])])
    CFLAGS=$hf_saved])

# HF_TRY_LDFLAG(VARIABLE, FLAG): the same for the linker.
AC_DEFUN([HF_TRY_LDFLAG], [
    AC_MSG_CHECKING([whether the linker takes $2])
    hf_saved=$LDFLAGS
    LDFLAGS="$LDFLAGS -Wl,--fatal-warnings $2"
    AC_LINK_IFELSE([AC_LANG_PROGRAM([], [])],
        [AC_MSG_RESULT([yes])
         $1="$$1 $2"],
        [AC_MSG_RESULT([no])])
    LDFLAGS=$hf_saved])

HF_CFLAGS="-std=gnu11 -fPIC -fvisibility=hidden -fno-common"
m4_foreach_w([hf_flag],
    [-Wall -Wextra -Wshadow -Wstrict-prototypes -Wold-style-definition
     -Wmissing-prototypes -Wmissing-declarations -Wmissing-include-dirs
     -Wnested-externs -Wredundant-decls -Wpointer-arith -Wcast-align
     -Wwrite-strings -Wformat=2 -Wundef -Wvla -Winit-self -Wfloat-equal
     -Wdate-time -Wendif-labels -Wimplicit-fallthrough=5 -Wlogical-op
     -Wduplicated-cond -Wlogical-not-parentheses -fno-plt],
    [HF_TRY_CFLAG([HF_CFLAGS], hf_flag)])
# Turn off the warning about truncation. We let snprintf truncate on purpose, and whether
# gcc warns about a call depends on what gcc has inlined.
HF_TRY_CFLAG([HF_CFLAGS], [-Wno-format-truncation])
AS_IF([test "$enable_werror" = yes], [HF_CFLAGS="$HF_CFLAGS -Werror"])

HF_CPPFLAGS=
HF_LDFLAGS=
AS_IF([test "$enable_sanitizer" != no],
    [HF_CFLAGS="$HF_CFLAGS -fsanitize=$enable_sanitizer -fno-omit-frame-pointer"
     AS_CASE([",$enable_sanitizer,"], [*,undefined,*],
             [HF_CFLAGS="$HF_CFLAGS -fno-sanitize-recover=undefined"])
     HF_LDFLAGS="-fsanitize=$enable_sanitizer -pie"],
    [HF_TRY_CFLAG([HF_CFLAGS], [-fstack-protector-strong])
     HF_TRY_CFLAG([HF_CFLAGS], [-fstack-clash-protection])
     HF_TRY_CFLAG([HF_CFLAGS], [-fcf-protection])
     # glibc warns about FORTIFY without optimisation, so set it only with -O.
     AS_CASE([" $CFLAGS "], [*" -O0 "*], [],
             [*" -O"*], [HF_CPPFLAGS="-U_FORTIFY_SOURCE -D_FORTIFY_SOURCE=2"])
     HF_LDFLAGS="-pie"])
HF_HARDEN_LDFLAGS=
HF_TRY_LDFLAG([HF_HARDEN_LDFLAGS], [-Wl,-z,relro])
HF_TRY_LDFLAG([HF_HARDEN_LDFLAGS], [-Wl,-z,now])
HF_TRY_LDFLAG([HF_HARDEN_LDFLAGS], [-Wl,-z,noexecstack])
HF_TRY_LDFLAG([HF_HARDEN_LDFLAGS], [-Wl,--as-needed])
HF_LDFLAGS="$HF_LDFLAGS $HF_HARDEN_LDFLAGS"
AC_SUBST([HF_CFLAGS])
AC_SUBST([HF_CPPFLAGS])
AC_SUBST([HF_LDFLAGS])

# --- libraries -------------------------------------------------------------

# HF_LIBRARY(NAME, VARIABLE, HEADER, FUNCTION, MORE, PACKAGE)
# Sets VARIABLE to the linker options for NAME: its static archive, or -lNAME with
# --with-shared-libs.
AC_DEFUN([HF_LIBRARY], [
    AC_CHECK_HEADER([$3], [],
        [AC_MSG_ERROR([$3 is missing (on Debian: apt-get install $6)])])
    AS_IF([test "$with_shared_libs" = no],
          [$2="-l:lib$1.a $5"], [$2="-l$1"])
    AC_MSG_CHECKING([whether $$2 links])
    hf_saved=$LIBS
    LIBS="$$2 $LIBS"
    AC_LINK_IFELSE([AC_LANG_CALL([], [$4])], [AC_MSG_RESULT([yes])],
        [AC_MSG_RESULT([no])
         AC_MSG_ERROR([cannot link $$2 (on Debian: apt-get install $6; if there is no static archive: --with-shared-libs)])])
    LIBS=$hf_saved
    AC_SUBST([$2])])

HF_LIBRARY([sqlite3], [SQLITE_LIBS], [sqlite3.h], [sqlite3_open_v2], [-lm],
           [libsqlite3-dev])
HF_LIBRARY([jansson], [JANSSON_LIBS], [jansson.h], [json_object], [],
           [libjansson-dev])
HF_LIBRARY([yaml], [YAML_LIBS], [yaml.h], [yaml_parser_initialize], [],
           [libyaml-dev])

# libcurl is always a shared library, so that the system keeps TLS
# and the root certificates up to date.
CURL_LIBS=
AS_IF([test "$with_curl" != no], [
    AC_CHECK_HEADER([curl/curl.h], [],
        [AC_MSG_ERROR([curl/curl.h is missing (on Debian: apt-get install libcurl4-openssl-dev; without the S3 fence: --without-curl)])])
    AC_CHECK_LIB([curl], [curl_easy_perform], [CURL_LIBS=-lcurl],
        [AC_MSG_ERROR([cannot link -lcurl (on Debian: apt-get install libcurl4-openssl-dev; without the S3 fence: --without-curl)])])
    # The programs that link libcurl also need OpenSSL, for signatures and certificates.
    # That adds no library at run time, because libcurl has loaded OpenSSL anyway.
    AC_CHECK_HEADER([openssl/evp.h], [],
        [AC_MSG_ERROR([openssl/evp.h is missing (on Debian: apt-get install libssl-dev; without the S3 fence: --without-curl)])])
    AC_CHECK_LIB([ssl], [SSL_CTX_set_cert_verify_callback],
        [CURL_LIBS="$CURL_LIBS -lssl -lcrypto"],
        [AC_MSG_ERROR([cannot link -lssl (on Debian: apt-get install libssl-dev; without the S3 fence: --without-curl)])],
        [-lcrypto])])
AC_SUBST([CURL_LIBS])
AM_CONDITIONAL([HAVE_CURL], [test "$with_curl" != no])

# The archives of lockaudit need libzstd, in addition to libcurl and OpenSSL.
ZSTD_LIBS=
AS_IF([test "$with_curl" != no], [
    AC_CHECK_LIB([zstd], [ZSTD_getFrameContentSize], [ZSTD_LIBS=-lzstd],
        [AC_MSG_ERROR([cannot link -lzstd (on Debian: apt-get install libzstd-dev; without archives and S3: --without-curl)])])])
AC_SUBST([ZSTD_LIBS])

# Like libcurl, libpq is always a shared library. Debian has the headers of libpq in a
# directory of their own, which pg_config reports.
PQ_CPPFLAGS=
PQ_LIBS=
AS_IF([test "$with_postgresql" != no], [
    hf_folder=`(pg_config --includedir) 2>/dev/null`
    AS_IF([test -n "$hf_folder" && test "$hf_folder" != /usr/include],
          [PQ_CPPFLAGS="-I$hf_folder"])
    hf_saved=$CPPFLAGS
    CPPFLAGS="$CPPFLAGS $PQ_CPPFLAGS"
    AC_CHECK_HEADER([libpq-fe.h], [],
        [AC_MSG_ERROR([libpq-fe.h is missing (on Debian: apt-get install libpq-dev; without the PostgreSQL fence: --without-postgresql)])])
    CPPFLAGS=$hf_saved
    AC_CHECK_LIB([pq], [PQconnectStartParams], [PQ_LIBS=-lpq],
        [AC_MSG_ERROR([cannot link -lpq (on Debian: apt-get install libpq-dev; without the PostgreSQL fence: --without-postgresql)])])])
AC_SUBST([PQ_CPPFLAGS])
AC_SUBST([PQ_LIBS])
AM_CONDITIONAL([HAVE_PQ], [test "$with_postgresql" != no])

# The arbiter links OpenSSL, which like libcurl is always a shared library.
OPENSSL_LIBS=
AS_IF([test "$with_openssl" != no], [
    AC_CHECK_HEADER([openssl/ssl.h], [],
        [AC_MSG_ERROR([openssl/ssl.h is missing (on Debian: apt-get install libssl-dev; without the arbiter: --without-openssl)])])
    AC_CHECK_LIB([ssl], [SSL_get1_peer_certificate],
        [OPENSSL_LIBS='-lssl -lcrypto'],
        [AC_MSG_ERROR([cannot link -lssl, version 3 or later (on Debian: apt-get install libssl-dev; without the arbiter: --without-openssl)])],
        [-lcrypto])])
AC_SUBST([OPENSSL_LIBS])
AM_CONDITIONAL([HAVE_OPENSSL], [test "$with_openssl" != no])

# To talk to etcd, the arbiter needs libnghttp2 for HTTP/2, and protobuf-c to encode and
# decode the messages of etcd.
ETCD_LIBS=
AS_IF([test "$with_etcd" != no], [
    AS_IF([test "$with_openssl" = no],
          [AC_MSG_ERROR([the store on etcd needs the arbiter, and this OpenSSL (without both: --without-openssl --without-etcd)])])
    AC_CHECK_HEADER([nghttp2/nghttp2.h], [],
        [AC_MSG_ERROR([nghttp2/nghttp2.h is missing (on Debian: apt-get install libnghttp2-dev; without the store on etcd: --without-etcd)])])
    AC_CHECK_HEADER([protobuf-c/protobuf-c.h], [],
        [AC_MSG_ERROR([protobuf-c/protobuf-c.h is missing (on Debian: apt-get install libprotobuf-c-dev; without the store on etcd: --without-etcd)])])
    AC_CHECK_LIB([nghttp2], [nghttp2_session_mem_recv],
        [ETCD_LIBS=-lnghttp2],
        [AC_MSG_ERROR([cannot link -lnghttp2 (on Debian: apt-get install libnghttp2-dev; without the store on etcd: --without-etcd)])])
    AC_CHECK_LIB([protobuf-c], [protobuf_c_message_unpack],
        [ETCD_LIBS="$ETCD_LIBS -lprotobuf-c"],
        [AC_MSG_ERROR([cannot link -lprotobuf-c (on Debian: apt-get install libprotobuf-c-dev; without the store on etcd: --without-etcd)])])
    AC_CHECK_PROG([PROTOC_C], [protoc-c], [protoc-c])
    AS_IF([test -z "$PROTOC_C" && test ! -e "$srcdir/src/store/etcd/etcd.pb-c.c"],
        [AC_MSG_ERROR([protoc-c is missing (on Debian: apt-get install protobuf-c-compiler; without the store on etcd: --without-etcd)])])])
AC_SUBST([ETCD_LIBS])
AM_CONDITIONAL([HAVE_ETCD], [test "$with_etcd" != no])

# The arbiter verifies login tokens with libjose. The arbiter passes JSON objects of the
# library jansson to libjose, so the arbiter and libjose must use the same, shared jansson.
JOSE_LIBS=
AS_IF([test "$with_openssl" != no], [
    AC_CHECK_LIB([jose], [jose_jws_ver], [JOSE_LIBS="-ljose -ljansson"],
        [AC_MSG_ERROR([cannot link -ljose (on Debian: apt-get install libjose-dev; without the arbiter: --without-openssl --without-etcd)])])])
AC_SUBST([JOSE_LIBS])

# The arbiter allocates memory with jemalloc, except in a build with a sanitizer, because a
# sanitizer has its own allocator.
JEMALLOC_LIBS=
AS_IF([test "$with_openssl" != no && test "$enable_sanitizer" = no], [
    AC_CHECK_LIB([jemalloc], [mallctl], [JEMALLOC_LIBS=-ljemalloc],
        [AC_MSG_ERROR([cannot link -ljemalloc (on Debian: apt-get install libjemalloc-dev; without the arbiter: --without-openssl --without-etcd)])])])
AC_SUBST([JEMALLOC_LIBS])

# The line editor of "lockctl shell", a shared library that only lockctl uses: GNU
# readline (licence: GPL 3), libedit, or none.
LINE_EDITOR_LIBS=
line_editor=none
AS_IF([test "$with_libedit" != no], [
    AC_CHECK_HEADER([editline/readline.h], [],
        [AC_MSG_ERROR([editline/readline.h is missing (on Debian: apt-get install libedit-dev)])])
    AC_CHECK_LIB([edit], [rl_completion_matches], [LINE_EDITOR_LIBS=-ledit],
        [AC_MSG_ERROR([cannot link -ledit (on Debian: apt-get install libedit-dev)])])
    AC_DEFINE([HF_LIBEDIT], [1], [lockctl shell uses libedit])
    line_editor=libedit
], [test "$with_readline" != no], [
    AC_CHECK_HEADER([readline/readline.h], [],
        [AC_MSG_ERROR([readline/readline.h is missing (on Debian: apt-get install libreadline-dev; or --with-libedit, or --without-readline)])],
        [[#include <stdio.h>]])
    AC_CHECK_LIB([readline], [rl_completion_matches],
        [LINE_EDITOR_LIBS=-lreadline],
        [AC_MSG_ERROR([cannot link -lreadline (on Debian: apt-get install libreadline-dev; or --with-libedit, or --without-readline)])])
    line_editor=readline])
AC_SUBST([LINE_EDITOR_LIBS])
AC_SUBST([line_editor])
AM_CONDITIONAL([HAVE_LINE_EDITOR], [test "$line_editor" != none])

# lockrun is a static program with address space randomisation (static-pie). SQLite
# calls dlopen(3), which does not work reliably in a static program: --wrap redirects
# these calls to cmd/lockrun/noload.c. --fatal-warnings finds calls of NSS functions
# such as getpwuid, which a static program must not use either.
HF_LOCKRUN_LDFLAGS=$HF_LDFLAGS
AS_IF([test "$enable_static_lockrun" != no], [
    hf_static="-static-pie"
    AC_MSG_CHECKING([whether $hf_static links])
    hf_outer=$LDFLAGS
    LDFLAGS="$LDFLAGS $hf_static"
    AC_LINK_IFELSE([AC_LANG_PROGRAM([[#include <stdlib.h>]], [[free(malloc(1));]])],
        [AC_MSG_RESULT([yes])],
        [AC_MSG_RESULT([no])
         AC_MSG_ERROR([the static C library is missing (on Debian: apt-get install libc6-dev; without it: --disable-static-lockrun)])])
    # A static-pie program relocates itself each time it starts. With packed relocations,
    # that takes almost no time.
    HF_TRY_LDFLAG([hf_static], [-Wl,-z,pack-relative-relocs])
    LDFLAGS=$hf_outer
    HF_LOCKRUN_LDFLAGS="$hf_static $HF_HARDEN_LDFLAGS -Wl,--fatal-warnings"
    for hf_name in dlopen dlsym dlclose dlerror; do
        HF_LOCKRUN_LDFLAGS="$HF_LOCKRUN_LDFLAGS -Wl,--wrap=$hf_name"
    done])
AC_SUBST([HF_LOCKRUN_LDFLAGS])
AM_CONDITIONAL([STATIC_LOCKRUN], [test "$enable_static_lockrun" != no])

# Only tests need cmocka; without it "make check" fails and says so.
CMOCKA_LIBS=-lcmocka
AC_CHECK_HEADER([cmocka.h], [have_cmocka=yes], [have_cmocka=no],
                [[#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>]])
AC_SUBST([CMOCKA_LIBS])

AC_SUBST([with_curl])
AC_SUBST([with_etcd])
AC_SUBST([with_openssl])
AC_SUBST([with_postgresql])
AC_SUBST([with_shared_libs])
AC_SUBST([enable_static_lockrun])
AC_CONFIG_FILES([Makefile])
AC_OUTPUT

AS_IF([test "$with_shared_libs" = no], [hf_linked="linked in"],
      [hf_linked=shared])
AC_MSG_NOTICE([
  holdfast $VERSION
  installs under      $prefix
  libraries           $hf_linked
  S3 fence (libcurl)  $with_curl
  PostgreSQL (libpq)  $with_postgresql
  arbiter (OpenSSL)   $with_openssl
  etcd (nghttp2)      $with_etcd
  lockctl shell       $line_editor
  static lockrun      $enable_static_lockrun
  warnings are errors $enable_werror
  sanitizer           $enable_sanitizer
  unit tests (cmocka) $have_cmocka])
