# SPDX-License-Identifier: Apache-2.0
# lockfence itself links no third-party library (docs/decisions.md). Commands that
# need one are in a helper, which is installed in libexec.
bin_PROGRAMS += lockfence
lockfence_SOURCES =
lockfence_LDFLAGS = $(HF_TOOL_LDFLAGS)
lockfence_LDADD = $(call objects,cmd/lockfence/*.c,helper_main.c) \
	$(HF_FENCE_LIBS) $(JANSSON_LIBS)

helper_PROGRAMS += lockfence-helper
lockfence_helper_SOURCES = cmd/lockfence/helper_main.c
lockfence_helper_LDFLAGS = $(HF_TOOL_LDFLAGS)
lockfence_helper_LDADD = obj/cmd/lockfence/frame.o obj/cmd/lockfence/options.o \
	$(lockfence_parts) src/fence/libhf_fence.a $(HF_CLIENT_LIBS) $(PQ_LIBS) $(HF_EXTERN_LIBS)
lockfence_parts =
lockfence_defines =
lockfence_helper_main = cmd/lockfence/helper_main.$(OBJEXT)
$(lockfence_helper_main): private AM_CPPFLAGS += $(lockfence_defines)
$(lockfence_helper_main): config.status

if HAVE_PQ
lockfence_defines += -DLOCKFENCE_HAS_PG
lockfence_parts += $(call objects,cmd/lockfence/pg/*.c) src/fence/libhf_pg.a src/job/libhf_job.a
endif

if HAVE_CURL
lockfence_defines += -DLOCKFENCE_HAS_S3
lockfence_parts += $(call objects,cmd/lockfence/s3/*.c) src/fence/libhf_s3.a src/blob/libhf_blob.a
endif
