# SPDX-License-Identifier: Apache-2.0
# Add each new file of this directory below, including headers and tables.
# lockfence itself links no third-party library (docs/decisions.md). Commands that
# need one are in a helper, which is installed in libexec.
lockfence_frame = \
	cmd/lockfence/claim.def \
	cmd/lockfence/commands.def \
	cmd/lockfence/commands.h \
	cmd/lockfence/file_write.def \
	cmd/lockfence/filter.def \
	cmd/lockfence/frame.c \
	cmd/lockfence/frame.h \
	cmd/lockfence/held.def \
	cmd/lockfence/json.def \
	cmd/lockfence/options.c \
	cmd/lockfence/options.h \
	cmd/lockfence/pausetest.def \
	cmd/lockfence/pg/bump.def \
	cmd/lockfence/pg/guard.def \
	cmd/lockfence/pg/connection.def \
	cmd/lockfence/pg/run.def \
	cmd/lockfence/pg/write.def \
	cmd/lockfence/quiet.def \
	cmd/lockfence/s3/body.def \
	cmd/lockfence/s3/put.def \
	cmd/lockfence/s3/store.def \
	cmd/lockfence/service.def \
	cmd/lockfence/strict.def

bin_PROGRAMS += lockfence
lockfence_SOURCES = $(lockfence_frame) \
	cmd/lockfence/file.c \
	cmd/lockfence/filter.c \
	cmd/lockfence/held.c \
	cmd/lockfence/main.c \
	cmd/lockfence/pausetest.c
lockfence_LDFLAGS = $(HF_LOCKRUN_LDFLAGS)
lockfence_LDADD = $(HF_FENCE_LIBS) $(JANSSON_LIBS)

helper_PROGRAMS += lockfence-helper
lockfence_helper_SOURCES = $(lockfence_frame) \
	cmd/lockfence/check.c \
	cmd/lockfence/helper_main.c \
	cmd/lockfence/key_status.c \
	cmd/lockfence/key_status.h
lockfence_helper_LDADD = $(lockfence_parts) src/fence/libhf_fence.a \
	$(HF_CLIENT_LIBS) $(PQ_LIBS) $(HF_EXTERN_LIBS)
lockfence_parts =
lockfence_defines =
lockfence_helper_main = cmd/lockfence/helper_main.$(OBJEXT)
$(lockfence_helper_main): private AM_CPPFLAGS += $(lockfence_defines)
$(lockfence_helper_main): config.status

if HAVE_PQ
lockfence_defines += -DLOCKFENCE_HAS_PG
lockfence_parts += src/fence/libhf_pg.a
lockfence_helper_SOURCES += \
	cmd/lockfence/pg/check.c \
	cmd/lockfence/pg/init.c \
	cmd/lockfence/pg/mark.c \
	cmd/lockfence/pg/pg.h \
	cmd/lockfence/pg/run.c \
	cmd/lockfence/pg/write.c
endif

if HAVE_CURL
lockfence_defines += -DLOCKFENCE_HAS_S3
lockfence_parts += src/fence/libhf_s3.a src/blob/libhf_blob.a
lockfence_helper_SOURCES += \
	cmd/lockfence/s3/get.c \
	cmd/lockfence/s3/put.c \
	cmd/lockfence/s3/s3.c \
	cmd/lockfence/s3/s3.h
endif
