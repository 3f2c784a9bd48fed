# SPDX-License-Identifier: Apache-2.0
# Unit tests: one program per subject. To add tests/unit/test_X.c, add its name to
# unit_programs, and one line with the libraries that it may use (those of the
# directory under test and lower layers, see tests/local.mk):
#     tests_unit_test_X_LDADD = $(HF_UNIT_LIBS) $(HF_CORE_LIBS)
# A test that makes allocations fail (tests/lib/nth_malloc.h) also needs:
#     tests_unit_test_X_LDFLAGS = $(AM_LDFLAGS) $(HF_NTH_MALLOC)
SUITES += unit
unit_programs = \
	tests/unit/test_access \
	tests/unit/test_buf \
	tests/unit/test_cardinality \
	tests/unit/test_class_file \
	tests/unit/test_classes \
	tests/unit/test_client_fail \
	tests/unit/test_core_epoch \
	tests/unit/test_core_load \
	tests/unit/test_cron_expiry \
	tests/unit/test_deadline \
	tests/unit/test_duration \
	tests/unit/test_enrollment \
	tests/unit/test_epochs \
	tests/unit/test_err \
	tests/unit/test_escape \
	tests/unit/test_etcdctl \
	tests/unit/test_failover \
	tests/unit/test_fence_file \
	tests/unit/test_fence_rule \
	tests/unit/test_fence_target \
	tests/unit/test_field \
	tests/unit/test_field_cache \
	tests/unit/test_force \
	tests/unit/test_history \
	tests/unit/test_job \
	tests/unit/test_job_status \
	tests/unit/test_job_index \
	tests/unit/test_json \
	tests/unit/test_key \
	tests/unit/test_lease_file \
	tests/unit/test_wait_queues \
	tests/unit/test_map \
	tests/unit/test_merge \
	tests/unit/test_local \
	tests/unit/test_lockctl_notify \
	tests/unit/test_lockctl_shell \
	tests/unit/test_lockctl_table \
	tests/unit/test_lockctl_tool \
	tests/unit/test_lockfence_tool \
	tests/unit/test_lockctl_why \
	tests/unit/test_lockrun_daemons \
	tests/unit/test_lockrun_events \
	tests/unit/test_lockrun_options \
	tests/unit/test_lockrun_tree \
	tests/unit/test_lockrun_unlocked \
	tests/unit/test_lockrun_words \
	tests/unit/test_net_http \
	tests/unit/test_open \
	tests/unit/test_opts \
	tests/unit/test_opts_table \
	tests/unit/test_proc \
	tests/unit/test_session \
	tests/unit/test_sim_store \
	tests/unit/test_siphash \
	tests/unit/test_spelling \
	tests/unit/test_state_file \
	tests/unit/test_sys \
	tests/unit/test_sys_fake \
	tests/unit/test_time \
	tests/unit/test_refusals \
	tests/unit/test_row \
	tests/unit/test_timers \
	tests/unit/test_token \
	tests/unit/test_period \
	tests/unit/test_utc \
	tests/unit/test_write_rules \
	tests/unit/test_fail_open \
	tests/unit/test_utf8 \
	tests/unit/test_wire \
	tests/unit/test_yaml
check_PROGRAMS += $(unit_programs)
suite_unit = $(unit_programs)

# Completion, generated from the option tables and called by the real shells.
suite_unit += tests/unit/completion.bats
check_PROGRAMS += tests/unit/opts_print
needs_unit = tests/unit/opts_print
EXTRA_DIST += tests/unit/completion.bats

check_LIBRARIES += tests/lib/libhf_test.a
tests_lib_libhf_test_a_SOURCES = \
	tests/lib/cmocka_all.h \
	tests/lib/folder.c \
	tests/lib/folder.h \
	tests/lib/load.c \
	tests/lib/load.h \
	tests/lib/nth_malloc.c \
	tests/lib/nth_malloc.h \
	tests/lib/opts_check.c \
	tests/lib/opts_check.h \
	tests/lib/requests.h \
	tests/lib/two_arbiters.h \
	tests/lib/sys_fake.c \
	tests/lib/sys_fake.h

