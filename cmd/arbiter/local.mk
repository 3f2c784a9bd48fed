# SPDX-License-Identifier: Apache-2.0
# List new files of this directory below, including headers and tables.
if HAVE_OPENSSL
sbin_PROGRAMS = arbiter
arbiter_SOURCES = \
	cmd/arbiter/account.c \
	cmd/arbiter/arbiter.h \
	cmd/arbiter/census.c \
	cmd/arbiter/census.h \
	cmd/arbiter/config.c \
	cmd/arbiter/config.h \
	cmd/arbiter/config_map.c \
	cmd/arbiter/drift.c \
	cmd/arbiter/drift.h \
	cmd/arbiter/enroll.c \
	cmd/arbiter/enroll.h \
	cmd/arbiter/expiry.c \
	cmd/arbiter/expiry.h \
	cmd/arbiter/front.c \
	cmd/arbiter/identity.c \
	cmd/arbiter/jwt.c \
	cmd/arbiter/jwt.h \
	cmd/arbiter/listen.c \
	cmd/arbiter/listen.h \
	cmd/arbiter/log.c \
	cmd/arbiter/log.h \
	cmd/arbiter/main.c \
	cmd/arbiter/metrics.c \
	cmd/arbiter/metrics.h \
	cmd/arbiter/notify.c \
	cmd/arbiter/notify.h \
	cmd/arbiter/oidc.c \
	cmd/arbiter/oidc.h \
	cmd/arbiter/options.c \
	cmd/arbiter/options.def \
	cmd/arbiter/page.h \
	cmd/arbiter/persons.c \
	cmd/arbiter/persons.h \
	cmd/arbiter/place.c \
	cmd/arbiter/place.h \
	cmd/arbiter/probe.c \
	cmd/arbiter/probe.h \
	cmd/arbiter/route.c \
	cmd/arbiter/serve.c \
	cmd/arbiter/store.c \
	cmd/arbiter/store.h \
	cmd/arbiter/work.c
CLEANFILES += cmd/arbiter/page.c
nodist_arbiter_SOURCES = cmd/arbiter/page.c
arbiter_LDADD = src/wire/libhf_wire.a src/net/libhf_net.a \
	src/net/libhf_http.a src/service/libhf_service.a \
	src/core/libhf_core.a src/store/libhf_owner.a $(ARBITER_ETCD_LIBS) \
	src/store/libhf_store.a src/base/libhf_base.a \
	$(ETCD_LIBS) $(OPENSSL_LIBS) $(JOSE_LIBS) $(SQLITE_LIBS) $(YAML_LIBS)
arbiter_CPPFLAGS = $(AM_CPPFLAGS) $(HELPER_CPPFLAGS)
if HAVE_CURL
helper_PROGRAMS += arbiter-keys
arbiter_keys_SOURCES = cmd/arbiter/keys_main.c
arbiter_keys_LDADD = src/client/libhf_https.a $(HF_BASE_LIBS) $(CURL_LIBS) \
	$(JANSSON_LIBS)
endif
if HAVE_ETCD
ARBITER_ETCD_LIBS = src/store/libhf_etcd.a
arbiter_CPPFLAGS += -DARBITER_HAS_ETCD
endif

cmd/arbiter/page.c: cmd/arbiter/page.html
	$(AM_V_GEN)$(MKDIR_P) $(@D) && { \
	    echo '#include "cmd/arbiter/page.h"'; \
	    echo 'const char arbiter_page[] ='; \
	    sed -e 's/\\/\\\\/g' -e 's/"/\\"/g' -e 's/^/"/' -e 's/$$/\\n"/' \
	        $(top_srcdir)/cmd/arbiter/page.html; echo ';'; } >$@
endif
EXTRA_DIST += cmd/arbiter/page.html
alertsdir = $(datadir)/holdfast
dist_alerts_DATA = cmd/arbiter/alerts.yaml
