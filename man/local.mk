# SPDX-License-Identifier: Apache-2.0
# Manual pages and completions. The pages that are generated from the option tables
# are committed, so that a build does not have to generate them. `make generate`
# updates them, and the suite "man" checks that they are up to date.
GENERATED_PAGES = man/arbiter.8 man/lockaudit.1 \
	man/lockctl.1 man/lockfence.1 man/lockrun.1
dist_man_MANS = $(GENERATED_PAGES) man/holdfast.3 man/holdfast-class.5 man/lockrun-details.7 \
	man/holdfast-recipes.7
EXTRA_DIST += man/generate $(GENERATED_PAGES:=.in)
dist_man_MANS += man/holdfast-reports.7 man/lockctl-cluster.8
dist_man_MANS += man/holdfast-cron.7 man/holdfast-limits.7

bashcompletiondir = $(datadir)/bash-completion/completions
zshcompletiondir = $(datadir)/zsh/site-functions
fishcompletiondir = $(datadir)/fish/vendor_completions.d
COMPLETED_TOOLS = arbiter lockaudit lockctl lockfence lockrun
bashcompletion_DATA = $(COMPLETED_TOOLS:%=completions/%)
zshcompletion_DATA = $(COMPLETED_TOOLS:%=completions/_%)
fishcompletion_DATA = $(COMPLETED_TOOLS:%=completions/%.fish)
CLEANFILES += $(bashcompletion_DATA) $(zshcompletion_DATA) $(fishcompletion_DATA)
EXTRA_DIST += completions/bash.in completions/fish.in completions/zsh.in
NAME_THE_TOOL = $(AM_V_GEN)$(MKDIR_P) $(@D) && sed 's/@TOOL@/$*/g' $< >$@
$(bashcompletion_DATA): completions/%: $(srcdir)/completions/bash.in
	$(NAME_THE_TOOL)
$(zshcompletion_DATA): completions/_%: $(srcdir)/completions/zsh.in
	$(NAME_THE_TOOL)
$(fishcompletion_DATA): completions/%.fish: $(srcdir)/completions/fish.in
	$(NAME_THE_TOOL)

.PHONY: generate
generate: all-am
	$(srcdir)/man/generate $(srcdir) . $(srcdir)

SUITES += man
suite_man = tests/man/pages
EXTRA_DIST += tests/man/pages
