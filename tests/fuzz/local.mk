# SPDX-License-Identifier: Apache-2.0
# Fuzz targets. To add one, create fuzz_X.c and a directory corpus/X with a few valid inputs.
# The suite "fuzz" replays the corpora, and tests/fuzz/guided searches for new inputs. Both
# make the target fuzz-programs in a build with sanitizers.
EXTRA_DIST += tests/fuzz/run tests/fuzz/guided tests/fuzz/corpus \
	$(wildcard $(top_srcdir)/tests/fuzz/*.[ch])
if BUILD_ARBITER
SUITES += fuzz
suite_fuzz = tests/fuzz/run

fuzz_programs = $(patsubst obj/%.o,%,$(call objects,tests/fuzz/fuzz_*.c))
CLEANFILES += $(fuzz_programs)
fuzz-programs: $(fuzz_programs)

# What provides main(). tests/fuzz/guided replaces it with libFuzzer.
FUZZ_MAIN = obj/tests/fuzz/replay.o
$(fuzz_programs): %: obj/%.o $(filter %.o,$(FUZZ_MAIN)) obj/tests/fuzz/fuzz.o \
    obj/tests/fuzz/memory.o obj/tests/lib/folder.o $(ARBITER_LIBS)
	$(AM_V_CCLD)$(MKDIR_P) $(@D) && $(LINK) $(filter -%,$(FUZZ_MAIN)) $(filter %.o,$^) \
	    -Wl,--start-group $(filter %.a,$^) -Wl,--end-group $(ETCD_LIBS) $(CURL_LIBS) \
	    $(JOSE_LIBS) $(ZSTD_LIBS) $(HF_EXTERN_LIBS) -pthread $(LIBS)

# What targets need beyond the libraries of the arbiter.
tests/fuzz/fuzz_archive tests/fuzz/fuzz_settings: src/blob/libhf_blob.a
tests/fuzz/fuzz_arguments: $(call objects,cmd/lockctl/options/options.c cmd/lockfence/options.c \
	cmd/lockrun/messages/mailed.c cmd/lockrun/options/options.c cmd/lockrun/options/job_name.c)
tests/fuzz/fuzz_crontab: src/process/libhf_process.a $(call objects,cmd/lockctl/crontab/*.c \
	cmd/lockctl/cron/chores.c cmd/lockctl/cron/proposal.c src/subprocess/child.c \
	cmd/lockctl/cron/proposal_words.c cmd/lockctl/cron/relatives.c \
	cmd/lockrun/messages/mailed.c cmd/lockrun/options/*.c cmd/lockrun/verdict/*.c)
tests/fuzz/fuzz_enrollment: obj/src/client/identity/enroll_ca.o
tests/fuzz/fuzz_jwt tests/fuzz/fuzz_key_set: obj/arbiter/daemon/jwt.o
tests/fuzz/fuzz_mark: $(call objects,src/fence/file*.c src/fence/rule.c)
tests/fuzz/fuzz_rows: tests/sim/store/libhf_sim.a
tests/fuzz/fuzz_s3: src/blob/libhf_blob.a obj/src/fence/s3_object.o obj/src/fence/rule.o
tests/fuzz/fuzz_settings: $(filter-out %/main.o,$(ARBITER_OBJS))
obj/tests/fuzz/fuzz_grpc.o: private AM_CPPFLAGS += $(ETCD_INCLUDES)
obj/tests/fuzz/fuzz_grpc.o: src/store/etcd/etcd.pb-c.h
endif
