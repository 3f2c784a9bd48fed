# SPDX-License-Identifier: Apache-2.0
# There is one library for what all stores share and one for each store, so that a
# program links only the store that it opens.
noinst_LIBRARIES += src/store/libhf_store.a
src_store_libhf_store_a_SOURCES =
src_store_libhf_store_a_LIBADD = $(call objects,src/store/*.c src/store/batch/*.c)
noinst_LIBRARIES += src/store/libhf_sqlite.a
src_store_libhf_sqlite_a_SOURCES =
src_store_libhf_sqlite_a_LIBADD = $(call objects,src/store/sqlite/*.c)

# The store on etcd, with the C files that protoc-c generates. Those are in the release
# tarball, so that only those who change etcd.proto need protoc-c.
if BUILD_ARBITER
noinst_LIBRARIES += src/store/libhf_etcd.a
# etcd.pb-c.h is in the build directory or, in a tarball, among the sources.
ETCD_INCLUDES = -Isrc/store/etcd -idirafter $(top_srcdir)/src/store/etcd
src_store_libhf_etcd_a_CPPFLAGS = $(AM_CPPFLAGS) $(ETCD_INCLUDES)
src_store_libhf_etcd_a_SOURCES = src/store/etcd/etcd.pb-c.c src/store/etcd/etcd.pb-c.h
src_store_libhf_etcd_a_LIBADD = $(call objects,src/store/etcd/*.c src/store/etcd/*/*.c,etcd.pb-c.c)
obj/src/store/etcd/%.o: private AM_CPPFLAGS += $(ETCD_INCLUDES)

$(src_store_libhf_etcd_a_LIBADD) $(src_store_libhf_etcd_a_OBJECTS): src/store/etcd/etcd.pb-c.h
MAINTAINERCLEANFILES += src/store/etcd/etcd.pb-c.c src/store/etcd/etcd.pb-c.h
src/store/etcd/etcd.pb-c.c src/store/etcd/etcd.pb-c.h &: \
    src/store/etcd/etcd.proto
	$(AM_V_GEN)$(MKDIR_P) src/store/etcd && $(PROTOC_C) \
	    --proto_path=$(top_srcdir)/src/store/etcd \
	    --c_out=src/store/etcd etcd.proto
endif
EXTRA_DIST += src/store/etcd/etcd.proto
