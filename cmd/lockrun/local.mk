# SPDX-License-Identifier: Apache-2.0
# The state machine is a library, so that tests/arch/symbols can check that it does no I/O.
noinst_LIBRARIES += obj/libhf_fsm.a
obj_libhf_fsm_a_SOURCES =
obj_libhf_fsm_a_LIBADD = $(call objects,cmd/lockrun/fsm/*.c)
obj_libhf_fsm_a_DEPENDENCIES = $(obj_libhf_fsm_a_LIBADD)

bin_PROGRAMS += lockrun
lockrun_shared = $(filter-out obj/cmd/lockrun/fsm/%,\
	$(call objects,cmd/lockrun/*.c cmd/lockrun/*/*.c)) \
	obj/libhf_fsm.a src/process/libhf_process.a
lockrun_SOURCES =
lockrun_LDFLAGS = $(HF_TOOL_LDFLAGS)

# The portable lockrun is a single file, and has no shared libraries that would slow its start.
if PORTABLE
lockrun_LDADD = $(lockrun_shared) $(HF_HTTPS_LIBS) $(HF_EXTERN_LIBS)
else
lockrun_LDADD = $(lockrun_shared) $(HF_LOCAL_LIBS) $(HF_EXTERN_LIBS)
helper_PROGRAMS += lockrun-https
lockrun_https_SOURCES =
lockrun_https_LDADD = $(lockrun_shared) $(HF_HTTPS_LIBS) $(HF_EXTERN_LIBS)
endif
