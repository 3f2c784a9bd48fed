# SPDX-License-Identifier: Apache-2.0
"""A command with a worker that looks like a daemon, and needs a moment to clean up.

usage: detached-worker.py [SECONDS]

The command dies of any signal. If SECONDS is given, it handles SIGTERM and SIGINT instead,
and exits with 1 after that time.

The worker creates the file `up` when both are ready. Like many daemons, it survives every
signal but SIGTERM. Some time after the command has exited, it writes the names of the
signals that it got into the file `cleaned`, and exits.
"""

import os
import signal
import sys
import time


def exit_later(number, frame):
    time.sleep(float(sys.argv[1]))
    os._exit(1)


def work(command):
    os.setsid()
    os.closerange(0, 1024)
    watched = signal.valid_signals()
    signal.pthread_sigmask(signal.SIG_BLOCK, watched)
    open("up", "w").close()
    names = []
    while "SIGTERM" not in names:
        info = signal.sigtimedwait(watched, 30)
        if not info:
            return
        names.append(signal.Signals(info.si_signo).name)
    while os.getppid() == command:
        time.sleep(0.02)
    while info := signal.sigtimedwait(watched, 0.5):
        names.append(signal.Signals(info.si_signo).name)
    with open("cleaned", "w") as file:
        print(*names, file=file)


def main():
    for number in signal.SIGINT, signal.SIGTERM:
        signal.signal(number, exit_later if len(sys.argv) > 1 else signal.SIG_DFL)
    command = os.getpid()
    if os.fork() == 0:
        work(command)
        os._exit(0)
    # If a signal arrives just before a sleep begins, Python runs its handler only afterwards.
    for _ in range(3000):
        time.sleep(0.1)


main()
