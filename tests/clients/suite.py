# SPDX-License-Identifier: Apache-2.0
"""Runs the cases in parallel. Start it through ./run, which provides the servers."""

import argparse
import re
import shlex
import shutil
import subprocess
import sys
import traceback
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from admission import Admission
from cases import CASES
from scene import FOLDER, PROGRAMS, Scene

HERE = Path(__file__).parent
SOURCE = HERE.parent.parent
admission = Admission()


def python_adapter(style, package=SOURCE / "clients/python/src"):
    return ["env", f"PYTHONPATH={package}", sys.executable, HERE / "adapters/adapter.py", style]


ADAPTERS = {
    "c": [PROGRAMS / "adapter"],
    "go": [PROGRAMS / "adapter-go"],
    "python": python_adapter("blocking"),
    "asyncio": python_adapter("asyncio"),
}


def play(adapter, case, sessions):
    """Runs one case. Returns None if it passes, or else the exception and a report."""
    with case.exclusion, admission.admitted(), Scene(adapter, sessions) as scene:
        try:
            case.function(scene)
        except Exception as error:
            return error, traceback.format_exc(limit=-3).splitlines() + scene.story()
    return None


def check_client(name, case, sessions):
    failure = play(ADAPTERS.get(name) or shlex.split(name), case, sessions)
    title = f"{name}, {sessions}: {case.function.__name__.replace('_', ' ')}"
    return title, failure and failure[1]


def check_mutant(patch):
    """Checks that the suite catches a mutant. The name of the patch begins with the rule
    that it breaks, and its line "case:" names the case that must fail."""
    rule, name = patch.stem.split("_")[0], re.search(r"^case: (\w+)", patch.read_text(), re.M)[1]
    [case] = [each for each in CASES if each.function.__name__ == name and rule in each.rules]
    package = shutil.copytree(SOURCE / "clients/python/src", FOLDER / patch.stem)
    subprocess.run(["patch", "-s", "-p4", "--fuzz=0", "-d", package, "-i", patch], check=True)
    failure = play(python_adapter("blocking", package), case, case.sessions[0])
    if not failure:
        return patch.stem, ["the suite has not noticed it"]
    # A client that merely crashes has not broken the rule, so only a failed assertion
    # counts.
    error, report = failure
    is_noticed = isinstance(error, AssertionError) and "Traceback" not in "".join(report[1:])
    return f"{patch.stem}: {error}", None if is_noticed else report


def check_rules():
    rules = set(re.findall(r"^\*\*([SL]\d+)\.", (SOURCE / "docs/protocol.md").read_text(), re.M))
    broken = {patch.stem.split("_")[0] for patch in HERE.glob("mutants/*.patch")}
    missing = rules ^ {rule for case in CASES for rule in case.rules}
    missing |= {rule for rule in rules if rule.startswith("S")} ^ broken
    return "each rule has a case, and each safety rule a mutant", sorted(missing)


def main():
    parser = argparse.ArgumentParser(
        prog="tests/clients/run",
        epilog="With --installed as the first argument, the programs in the PATH are used instead "
        "of the build, and each client must be the command of an adapter.",
    )
    parser.add_argument("clients", nargs="*", default=list(ADAPTERS),
                        help=f"{', '.join(ADAPTERS)}, or the command of another adapter")
    parser.add_argument("-f", "--filter", default="", help="only cases whose name matches")
    parser.add_argument(
        "-j", "--jobs", type=int, default=32,
        help="run at most this many cases at once; fewer on a busy machine",
    )
    parser.add_argument("--mutants", action="store_true", help="run the broken clients instead")
    args = parser.parse_args()
    if args.mutants:
        patches = sorted(HERE.glob("mutants/*.patch"))
        checks = [(check_mutant, patch) for patch in patches if re.search(args.filter, patch.stem)]
    else:
        checks = [
            (check_client, name, case, sessions)
            for case in CASES
            if re.search(args.filter, case.function.__name__)
            for name in args.clients
            for sessions in case.sessions
            if name != "c" or sessions == "alone"  # libholdfast has a session for each key
        ]
    failed = 0
    with ThreadPoolExecutor(args.jobs) as pool:
        for title, report in pool.map(lambda check: check[0](*check[1:]), [(check_rules,), *checks]):
            failed += bool(report)
            print("not ok" if report else "ok", title, flush=True)
            for line in report or []:
                print("#", line)
    print(f"{len(checks) + 1 - failed} passed, {failed} failed")
    return bool(failed)


if __name__ == "__main__":
    sys.exit(main())
