# SPDX-License-Identifier: Apache-2.0
# List new files of this directory below, including headers and tables.
noinst_LIBRARIES += src/cli/libhf_cli.a
src_cli_libhf_cli_a_SOURCES = \
	src/cli/complete.c \
	src/cli/complete.h \
	src/cli/date.c \
	src/cli/date.h \
	src/cli/opts.c \
	src/cli/opts.h \
	src/cli/opts_check.c \
	src/cli/opts_dump.c \
	src/cli/opts_help.c \
	src/cli/opts_row.h \
	src/cli/opts_value.c \
	src/cli/table.c \
	src/cli/table.h \
	src/cli/time_range.c \
	src/cli/time_range.h \
	src/cli/user.c \
	src/cli/user.h
