# SPDX-License-Identifier: Apache-2.0
noinst_LIBRARIES += src/base/libhf_base.a
src_base_libhf_base_a_SOURCES =
src_base_libhf_base_a_LIBADD = $(call objects,src/base/*.c)

# The helpers' folder depends on --prefix, so rebuild launch.o after configure has run.
obj/src/base/launch.o: private AM_CPPFLAGS += -DHELPER_FOLDER='"$(helperdir)"'
obj/src/base/launch.o: config.status
