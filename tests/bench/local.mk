# SPDX-License-Identifier: Apache-2.0
# The benchmark: `make bench`. It is not a test suite, because no test checks times.
EXTRA_PROGRAMS += tests/bench/bench
tests_bench_bench_SOURCES = tests/bench/bench.c
tests_bench_bench_LDADD =
EXTRA_DIST += tests/bench/run tests/bench/pg_guard
# The cost of many waiting clients in src/core: `./dev bench core`.
EXTRA_PROGRAMS += tests/bench/core
tests_bench_core_SOURCES = tests/bench/core.c tests/lib/load.c tests/lib/load.h
tests_bench_core_LDADD = src/core/libhf_core.a $(HF_API_LIBS) $(HF_SIM_LIBS) $(JANSSON_LIBS)
# Arbiters compared with raw etcd, etcdctl lock and flock: `./dev bench cluster`.
EXTRA_DIST += tests/bench/cluster tests/bench/cluster.py tests/bench/figures.py
# The working tree compared with another commit: `./dev bench compare COMMIT`.
EXTRA_DIST += tests/bench/compare tests/bench/compare.py tests/bench/build-commit
# Very many sessions: `./dev bench scale`.
EXTRA_DIST += tests/bench/scale tests/bench/scale.bash tests/bench/load tests/bench/plot.py
CLEANFILES += tests/bench/load-generator latency.svg
# Many hosts that enroll at once: `./dev bench enroll`.
EXTRA_DIST += tests/bench/enroll
# More new clients than an arbiter can take: `./dev bench minute`.
EXTRA_DIST += tests/bench/minute tests/bench/minute.py
CLEANFILES += minute.svg
# The CPU time that the servers need for a fleet: `./dev bench sizing`.
EXTRA_DIST += tests/bench/sizing tests/bench/sizing.py
# How far `lockaudit tail` lags behind: `./dev bench audit`.
EXTRA_DIST += tests/bench/audit
# Twenty minutes of many writes: `./dev bench sustained`.
EXTRA_DIST += tests/bench/sustained tests/bench/packaged.bash
# Jobs or raw transactions at a given rate: `./dev bench paced`.
EXTRA_DIST += tests/bench/paced
# Each command with a usual input and with a larger one: `./dev bench commands`.
EXTRA_DIST += tests/bench/commands
# Queries of a long audit history, and listing very many locks: `./dev bench history`.
EXTRA_DIST += tests/bench/history

# Finding the problems among very many jobs: `./dev bench jobs`.
EXTRA_DIST += tests/bench/jobs
EXTRA_PROGRAMS += tests/bench/fill_trail
tests_bench_fill_trail_LDADD = src/audit/libhf_audit.a $(HF_CORE_LIBS) $(SQLITE_LIBS)
if BUILD_ARBITER
check_PROGRAMS += tests/bench/cycles
tests_bench_cycles_CPPFLAGS = $(AM_CPPFLAGS) $(ETCD_INCLUDES)
tests_bench_cycles_LDADD = $(HF_ETCD_LIBS)
endif
EXTRA_DIST += tests/bench/go_client
# How the cost of convert, sync and doctor grows: `./dev bench crontabs`.
EXTRA_DIST += tests/bench/crontabs
