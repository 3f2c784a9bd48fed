# SPDX-License-Identifier: Apache-2.0
# The simulated store, a library for tests/story, the simulator and the unit tests. List new
# files of this directory below, including headers and tables.
check_LIBRARIES += tests/sim/store/libhf_sim.a
tests_sim_store_libhf_sim_a_SOURCES = \
	tests/sim/store/clock.h \
	tests/sim/store/execute.c \
	tests/sim/store/lease.c \
	tests/sim/store/queue.c \
	tests/sim/store/queue.h \
	tests/sim/store/random.h \
	tests/sim/store/sim.c \
	tests/sim/store/sim.h \
	tests/sim/store/snapshot.c \
	tests/sim/store/state.c \
	tests/sim/store/state.h \
	tests/sim/store/txn.c \
	tests/sim/store/watch.c \
	tests/sim/store/world.h
