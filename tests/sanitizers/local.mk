# SPDX-License-Identifier: Apache-2.0
# The suite "sanitizers" repeats tests of other suites against an arbiter that is built with
# sanitizers.
EXTRA_DIST += tests/sanitizers
if BUILD_ARBITER
# CI runs a selection that prefers hostile input and connections that break.
SUITES += sanitizers
ASAN_FILES = oidc/tokens \
	$(addprefix etcd/,trouble stolen force repeated slots_and_periods) \
	$(addprefix arbiter/,openapi overload enroll serve settings systemd)
suite_sanitizers = tests/sanitizers/planted_asan.bats \
	$(ASAN_FILES:%=tests/sanitizers/asan:tests/%.bats)
needs_sanitizers = tests/bench/cycles

SLOW_SUITES += sanitizers_all
# Every file that starts an arbiter through arbiter.bash.
ASAN_ALL_FILES = $(shell cd $(top_srcdir) && grep -lE '^load (.*/)?arbiter$$' \
	tests/audit/trail.bats tests/etcd/*.bats tests/arbiter/*.bats tests/oidc/*.bats)
# The files that keep the threads of the arbiter busy: the writer and the reader of the
# trail, the resolver, the writers of the policy and of the state file, and the log.
TSAN_FILES = audit/trail $(addprefix etcd/,network policy seal arbiter shards) \
	$(addprefix arbiter/,policy systemd overload reports restart)
suite_sanitizers_all = tests/sanitizers/planted_tsan.bats \
	$(ASAN_ALL_FILES:%=tests/sanitizers/asan:%) \
	$(TSAN_FILES:%=tests/sanitizers/tsan:tests/%.bats)
needs_sanitizers_all = $(needs_sanitizers) tests/etcd/model/compare

# The arbiter with the faults of planted.c, for the builds of tests/sanitizers/build.
tests/sanitizers/planted/arbiter: obj/tests/sanitizers/planted.o sbin/arbiter
	$(AM_V_at)$(MKDIR_P) $(@D) && \
	    $(LINK) $(sbin_arbiter_OBJECTS) $< $(sbin_arbiter_LDADD) $(LIBS)
endif
