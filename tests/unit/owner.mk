# SPDX-License-Identifier: Apache-2.0
# Tests of the SQLite store that a single arbiter keeps for itself.
owner_programs = \
	tests/unit/test_owner_commit \
	tests/unit/test_owner_core \
	tests/unit/test_owner_restart
check_PROGRAMS += $(owner_programs)
suite_unit += $(owner_programs)

check_LIBRARIES += tests/unit/libhf_owner_lab.a
tests_unit_libhf_owner_lab_a_SOURCES = \
	tests/unit/owner_disk.c \
	tests/unit/owner_disk.h \
	tests/unit/owner_lab.c \
	tests/unit/owner_lab.h

HF_OWNER_LAB_LIBS = tests/unit/libhf_owner_lab.a $(HF_UNIT_LIBS) \
	$(HF_SQLITE_LIBS)
tests_unit_test_owner_commit_LDADD = $(HF_OWNER_LAB_LIBS)
tests_unit_test_owner_commit_LDFLAGS = $(AM_LDFLAGS) $(HF_NTH_MALLOC)
tests_unit_test_owner_core_LDADD = tests/unit/libhf_owner_lab.a $(HF_UNIT_LIBS) \
	src/client/libhf_client.a src/service/libhf_service.a src/core/libhf_core.a $(HF_API_LIBS) \
	$(HF_SQLITE_LIBS) $(JANSSON_LIBS) $(YAML_LIBS)
tests_unit_test_owner_restart_LDADD = $(HF_OWNER_LAB_LIBS)
