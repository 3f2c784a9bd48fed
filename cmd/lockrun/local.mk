# SPDX-License-Identifier: Apache-2.0
bin_PROGRAMS += lockrun
lockrun_shared = $(call objects,cmd/lockrun/*.c,noload.c) src/job/libhf_job.a
lockrun_SOURCES =
lockrun_LDFLAGS = $(HF_TOOL_LDFLAGS)
lockrun_LDADD = $(lockrun_shared) $(HF_LOCAL_LIBS) $(HF_EXTERN_LIBS)

if HAVE_CURL
helper_PROGRAMS += lockrun-https
lockrun_https_SOURCES =
lockrun_https_LDADD = $(lockrun_shared) $(HF_HTTPS_LIBS) $(HF_EXTERN_LIBS)
endif
