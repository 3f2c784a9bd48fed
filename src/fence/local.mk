# SPDX-License-Identifier: Apache-2.0
# libhf_fence needs no third-party library. libhf_pg needs libpq and libhf_s3 needs libcurl,
# so those two are linked into lockfence-helper.
noinst_LIBRARIES += src/fence/libhf_fence.a
src_fence_libhf_fence_a_SOURCES =
src_fence_libhf_fence_a_LIBADD = $(call objects,src/fence/*.c,pg*.c s3*.c)

# The SQL is installed as a file, and compiled into lockfence-helper as a string.
dist_pkgdata_DATA = src/fence/pg_guard.sql
CLEANFILES += generated/pg_sql.c
noinst_LIBRARIES += src/fence/libhf_pg.a
src_fence_libhf_pg_a_SOURCES =
src_fence_libhf_pg_a_LIBADD = $(call objects,src/fence/pg*.c)
nodist_src_fence_libhf_pg_a_SOURCES = generated/pg_sql.c
$(src_fence_libhf_pg_a_LIBADD): private AM_CPPFLAGS += $(PQ_CPPFLAGS)

generated/pg_sql.c: src/fence/pg_guard.sql
	$(AM_V_GEN)$(MKDIR_P) $(@D) && { \
	    echo '#include "fence/pg.h"'; echo 'const char hf_pg_guard_sql[] ='; \
	    sed -e 's/\\/\\\\/g' -e 's/"/\\"/g' -e 's/^/"/' -e 's/$$/\\n"/' \
	        $(top_srcdir)/src/fence/pg_guard.sql; echo ';'; } >$@

noinst_LIBRARIES += src/fence/libhf_s3.a
src_fence_libhf_s3_a_SOURCES =
src_fence_libhf_s3_a_LIBADD = $(call objects,src/fence/s3*.c)