HF_UNIT_LIBS = tests/lib/libhf_test.a $(CMOCKA_LIBS)
# --wrap does not reach into shared libraries, so these tests link the static ones, whose
# allocations must fail too. They come before their users, and so need --whole-archive.
HF_NTH_MALLOC = -Wl,--wrap=malloc,--wrap=calloc,--wrap=realloc \
	-Wl,--whole-archive,-l:libsqlite3.a,-l:libjansson.a,-l:libyaml.a,--no-whole-archive,-lm

tests_unit_test_buf_LDADD = $(HF_UNIT_LIBS) $(HF_BASE_LIBS)
tests_unit_test_buf_LDFLAGS = $(AM_LDFLAGS) $(HF_NTH_MALLOC)
tests_unit_test_class_file_LDADD = $(HF_UNIT_LIBS) $(HF_SERVICE_LIBS) \
	$(YAML_LIBS)
tests_unit_test_classes_LDADD = $(HF_UNIT_LIBS) $(HF_SERVICE_LIBS) $(YAML_LIBS)
tests_unit_test_classes_LDFLAGS = $(AM_LDFLAGS) $(HF_NTH_MALLOC)
tests_unit_test_client_fail_LDADD = $(HF_UNIT_LIBS) $(HF_LOCAL_LIBS) \
	$(HF_EXTERN_LIBS)
tests_unit_test_client_fail_LDFLAGS = $(AM_LDFLAGS) $(HF_NTH_MALLOC)
tests_unit_test_local_LDADD = $(HF_UNIT_LIBS) src/client/libhf_client.a \
	src/service/libhf_service.a src/core/libhf_core.a $(HF_API_LIBS) $(HF_SIM_LIBS) \
	$(JANSSON_LIBS) $(YAML_LIBS)
tests_unit_test_local_LDFLAGS = $(AM_LDFLAGS) $(HF_NTH_MALLOC)
# Parts of lockctl that do not use a store.
tests_unit_test_cardinality_LDADD = obj/arbiter/reply/cardinality.o $(HF_UNIT_LIBS) $(HF_BASE_LIBS)
tests_unit_test_lockctl_notify_SOURCES = tests/unit/test_lockctl_notify.c \
	cmd/lockctl/notify/message.c cmd/lockctl/notify/tracker.c
tests_unit_test_lockctl_notify_LDADD = $(HF_UNIT_LIBS) $(HF_API_LIBS) $(HF_BASE_LIBS)
tests_unit_test_lockctl_shell_SOURCES = tests/unit/test_lockctl_shell.c \
	cmd/lockctl/shell/completion.c cmd/lockctl/options/options.c
tests_unit_test_lockctl_shell_LDADD = $(HF_UNIT_LIBS) $(HF_BASE_LIBS)
tests_unit_test_lockctl_table_SOURCES = tests/unit/test_lockctl_table.c \
	src/cli/table.c src/cli/terminal.c
tests_unit_test_lockctl_table_LDADD = $(HF_UNIT_LIBS) $(HF_BASE_LIBS)
tests_unit_test_lockctl_table_LDFLAGS = $(AM_LDFLAGS) $(HF_NTH_MALLOC)
tests_unit_test_lockfence_tool_SOURCES = tests/unit/test_lockfence_tool.c \
	cmd/lockfence/options.c
tests_unit_test_lockfence_tool_LDADD = $(HF_UNIT_LIBS) $(HF_BASE_LIBS)
tests_unit_test_lockctl_tool_SOURCES = tests/unit/test_lockctl_tool.c \
	cmd/lockctl/options/options.c
tests_unit_test_lockctl_tool_LDADD = $(HF_UNIT_LIBS) $(HF_BASE_LIBS)
tests_unit_test_lockctl_why_SOURCES = tests/unit/test_lockctl_why.c \
	cmd/lockctl/print/hold.c cmd/lockctl/locks/why.c
tests_unit_test_lockctl_why_LDADD = $(HF_UNIT_LIBS) src/client/libhf_client.a \
	$(HF_CORE_LIBS)
tests_unit_test_deadline_LDADD = $(HF_UNIT_LIBS) src/client/libhf_client.a \
	$(HF_BASE_LIBS)
