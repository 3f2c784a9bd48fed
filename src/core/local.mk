# SPDX-License-Identifier: Apache-2.0
# List new files of this directory below, including headers and tables.
noinst_LIBRARIES += src/core/libhf_core.a
src_core_libhf_core_a_SOURCES = \
	src/core/acquire.h \
	src/core/class.c \
	src/core/class.h \
	src/core/core.c \
	src/core/core.h \
	src/core/force.c \
	src/core/force.h \
	src/core/freeze.c \
	src/core/freeze.h \
	src/core/key.c \
	src/core/key.h \
	src/core/keys.c \
	src/core/keys.h \
	src/core/map.c \
	src/core/map.h \
	src/core/op.h \
	src/core/op_acquire.c \
	src/core/op_bookmark.c \
	src/core/op_describe.c \
	src/core/op_epoch.c \
	src/core/op_force.c \
	src/core/op_freeze.c \
	src/core/op_keep.c \
	src/core/op_list.c \
	src/core/op_map.c \
	src/core/op_quota.c \
	src/core/op_not_started.c \
	src/core/op_release.c \
	src/core/op_renew.c \
	src/core/op_session.c \
	src/core/op_wait.c \
	src/core/op_watch.c \
	src/core/policy.c \
	src/core/queue.c \
	src/core/quota.c \
	src/core/quota.h \
	src/core/ran.c \
	src/core/ran.h \
	src/core/record.c \
	src/core/record.h \
	src/core/request.c \
	src/core/request.def \
	src/core/request.h \
	src/core/seal.c \
	src/core/since.c \
	src/core/tally.c \
	src/core/tally.h \
	src/core/token.c \
	src/core/token.h \
	src/core/trace.c \
	src/core/txn.c \
	src/core/txn.h
