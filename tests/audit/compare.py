# SPDX-License-Identifier: Apache-2.0
"""compare.py GRANTS: check that the trail on standard input is what tests/bench/cycles must
have caused. Each of the GRANTS grants must appear once and be followed by its release, and
all rows must be in order."""
import json
import sys

held, grants, last = {}, 0, (0, 0, 0)
for row in map(json.loads, sys.stdin):
    at = row["at_epoch"], int(row["at_revision"]), row["at_index"]
    assert at > last and row["change"] != "missed", row
    last = at
    if row["change"] == "granted":
        assert row["key"] not in held and int(row["token"]) == at[0] << 48 | at[1], row
        held[row["key"]] = row["token"]
        grants += 1
    elif "key" in row:
        assert row["cause"] == "released" and held.pop(row["key"]) == row["token"], row
assert not held and grants == int(sys.argv[1]), (held, grants)