tests_unit_test_fail_open_LDADD = $(HF_UNIT_LIBS) src/client/libhf_client.a \
	$(HF_API_LIBS) $(HF_BASE_LIBS) $(JANSSON_LIBS)
tests_unit_test_lockrun_unlocked_LDADD = $(HF_UNIT_LIBS) obj/libhf_fsm.a \
	src/client/libhf_client.a $(HF_API_LIBS) $(HF_BASE_LIBS) $(JANSSON_LIBS)
tests_unit_test_duration_LDADD = $(HF_UNIT_LIBS) $(HF_BASE_LIBS)
tests_unit_test_epochs_LDADD = $(HF_UNIT_LIBS) $(HF_CORE_LIBS)
tests_unit_test_err_LDADD = $(HF_UNIT_LIBS) $(HF_BASE_LIBS)
tests_unit_test_escape_LDADD = $(HF_UNIT_LIBS) $(HF_BASE_LIBS)
tests_unit_test_fence_file_LDADD = $(HF_UNIT_LIBS) $(HF_FENCE_LIBS) \
	$(JANSSON_LIBS)
tests_unit_test_fence_rule_LDADD = $(HF_UNIT_LIBS) $(HF_FENCE_LIBS)
tests_unit_test_fence_target_LDADD = $(tests_unit_test_fence_file_LDADD)
tests_unit_test_field_cache_LDADD = $(HF_UNIT_LIBS) $(HF_BASE_LIBS) $(JANSSON_LIBS)
tests_unit_test_merge_LDADD = $(HF_UNIT_LIBS) src/store/libhf_store.a $(HF_BASE_LIBS)
tests_unit_test_field_LDADD = $(HF_UNIT_LIBS) $(HF_BASE_LIBS) $(JANSSON_LIBS)
tests_unit_test_field_LDFLAGS = $(AM_LDFLAGS) $(HF_NTH_MALLOC)
tests_unit_test_json_LDADD = $(HF_UNIT_LIBS) $(HF_BASE_LIBS) $(JANSSON_LIBS)
tests_unit_test_json_LDFLAGS = $(AM_LDFLAGS) $(HF_NTH_MALLOC)
tests_unit_opts_print_SOURCES = tests/unit/opts_print.c \
	tests/unit/opts_tools.c tests/unit/opts_tools.h
tests_unit_opts_print_LDADD = $(HF_BASE_LIBS)
tests_unit_test_lockrun_daemons_SOURCES = tests/unit/test_lockrun_daemons.c \
	src/process/daemons.c src/process/pids.c src/process/proc.c
tests_unit_test_lockrun_daemons_LDADD = $(HF_UNIT_LIBS) $(HF_BASE_LIBS)
tests_unit_test_lockrun_events_SOURCES = tests/unit/test_lockrun_events.c \
	cmd/lockrun/messages/event.c cmd/lockrun/messages/write_line.c
tests_unit_test_lockrun_events_LDADD = $(HF_UNIT_LIBS) $(HF_BASE_LIBS) \
	$(JANSSON_LIBS)
tests_unit_test_lockrun_events_LDFLAGS = $(AM_LDFLAGS) $(HF_NTH_MALLOC)
tests_unit_test_lockrun_options_SOURCES = tests/unit/test_lockrun_options.c \
	cmd/lockrun/messages/mailed.c cmd/lockrun/options/options.c cmd/lockrun/options/job_name.c
tests_unit_test_lockrun_options_LDADD = $(HF_UNIT_LIBS) $(HF_CORE_LIBS)
tests_unit_test_lockrun_tree_SOURCES = tests/unit/test_lockrun_tree.c \
	src/process/cgroup.c src/process/pids.c src/process/tree.c
tests_unit_test_lockrun_tree_LDADD = $(HF_UNIT_LIBS) $(HF_BASE_LIBS)
tests_unit_test_lockrun_tree_LDFLAGS = $(AM_LDFLAGS) \
	-Wl,--wrap=hf_pidfd_open,--wrap=hf_pidfd_signal
tests_unit_test_lockrun_words_SOURCES = tests/unit/test_lockrun_words.c \
	cmd/lockrun/process/environment.c src/process/socket_activation.c src/process/pids.c \
	src/process/program.c
