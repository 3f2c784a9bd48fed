# SPDX-License-Identifier: Apache-2.0
# The suite "total_loss" restores a cluster from a backup, after all its servers are lost.
RELEASE_SUITES += total_loss
suite_total_loss = tests/total_loss
EXTRA_DIST += tests/total_loss
