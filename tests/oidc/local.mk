# SPDX-License-Identifier: Apache-2.0
# lockctl login with a real Keycloak, and tokens that no provider would issue.
EXTRA_DIST += tests/oidc
if HAVE_OPENSSL
if HAVE_CURL
SUITES += oidc
suite_oidc = tests/oidc
endif
endif