tests_unit_test_lockrun_words_LDADD = $(HF_UNIT_LIBS) $(HF_CORE_LIBS)
tests_unit_test_lockrun_words_LDFLAGS = $(AM_LDFLAGS) $(HF_NTH_MALLOC)
tests_unit_test_net_http_LDADD = $(HF_UNIT_LIBS) $(HF_HTTP_LIBS)
tests_unit_test_net_http_LDFLAGS = $(AM_LDFLAGS) $(HF_NTH_MALLOC)
EXTRA_DIST += tests/lib/certificates tests/lib/all-checks tests/lib/class.bash \
	tests/lib/period.bash tests/lib/port.bash tests/lib/process.bash \
	tests/lib/recipe.bash tests/lib/wait.bash tests/lib/webhook tests/lib/with-clock

# The server and TLS, with clients in the same process.
if BUILD_ARBITER
net_unit_programs = tests/unit/test_arbiter_tool tests/unit/test_net_crowd \
	tests/unit/test_net_server tests/unit/test_net_tls tests/unit/test_outage \
	tests/unit/test_jwt tests/unit/test_permit tests/unit/test_policy_writes \
	tests/unit/test_tls_name
check_PROGRAMS += $(net_unit_programs)
suite_unit += $(net_unit_programs)
tests_unit_test_arbiter_tool_LDADD = obj/arbiter/options.o $(HF_UNIT_LIBS) $(HF_BASE_LIBS)
tests_unit_test_jwt_LDADD = obj/arbiter/daemon/jwt.o obj/arbiter/daemon/oidc.o \
	obj/arbiter/log/log.o $(HF_UNIT_LIBS) $(HF_BASE_LIBS) $(JOSE_LIBS)
tests_unit_test_net_crowd_SOURCES = tests/unit/test_net_crowd.c \
	tests/lib/net_lab.c tests/lib/net_lab.h
tests_unit_test_net_crowd_LDADD = $(HF_UNIT_LIBS) $(HF_NET_LIBS)
tests_unit_test_net_crowd_LDFLAGS = $(AM_LDFLAGS) $(HF_NTH_MALLOC)
tests_unit_test_net_server_SOURCES = tests/unit/test_net_server.c \
	tests/lib/net_lab.c tests/lib/net_lab.h
tests_unit_test_net_server_LDADD = $(HF_UNIT_LIBS) $(HF_NET_LIBS)
tests_unit_test_net_tls_SOURCES = tests/unit/test_net_tls.c \
	tests/lib/net_lab.c tests/lib/net_lab.h
tests_unit_test_net_tls_LDADD = $(HF_UNIT_LIBS) $(HF_NET_LIBS)
tests_unit_test_net_tls_LDFLAGS = $(AM_LDFLAGS) $(HF_NTH_MALLOC)
tests_unit_test_outage_SOURCES = tests/unit/test_outage.c \
	tests/lib/net_lab.c tests/lib/net_lab.h
tests_unit_test_outage_LDADD = $(HF_UNIT_LIBS) obj/libhf_node.a src/audit/libhf_audit.a \
	$(HF_HTTPS_LIBS) $(HF_NET_LIBS) $(HF_EXTERN_LIBS)
tests_unit_test_outage_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=hf_service_store,--wrap=probe_report
tests_unit_test_permit_LDADD = $(HF_UNIT_LIBS) obj/libhf_node.a $(HF_HTTPS_LIBS) \
	$(HF_NET_LIBS) $(HF_EXTERN_LIBS)
tests_unit_test_policy_writes_LDADD = $(tests_unit_test_outage_LDADD) \
	$(tests_unit_test_core_load_LDADD)
tests_unit_test_policy_writes_LDFLAGS = $(AM_LDFLAGS) \
	-Wl,--wrap=hf_service_submit_direct,--wrap=hf_service_has_direct,--wrap=hf_service_barrier \
	-Wl,--wrap=hf_service_core,--wrap=hf_core_object
tests_unit_test_tls_name_LDADD = $(HF_UNIT_LIBS) $(HF_NET_LIBS)
endif

