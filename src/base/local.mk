# SPDX-License-Identifier: Apache-2.0
# Add new files of this directory below, including headers and tables.
noinst_LIBRARIES += src/base/libhf_base.a
src_base_libhf_base_a_SOURCES = \
	src/base/array.c \
	src/base/array.h \
	src/base/buf.c \
	src/base/buf.h \
	src/base/duration.c \
	src/base/duration.h \
	src/base/err.c \
	src/base/err.def \
	src/base/err.h \
	src/base/escape.c \
	src/base/escape.h \
	src/base/field.c \
	src/base/field.h \
	src/base/field_decode.c \
	src/base/file.c \
	src/base/file.h \
	src/base/filesystems.def \
	src/base/fnv.h \
	src/base/hash_table.c \
	src/base/hash_table.h \
	src/base/hex.c \
	src/base/hex.h \
	src/base/json.c \
	src/base/json.h \
	src/base/launch.c \
	src/base/launch.h \
	src/base/proc.c \
	src/base/proc.h \
	src/base/retry.c \
	src/base/retry.h \
	src/base/siphash.c \
	src/base/siphash.h \
	src/base/spelling.c \
	src/base/spelling.h \
	src/base/sys.c \
	src/base/sys.h \
	src/base/time.h \
	src/base/timers.c \
	src/base/timers.h \
	src/base/utc.c \
	src/base/utc.h \
	src/base/utf8.c \
	src/base/utf8.h \
	src/base/yaml.c \
	src/base/yaml.h

# The folder changes with --prefix.
base_launch = src/base/launch.$(OBJEXT)
$(base_launch): private AM_CPPFLAGS += -DHELPER_FOLDER='"$(helperdir)"'
$(base_launch): config.status
