# SPDX-License-Identifier: Apache-2.0
key: "billing/{host}/{user}"
mode: exclusive
hold_min: 5m
duplicate_window: 1m
purpose: correctness
waiver: {owner: billing team, expires: 2020-06-30, why: the bank cannot check tokens}
