# SPDX-License-Identifier: Apache-2.0
"""Runs each item below a supervisor process of its own.

The supervisor is a subreaper, so it inherits the daemons that the item starts. It kills
whatever the item leaves behind, and its CPU time includes that of those daemons."""

import ctypes
import os
import signal
import time
import traceback
from contextlib import suppress
from pathlib import Path

PR_SET_PDEATHSIG = 1
PR_SET_CHILD_SUBREAPER = 36
SIGNALS = {signal.SIGCHLD, signal.SIGINT, signal.SIGTERM}
if signal.getsignal(signal.SIGHUP) != signal.SIG_IGN:  # not under nohup(1)
    SIGNALS.add(signal.SIGHUP)
GRACE = 10  # seconds that processes get to end after a signal


def block_signals():
    """Must be called before the other functions."""
    signal.pthread_sigmask(signal.SIG_BLOCK, SIGNALS)


def is_told_to_stop(seconds):
    """Waits at most that long for the end of a child, or for a signal to stop."""
    received = signal.sigtimedwait(SIGNALS, max(seconds, 0))
    return received is not None and received.si_signo in SIGNALS - {signal.SIGCHLD}


def reap():
    """Yields pid, exit status (as in a shell) and CPU seconds of each child that has ended."""
    with suppress(ChildProcessError):
        while (child := os.wait4(-1, os.WNOHANG))[0]:
            pid, status, usage = child
            code = os.waitstatus_to_exitcode(status)
            yield pid, code if code >= 0 else 128 - code, usage.ru_utime + usage.ru_stime


def start(command, log, limit, is_idle):
    """Starts `command` with its output in the file `log`. Returns the pid of the supervisor,
    which exits with the status of the command, or with 124 after `limit` seconds."""
    return _fork(_supervise, command, log, limit, is_idle)


def stop(supervisors):
    """Ends the items of these supervisors, and waits until they have cleaned up."""
    for pid in supervisors:
        os.kill(pid, signal.SIGTERM)
    for pid in supervisors:
        os.waitpid(pid, 0)


def _fork(function, *arguments):
    pid = os.fork()
    if pid == 0:
        try:
            os._exit(function(*arguments))
        except Exception:
            traceback.print_exc(limit=0)
        finally:
            os._exit(127)
    return pid


def _supervise(command, log, limit, is_idle):
    os.dup2(os.open(os.devnull, os.O_RDONLY), 0)
    os.dup2(os.open(log, os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o666), 1)
    os.dup2(1, 2)
    # Clean up even if the runner is killed together with its process group.
    os.setpgid(0, 0)
    libc = ctypes.CDLL(None, use_errno=True)
    for option, value in (PR_SET_PDEATHSIG, signal.SIGTERM), (PR_SET_CHILD_SUBREAPER, 1):
        if libc.prctl(option, ctypes.c_ulong(value)) != 0:
            raise OSError(ctypes.get_errno(), "prctl has failed")

    os.environ["HF_SUPERVISOR"] = str(os.getpid())
    began = time.monotonic()
    pid = _fork(_execute, command, is_idle)
    status = _wait_for(pid, limit)
    if status is None:
        with suppress(ProcessLookupError):
            os.killpg(pid, signal.SIGTERM)
        # The teardown of a bats test goes on after the main process of bats has ended.
        _wait_for_children(0)
        os.write(1, f"tests/run: killed after {time.monotonic() - began:.0f} s\n".encode())
        status = 124
    _wait_for_children(signal.SIGKILL)
    return status


def _execute(command, is_idle):
    # Where Linux schedules by session (see "autogroup" in sched(7)), this also keeps an item
    # with many processes from slowing down the others.
    os.setsid()
    if is_idle:
        _lower_priority()
    # Python ignores some signals, and so do the background commands of a script. Tests must
    # not inherit that.
    for number in signal.SIGHUP, signal.SIGINT, signal.SIGQUIT, signal.SIGPIPE, signal.SIGXFSZ:
        signal.signal(number, signal.SIG_DFL)
    signal.pthread_sigmask(signal.SIG_SETMASK, [])
    os.execvp(command[0], command)


def _lower_priority():
    os.nice(19)  # for schedule.Meter
    os.sched_setscheduler(0, os.SCHED_IDLE, os.sched_param(0))
    # With autogroups, a process's priority counts only within its session.
    while os.access("/proc/self/autogroup", os.W_OK):
        try:
            Path("/proc/self/autogroup").write_text("19")
            return
        except BlockingIOError:  # Linux allows ten such writes in a second
            time.sleep(0.1)


def _wait_for(pid, seconds):
    """Returns the status of that child, or None after `seconds` or a signal to stop."""
    deadline = time.monotonic() + seconds
    while time.monotonic() < deadline and not is_told_to_stop(deadline - time.monotonic()):
        for ended, status, _ in reap():
            if ended == pid:
                return status
    return None


def _wait_for_children(number):
    """Sends this signal (0: none) to all children until none is left, or GRACE has passed."""
    listing = Path(f"/proc/self/task/{os.getpid()}/children")
    deadline = time.monotonic() + GRACE
    while (children := listing.read_text().split()) and time.monotonic() < deadline:
        for child in children:
            with suppress(PermissionError):
                os.kill(int(child), number)
        signal.sigtimedwait({signal.SIGCHLD}, 0.1)
        list(reap())
