# SPDX-License-Identifier: Apache-2.0
# Stories are readable scripts that test src/core and src/service on the simulated store.
check_PROGRAMS += tests/story/story
tests_story_story_SOURCES = tests/story/client.c tests/story/story.c \
	tests/story/story.h
tests_story_story_LDADD = src/service/libhf_service.a \
	src/core/libhf_core.a $(HF_API_LIBS) $(HF_SIM_LIBS) $(JANSSON_LIBS)
STORIES = \
	tests/story/epoch.story \
	tests/story/force.story \
	tests/story/freeze.story \
	tests/story/grant.story \
	tests/story/once.story \
	tests/story/many.story \
	tests/story/queue.story \
	tests/story/release.story \
	tests/story/shared.story \
	tests/story/slots.story \
	tests/story/unknown.story \
	tests/story/watch.story
EXTRA_DIST += $(STORIES) tests/story/run
SUITES += story
suite_story = tests/story/run
needs_story = tests/story/story
