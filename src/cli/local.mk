# SPDX-License-Identifier: Apache-2.0
noinst_LIBRARIES += src/cli/libhf_cli.a
src_cli_libhf_cli_a_SOURCES =
src_cli_libhf_cli_a_LIBADD = $(call objects,src/cli/*.c)
