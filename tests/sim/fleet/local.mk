# SPDX-License-Identifier: Apache-2.0
# The simulator of whole fleets. Every .c file here and in ../etcd is built.
EXTRA_DIST += tests/sim/etcd tests/sim/fleet
if BUILD_ARBITER
FLEET_OBJS = $(call objects,tests/sim/etcd/*.c tests/sim/fleet/*.c)
# The objects of the real `lockctl jobs` and `notify`. tools.c and chat.c replace the rest.
FLEET_TOOLS = $(addprefix obj/cmd/lockctl/,print/hold.o jobs/jobs.o \
	read/history.o read/job_name.o read/jobs.o read/map.o read/refused.o \
	notify/channel.o notify/election.o notify/job_findings.o notify/log.o notify/message.o \
	notify/notifier.o notify/poller.o notify/summary.o notify/tracker.o)
FLEET_LIBS = $(FLEET_TOOLS) obj/libhf_fsm.a \
	obj/libhf_node.a src/audit/libhf_audit.a $(HF_LOCAL_LIBS) \
	src/service/libhf_service.a src/core/libhf_core.a $(HF_API_LIBS) \
	src/store/libhf_etcd.a $(HF_SIM_LIBS)
$(FLEET_OBJS): private AM_CPPFLAGS += $(ETCD_INCLUDES)
$(FLEET_OBJS): config.status | src/store/libhf_etcd.a
check_PROGRAMS += tests/sim/fleet/simulate
tests_sim_fleet_simulate_SOURCES =
tests_sim_fleet_simulate_DEPENDENCIES = $(FLEET_OBJS) $(FLEET_LIBS)
tests_sim_fleet_simulate_LDADD = $(tests_sim_fleet_simulate_DEPENDENCIES) \
	$(JEMALLOC_LIBS) $(ETCD_LIBS) $(SQLITE_LIBS) $(YAML_LIBS) $(JANSSON_LIBS)
tests_sim_fleet_simulate_LDFLAGS = $(AM_LDFLAGS) \
	-Wl,--wrap=hf_json_parse,--wrap=hf_core_step,--wrap=hf_service_submit_direct \
	-Wl,--wrap=hf_op_wake_at,--wrap=message_add
SUITES += fleet
suite_fleet = tests/sim/fleet/check
needs_fleet = tests/sim/fleet/simulate

# Prints the objects and libraries of the simulator, for tests/sim/plant.
print-link-tests/sim/fleet:
	@echo $(tests_sim_fleet_simulate_LDFLAGS) $(tests_sim_fleet_simulate_LDADD)

SUITES += fleet_mutants fleet_coverage
suite_fleet_mutants = tests/sim/fleet/mutants/run tests/sim/fleet/mutants/timekeeper
needs_fleet_mutants = tests/sim/fleet/simulate
suite_fleet_coverage = tests/sim/fleet/coverage

endif
