# SPDX-License-Identifier: Apache-2.0
# Every .c file of this directory is built; none needs to be listed.
if HAVE_OPENSSL
noinst_LIBRARIES += obj/libhf_net.a
obj_libhf_net_a_SOURCES =
obj_libhf_net_a_LIBADD = $(call objects,arbiter/net/*.c)
obj_libhf_net_a_DEPENDENCIES = $(obj_libhf_net_a_LIBADD)

ARBITER_OBJS = $(filter-out %/keys_main.o,$(call objects,arbiter/*.c))
ARBITER_LIBS = obj/libhf_net.a src/audit/libhf_audit.a \
	src/client/libhf_client.a src/client/libhf_https_other.a \
	src/service/libhf_service.a src/core/libhf_core.a \
	$(HF_API_LIBS) src/store/libhf_sqlite.a $(ARBITER_ETCD_LIBS) $(HF_STORE_LIBS)
$(ARBITER_OBJS): private AM_CPPFLAGS += $(ARBITER_ETCD_FLAG)
$(ARBITER_OBJS): config.status
sbin_PROGRAMS = sbin/arbiter
sbin_arbiter_SOURCES =
nodist_sbin_arbiter_SOURCES = sbin/page.c
CLEANFILES += sbin/page.c
sbin_arbiter_DEPENDENCIES = $(ARBITER_OBJS) $(ARBITER_LIBS)
sbin_arbiter_LDADD = $(sbin_arbiter_DEPENDENCIES) $(JEMALLOC_LIBS) \
	$(ETCD_LIBS) $(OPENSSL_LIBS) $(JOSE_LIBS) $(SQLITE_LIBS) $(YAML_LIBS)
# Put it beside the tools, unless this is a build among the sources.
all-local: sbin/arbiter
	@test -d arbiter || test arbiter -ef sbin/arbiter || ln -f sbin/arbiter arbiter

if HAVE_CURL
helper_PROGRAMS += arbiter-keys
arbiter_keys_SOURCES =
arbiter_keys_LDADD = obj/arbiter/keys_main.o src/client/libhf_https.a \
	src/http/libhf_http.a $(HF_BASE_LIBS) $(CURL_LIBS) $(JANSSON_LIBS)
endif
if HAVE_ETCD
ARBITER_ETCD_LIBS = src/store/libhf_etcd.a
ARBITER_ETCD_FLAG = -DARBITER_HAS_ETCD
endif

sbin/page.c: $(top_srcdir)/arbiter/page.html $(top_srcdir)/arbiter/local.mk
	$(AM_V_GEN)$(MKDIR_P) $(@D) && { \
	    echo '#include "arbiter/arbiter.h"'; \
	    echo 'const char arbiter_page[] ='; \
	    sed -e 's/\\/\\\\/g' -e 's/"/\\"/g' -e 's/^/"/' -e 's/$$/\\n"/' $<; \
	    echo ';'; } >$@
endif
EXTRA_DIST += $(wildcard $(top_srcdir)/arbiter/*)
alertsdir = $(datadir)/holdfast
alerts_DATA = $(top_srcdir)/arbiter/alerts.yaml
