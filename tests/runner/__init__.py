# SPDX-License-Identifier: Apache-2.0
"""The parts of tests/run. tests/arch/runner and tests/arch/schedule test them."""
