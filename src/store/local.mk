# SPDX-License-Identifier: Apache-2.0
# Add new files of this directory to their store below, including headers and
# tables. There is one library for what all stores share and one for each store, so
# that a program links only the store that it opens.
noinst_LIBRARIES += src/store/libhf_store.a src/store/libhf_sqlite.a
src_store_libhf_store_a_SOURCES = \
	src/store/batch/batch.c \
	src/store/batch/batch.h \
	src/store/batch/merge.c \
	src/store/batch/merge.h \
	src/store/check.c \
	src/store/check.h \
	src/store/request.c \
	src/store/store.h
src_store_libhf_sqlite_a_SOURCES = \
	src/store/sqlite/answer.c \
	src/store/sqlite/cgroup.c \
	src/store/sqlite/commit.c \
	src/store/sqlite/db.c \
	src/store/sqlite/db.h \
	src/store/sqlite/files.c \
	src/store/sqlite/journal.c \
	src/store/sqlite/key_cache.c \
	src/store/sqlite/lease.c \
	src/store/sqlite/liveness_lock.c \
	src/store/sqlite/owner.c \
	src/store/sqlite/owner.h \
	src/store/sqlite/owner_files.c \
	src/store/sqlite/path.c \
	src/store/sqlite/path.h \
	src/store/sqlite/record.c \
	src/store/sqlite/recover.c \
	src/store/sqlite/session.c \
	src/store/sqlite/session.h \
	src/store/sqlite/shared.c \
	src/store/sqlite/shared.h \
	src/store/sqlite/sqlite.h \
	src/store/sqlite/store_lock.c \
	src/store/sqlite/superblock.c \
	src/store/sqlite/txn.c \
	src/store/sqlite/vfs.c \
	src/store/sqlite/wake.c

# The store on etcd, with the messages that protoc-c writes. They are in the release
# tarball, so that only those who change etcd.proto need protoc-c.
if HAVE_ETCD
noinst_LIBRARIES += src/store/libhf_etcd.a
# etcd.pb-c.h is in the build directory or, in a tarball, among the sources.
ETCD_INCLUDES = -Isrc/store/etcd -idirafter $(top_srcdir)/src/store/etcd
src_store_libhf_etcd_a_CPPFLAGS = $(AM_CPPFLAGS) $(ETCD_INCLUDES)
src_store_libhf_etcd_a_SOURCES = \
	src/store/etcd/cache.c \
	src/store/etcd/cluster.c \
	src/store/etcd/compare_members.c \
	src/store/etcd/connection.c \
	src/store/etcd/connection.h \
	src/store/etcd/connection_tls.c \
	src/store/etcd/connection_tls.h \
	src/store/etcd/credentials.c \
	src/store/etcd/etcd.c \
	src/store/etcd/etcd.h \
	src/store/etcd/etcd.pb-c.c \
	src/store/etcd/etcd.pb-c.h \
	src/store/etcd/grpc.c \
	src/store/etcd/grpc.h \
	src/store/etcd/grpc_failover.c \
	src/store/etcd/grpc_state.h \
	src/store/etcd/h2.c \
	src/store/etcd/h2.h \
	src/store/etcd/heartbeat.c \
	src/store/etcd/last_seen.c \
	src/store/etcd/last_seen.h \
	src/store/etcd/lease.c \
	src/store/etcd/pb.c \
	src/store/etcd/renew.c \
	src/store/etcd/resolver.c \
	src/store/etcd/resolver.h \
	src/store/etcd/rpc.c \
	src/store/etcd/rpc.h \
	src/store/etcd/sample.c \
	src/store/etcd/seal.c \
	src/store/etcd/space.c \
	src/store/etcd/state.h \
	src/store/etcd/sweep.c \
	src/store/etcd/timekeeper.c \
	src/store/etcd/txn.c \
	src/store/etcd/txn_read.c \
	src/store/etcd/txn_use.c \
	src/store/etcd/watch.c

$(src_store_libhf_etcd_a_OBJECTS): src/store/etcd/etcd.pb-c.h
MAINTAINERCLEANFILES += src/store/etcd/etcd.pb-c.c src/store/etcd/etcd.pb-c.h
src/store/etcd/etcd.pb-c.c src/store/etcd/etcd.pb-c.h &: \
    src/store/etcd/etcd.proto
	$(AM_V_GEN)$(MKDIR_P) src/store/etcd && $(PROTOC_C) \
	    --proto_path=$(top_srcdir)/src/store/etcd \
	    --c_out=src/store/etcd etcd.proto
endif
EXTRA_DIST += src/store/etcd/etcd.proto
