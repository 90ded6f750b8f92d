#!/usr/bin/env python3
"""Runs a command, and kills all its descendants when it ends or is interrupted. It needs no privileges.

    supervise.py [--exit-with-parent] COMMAND [ARGUMENT...]

There are three processes: this one, its child, and the command below that. The first two are subreapers, so an orphan
stays below them even if it has its own session or an empty environment. Each cleans up if the other is killed. The
second has its own session, so that it outlives a SIGKILL to the process group. The command keeps the caller's process
group and terminal, and its exit status is passed on.
"""

import contextlib
import ctypes
import os
import resource
import signal
import sys

PR_SET_PDEATHSIG, PR_SET_CHILD_SUBREAPER = 1, 36
SI_KERNEL = 0x80
PARENT_DIED = signal.SIGUSR1
INTERRUPTS = {signal.SIGHUP, signal.SIGINT, signal.SIGQUIT, signal.SIGTERM}
# After an interrupt, the command has this long to clean up and to print its report.
GRACE_SECONDS = float(os.environ.get("CORDWOOD_GRACE_SECONDS", "15"))


def prctl(option, value):
    if ctypes.CDLL(None, use_errno=True).prctl(option, *map(ctypes.c_ulong, (value, 0, 0, 0))):
        sys.exit(f"supervise.py: prctl({option}) failed: {os.strerror(ctypes.get_errno())}")


def watch_parent(parent):
    prctl(PR_SET_PDEATHSIG, PARENT_DIED)
    if os.getppid() != parent:
        sys.exit(1)


def children():
    for name in filter(str.isdigit, os.listdir("/proc")):
        with contextlib.suppress(OSError), open(f"/proc/{name}/stat", "rb") as stat:
            if int(stat.read().rpartition(b")")[2].split()[1]) == os.getpid():
                yield int(name)


def kill(pid):
    try:
        os.kill(pid, signal.SIGKILL)
    except PermissionError:
        print(f"supervise.py: cannot kill process {pid}, which runs as another user", file=sys.stderr)
        return False
    return True


def kill_descendants():
    """Kills only children, whose ids cannot be reused before wait(). Their children then become ours."""
    while [pid for pid in children() if kill(pid)]:
        os.wait()


def wait_for(child, signals):
    """Reaps orphans and forwards interrupts. Returns the child's exit code, or a signal's number negated."""
    while True:
        received = signal.sigwaitinfo(signals)
        if received.si_signo == signal.SIGCHLD:
            while (ended := os.waitpid(-1, os.WNOHANG))[0]:
                if ended[0] == child:
                    return os.waitstatus_to_exitcode(ended[1])
        elif received.si_signo in INTERRUPTS:
            if received.si_code != SI_KERNEL:  # A terminal signals the command too.
                os.kill(child, received.si_signo)
            if not signal.getitimer(signal.ITIMER_REAL)[0]:
                signal.setitimer(signal.ITIMER_REAL, GRACE_SECONDS)
        else:
            return -signal.SIGKILL


def supervise(child, signals):
    """Does not return: this process ends as its child did."""
    code = wait_for(child, signals)
    kill_descendants()
    if code < 0:
        resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
        if -code != signal.SIGKILL:
            signal.signal(-code, signal.SIG_DFL)
        signal.pthread_sigmask(signal.SIG_UNBLOCK, [-code])
        signal.raise_signal(-code)
    os._exit(code if code >= 0 else 128 - code)  # Process 1 of a container survives its own signals.


def main():
    exits_with_parent = sys.argv[1:2] == ["--exit-with-parent"]
    command = sys.argv[2:] if exits_with_parent else sys.argv[1:]
    if not command:
        sys.exit(__doc__)
    signals = {number for number in INTERRUPTS if signal.getsignal(number) != signal.SIG_IGN}
    signals |= {signal.SIGCHLD, signal.SIGALRM, PARENT_DIED}
    for number in (signal.SIGCHLD, signal.SIGPIPE, signal.SIGXFSZ):  # Python ignores the last two.
        signal.signal(number, signal.SIG_DFL)
    callers_mask = signal.pthread_sigmask(signal.SIG_BLOCK, signals)

    if exits_with_parent:
        watch_parent(os.getppid())
    prctl(PR_SET_CHILD_SUBREAPER, 1)
    first = os.getpid()
    if child := os.fork():
        supervise(child, signals)

    watch_parent(first)
    prctl(PR_SET_CHILD_SUBREAPER, 1)
    read_end, write_end = os.pipe()
    if child := os.fork():
        os.setsid()
        os.close(write_end)
        supervise(child, signals)

    os.close(write_end)
    os.read(read_end, 1)  # Waits for the setsid() above.
    signal.pthread_sigmask(signal.SIG_SETMASK, callers_mask)
    try:
        os.execvp(command[0], command)
    except OSError as error:
        sys.exit(f"supervise.py: cannot run {command[0]}: {error.strerror}")


if __name__ == "__main__":
    main()