tests_unit_test_failover_LDADD = $(tests_unit_test_open_LDADD)
tests_unit_test_open_LDADD = $(HF_UNIT_LIBS) $(HF_LOCAL_LIBS) $(HF_EXTERN_LIBS)
tests_unit_test_opts_SOURCES = tests/unit/test_opts.c \
	tests/unit/opts_tools.c tests/unit/opts_tools.h
tests_unit_test_opts_LDADD = $(HF_UNIT_LIBS) $(HF_BASE_LIBS)
tests_unit_test_opts_LDFLAGS = $(AM_LDFLAGS) $(HF_NTH_MALLOC)
tests_unit_test_opts_table_SOURCES = tests/unit/test_opts_table.c \
	tests/unit/opts_tools.c tests/unit/opts_tools.h
tests_unit_test_opts_table_LDADD = $(HF_UNIT_LIBS) $(HF_BASE_LIBS)
tests_unit_test_opts_table_LDFLAGS = $(AM_LDFLAGS) $(HF_NTH_MALLOC)
tests_unit_test_proc_LDADD = $(HF_UNIT_LIBS) $(HF_BASE_LIBS)
tests_unit_test_siphash_LDADD = $(HF_UNIT_LIBS) $(HF_BASE_LIBS)
tests_unit_test_spelling_LDADD = $(HF_UNIT_LIBS) $(HF_BASE_LIBS)
tests_unit_test_lease_file_LDADD = $(HF_UNIT_LIBS) src/client/libhf_client.a \
	$(HF_BASE_LIBS)
tests_unit_test_state_file_LDADD = $(HF_UNIT_LIBS) src/client/libhf_client.a \
	$(HF_BASE_LIBS)
tests_unit_test_sys_LDADD = $(HF_UNIT_LIBS) $(HF_BASE_LIBS)
tests_unit_test_sys_fake_LDADD = $(HF_UNIT_LIBS) $(HF_BASE_LIBS)
tests_unit_test_time_LDADD = $(HF_UNIT_LIBS) $(HF_BASE_LIBS)
tests_unit_test_period_LDADD = $(HF_UNIT_LIBS) src/client/libhf_client.a $(HF_API_LIBS) \
	$(HF_BASE_LIBS)
tests_unit_test_etcdctl_LDADD = $(HF_UNIT_LIBS) src/subprocess/libhf_subprocess.a $(HF_BASE_LIBS)
tests_unit_test_utc_LDADD = $(HF_UNIT_LIBS) $(HF_BASE_LIBS)
tests_unit_test_utf8_LDADD = $(HF_UNIT_LIBS) $(HF_BASE_LIBS)
tests_unit_test_wire_LDFLAGS = $(HF_NTH_MALLOC)
tests_unit_test_wire_LDADD = $(HF_UNIT_LIBS) \
	src/http/libhf_http.a $(HF_CORE_LIBS) $(JANSSON_LIBS)
tests_unit_test_yaml_LDADD = $(HF_UNIT_LIBS) $(HF_BASE_LIBS) $(YAML_LIBS)
tests_unit_test_yaml_LDFLAGS = $(AM_LDFLAGS) $(HF_NTH_MALLOC)
tests_unit_test_core_epoch_LDADD = $(HF_UNIT_LIBS) src/core/libhf_core.a $(HF_API_LIBS) \
	$(HF_SIM_LIBS) $(JANSSON_LIBS)
tests_unit_test_core_load_LDADD = $(HF_UNIT_LIBS) src/core/libhf_core.a $(HF_API_LIBS) \
	$(HF_SIM_LIBS) $(JANSSON_LIBS)
