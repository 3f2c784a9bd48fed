# SPDX-License-Identifier: Apache-2.0
# Every .c file of these directories is built; none needs to be listed.

# This library has the modules of the arbiter that do no I/O of their own. The
# simulator links it too.
noinst_LIBRARIES += obj/libhf_node.a
obj_libhf_node_a_SOURCES =
obj_libhf_node_a_LIBADD = $(call objects,$(addprefix arbiter/,$(addsuffix /*.c,\
	node dispatch admission reply identity policy shard trail platform))) \
	obj/arbiter/config/access.o obj/arbiter/config/persons.o obj/page.o
obj_libhf_node_a_DEPENDENCIES = $(obj_libhf_node_a_LIBADD)
$(obj_libhf_node_a_LIBADD): config.status
CLEANFILES += obj/page.c

if BUILD_ARBITER
noinst_LIBRARIES += obj/libhf_net.a
obj_libhf_net_a_SOURCES =
obj_libhf_net_a_LIBADD = $(call objects,arbiter/net/*.c)
obj_libhf_net_a_DEPENDENCIES = $(obj_libhf_net_a_LIBADD)

ARBITER_OBJS = $(call objects,$(addprefix arbiter/,\
	*.c setup/*.c daemon/*.c config/*.c log/*.c),keys_main.c access.c persons.c)
ARBITER_LIBS = obj/libhf_node.a obj/libhf_net.a src/audit/libhf_audit.a \
	src/subprocess/libhf_subprocess.a \
	src/client/libhf_client.a src/client/libhf_https_other.a \
	src/service/libhf_service.a src/core/libhf_core.a \
	$(HF_API_LIBS) src/store/libhf_sqlite.a src/store/libhf_etcd.a $(HF_STORE_LIBS)
$(ARBITER_OBJS): config.status
sbin_PROGRAMS = sbin/arbiter
sbin_arbiter_SOURCES =
sbin_arbiter_DEPENDENCIES = $(ARBITER_OBJS) $(ARBITER_LIBS)
sbin_arbiter_LDADD = $(sbin_arbiter_DEPENDENCIES) $(JEMALLOC_LIBS) \
	$(ETCD_LIBS) $(OPENSSL_LIBS) $(JOSE_LIBS) $(SQLITE_LIBS) $(YAML_LIBS)
# Link sbin/arbiter into the top of the build directory, beside the other tools.
# Skip this when building in the source tree, where "arbiter" is a directory.
all-local: sbin/arbiter
	@test -d arbiter || test arbiter -ef sbin/arbiter || ln -f sbin/arbiter arbiter

helper_PROGRAMS += arbiter-keys
arbiter_keys_SOURCES =
arbiter_keys_LDADD = obj/arbiter/daemon/keys_main.o src/client/libhf_https.a \
	src/http/libhf_http.a $(HF_BASE_LIBS) $(CURL_LIBS) $(JANSSON_LIBS)

endif

obj/page.o: obj/page.c
	$(AM_V_CC)$(COMPILE) -c -o $@ $<
obj/page.c: $(top_srcdir)/arbiter/node/page.html $(top_srcdir)/arbiter/local.mk
	$(AM_V_GEN)$(MKDIR_P) $(@D) && { \
	    echo 'extern const char arbiter_page[];'; \
	    echo 'const char arbiter_page[] ='; \
	    sed -e 's/\\/\\\\/g' -e 's/"/\\"/g' -e 's/^/"/' -e 's/$$/\\n"/' $<; \
	    echo ';'; } >$@
EXTRA_DIST += $(wildcard $(top_srcdir)/arbiter/*)
alertsdir = $(datadir)/holdfast
alerts_DATA = $(top_srcdir)/arbiter/alerts.yaml
