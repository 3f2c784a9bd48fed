# SPDX-License-Identifier: Apache-2.0
# The suite "recovery" brings a cluster back after it has lost one, two or all of its servers.
RELEASE_SUITES += recovery
suite_recovery = tests/recovery
EXTRA_DIST += tests/recovery