tests_unit_test_core_load_LDFLAGS = $(AM_LDFLAGS) $(HF_NTH_MALLOC)
tests_unit_test_access_LDADD = $(tests_unit_test_core_load_LDADD)
tests_unit_test_enrollment_LDADD = $(tests_unit_test_core_load_LDADD)
tests_unit_test_force_LDADD = $(tests_unit_test_core_load_LDADD)
tests_unit_test_job_status_LDADD = $(tests_unit_test_core_load_LDADD)
tests_unit_test_cron_expiry_LDADD = $(tests_unit_test_core_load_LDADD)
tests_unit_test_job_LDADD = $(tests_unit_test_core_load_LDADD)
tests_unit_test_job_index_LDADD = $(tests_unit_test_core_load_LDADD)
tests_unit_test_key_LDADD = $(HF_UNIT_LIBS) $(HF_CORE_LIBS)
tests_unit_test_map_LDADD = $(HF_UNIT_LIBS) $(HF_CORE_LIBS)
tests_unit_test_wait_queues_LDADD = $(HF_UNIT_LIBS) $(HF_CORE_LIBS)
tests_unit_test_wait_queues_LDFLAGS = $(AM_LDFLAGS) $(HF_NTH_MALLOC)
tests_unit_test_timers_LDADD = $(HF_UNIT_LIBS) $(HF_CORE_LIBS)
tests_unit_test_timers_LDFLAGS = $(AM_LDFLAGS) $(HF_NTH_MALLOC)
tests_unit_test_session_LDADD = $(HF_UNIT_LIBS) src/client/libhf_client.a \
	$(HF_CORE_LIBS)
tests_unit_test_sim_store_LDADD = $(HF_UNIT_LIBS) $(HF_SIM_LIBS)
tests_unit_test_history_LDADD = $(HF_UNIT_LIBS) src/audit/libhf_audit.a \
	$(HF_LOCAL_LIBS) $(HF_EXTERN_LIBS)
tests_unit_test_refusals_LDADD = $(HF_UNIT_LIBS) $(HF_CORE_LIBS)
tests_unit_test_write_rules_LDADD = $(HF_UNIT_LIBS) $(HF_CORE_LIBS) $(JANSSON_LIBS)
tests_unit_test_row_LDADD = $(HF_UNIT_LIBS) $(HF_CORE_LIBS)
tests_unit_test_token_LDADD = $(HF_UNIT_LIBS) $(HF_CORE_LIBS)

if BUILD_ARBITER
suite_unit += tests/unit/test_etcd_grpc tests/unit/test_etcd_roster tests/unit/test_etcd_tls
check_PROGRAMS += tests/unit/test_etcd_grpc tests/unit/test_etcd_roster tests/unit/test_etcd_tls
suite_unit += tests/unit/test_etcd_retention
check_PROGRAMS += tests/unit/test_etcd_retention
tests_unit_test_etcd_retention_CPPFLAGS = $(AM_CPPFLAGS) $(ETCD_INCLUDES)
tests_unit_test_etcd_retention_LDADD = $(HF_UNIT_LIBS) $(HF_ETCD_LIBS)
tests_unit_test_etcd_roster_LDADD = $(HF_UNIT_LIBS) $(HF_ETCD_LIBS)
tests_unit_test_etcd_tls_LDADD = $(HF_UNIT_LIBS) $(HF_ETCD_LIBS)

tests_unit_test_etcd_grpc_LDADD = $(HF_UNIT_LIBS) $(HF_ETCD_LIBS)
endif

include tests/unit/owner.mk
include tests/unit/sqlite.mk

suite_s3 = \
	tests/unit/test_s3_config \
	tests/unit/test_s3_mark \
	tests/unit/test_s3_url \
	tests/unit/test_s3_sign
suite_unit += $(suite_s3)
check_PROGRAMS += $(suite_s3)
HF_S3_LIBS = src/blob/libhf_blob.a src/http/libhf_http.a $(HF_FENCE_LIBS) \
	$(CURL_LIBS)
tests_unit_test_s3_config_LDADD = $(HF_UNIT_LIBS) $(HF_S3_LIBS)
tests_unit_test_s3_config_LDFLAGS = $(AM_LDFLAGS) $(HF_NTH_MALLOC)
tests_unit_test_s3_mark_LDADD = $(HF_UNIT_LIBS) src/fence/libhf_s3.a $(HF_S3_LIBS) \
	$(JANSSON_LIBS)
tests_unit_test_s3_mark_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=hf_s3_send
tests_unit_test_s3_url_LDADD = $(HF_UNIT_LIBS) $(HF_S3_LIBS)
tests_unit_test_s3_sign_LDADD = $(HF_UNIT_LIBS) $(HF_S3_LIBS)
