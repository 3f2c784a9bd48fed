# SPDX-License-Identifier: Apache-2.0
SUITES += package
suite_package = tests/package
EXTRA_DIST += tests/package
