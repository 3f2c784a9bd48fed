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
	$(call objects,cmd/lockfence/pg/*.c cmd/lockfence/s3/*.c) \
	src/fence/libhf_pg.a src/process/libhf_process.a src/fence/libhf_s3.a src/blob/libhf_blob.a \
	src/fence/libhf_fence.a $(HF_HTTPS_LIBS) $(PQ_LIBS) $(HF_EXTERN_LIBS)
