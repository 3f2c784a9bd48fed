# SPDX-License-Identifier: Apache-2.0
# Manual pages and completions. The parts that are generated from the option tables
# are committed, so that a build does not have to generate them. `make generate`
# updates them, and the suite "man" checks that they are up to date.
GENERATED_PAGES = man/arbiter.8 man/lockaudit.1 \
	man/lockctl.1 man/lockfence.1 man/lockrun.1
dist_man_MANS = $(GENERATED_PAGES) man/holdfast.3 man/holdfast-class.5 man/lockrun-details.7 \
	man/holdfast-recipes.7
EXTRA_DIST += man/generate $(GENERATED_PAGES:=.in)
dist_man_MANS += man/holdfast-reports.7 man/lockctl-cluster.8
dist_man_MANS += man/holdfast-limits.7

bashcompletiondir = $(datadir)/bash-completion/completions
zshcompletiondir = $(datadir)/zsh/site-functions
fishcompletiondir = $(datadir)/fish/vendor_completions.d
dist_bashcompletion_DATA = completions/arbiter completions/lockctl \
	completions/lockaudit completions/lockfence \
	completions/lockrun
dist_zshcompletion_DATA = completions/_arbiter completions/_lockctl \
	completions/_lockaudit completions/_lockfence \
	completions/_lockrun
dist_fishcompletion_DATA = completions/arbiter.fish completions/lockctl.fish \
	completions/lockaudit.fish completions/lockfence.fish completions/lockrun.fish

.PHONY: generate
generate: all-am
	$(srcdir)/man/generate $(srcdir) . $(srcdir)

SUITES += man
suite_man = tests/man/pages
EXTRA_DIST += tests/man/pages
