# SPDX-License-Identifier: Apache-2.0
noinst_LIBRARIES += src/job/libhf_job.a
src_job_libhf_job_a_SOURCES =
src_job_libhf_job_a_LIBADD = $(call objects,src/job/*.c)
