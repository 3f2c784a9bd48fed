# SPDX-License-Identifier: Apache-2.0
# The installed tools and library on a bad network: names, proxies, dead addresses.
EXTRA_DIST += tests/network
if HAVE_OPENSSL
if HAVE_CURL
SUITES += network
suite_network = tests/network
endif
endif
