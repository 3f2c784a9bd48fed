# SPDX-License-Identifier: Apache-2.0
# The suite "sanitizers" repeats tests of other suites against an arbiter that is built with
# sanitizers.
EXTRA_DIST += tests/sanitizers
if HAVE_ETCD
if HAVE_CURL
SUITES += sanitizers
jobs_sanitizers = 1
suite_sanitizers = tests/sanitizers tests/sanitizers/asan tests/sanitizers/tsan
needs_sanitizers = tests/bench/cycles

# Compiles while the other suites wait, so that both arbiters are ready when needed.
SUITES += prebuild
jobs_prebuild = idle
suite_prebuild = tests/sanitizers/build

RELEASE_SUITES += sanitizers_all
jobs_sanitizers_all = 1
suite_sanitizers_all = tests/sanitizers/release/asan tests/sanitizers/release/tsan
needs_sanitizers_all = $(needs_sanitizers) tests/etcd/model/compare

# The arbiter with the faults of planted.c, for the builds of tests/sanitizers/build.
tests/sanitizers/planted/arbiter: obj/tests/sanitizers/planted.o sbin/arbiter
	$(AM_V_at)$(MKDIR_P) $(@D) && \
	    $(LINK) $(sbin_arbiter_OBJECTS) $< $(sbin_arbiter_LDADD) $(LIBS)
endif
endif
