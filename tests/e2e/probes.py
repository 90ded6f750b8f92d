"""Finds out whether this machine lets a test do something. Each probe returns None, or the reason why it does not.

Use a probe as `harness.skip_if(probes.why_no_mounts())`.
"""

import ctypes
import functools
import os
import shutil
import subprocess
import tempfile

PTRACE_SEIZE = 0x4206


def why_no_programs(*names):
    missing = [name for name in names if not shutil.which(name)]
    return f"not installed: {', '.join(missing)}" if missing else None


def _why_fails(what, *command):
    if reason := why_no_programs(command[0]):
        return f"no {what}: {reason}"
    done = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False)
    return f"no {what}: {' '.join(done.stderr.split())}" if done.returncode else None


@functools.cache
def why_no_mounts():
    """Mounts in this process's own namespace, which need root."""
    with tempfile.TemporaryDirectory(prefix="cordwood-probe-") as folder:
        return _why_fails("mounts", "sh", "-c", 'mount -t tmpfs tmpfs "$0" && umount "$0"', folder)


def why_no_namespaces(*unshare):
    """`unshare` is the test's own command line up to the program, such as ("unshare", "--map-root-user", "--net")."""
    return _why_fails("namespaces", *unshare, "true")


@functools.cache
def why_no_ptrace():
    """Attaching to a child process."""
    with subprocess.Popen(["cat"], stdin=subprocess.PIPE) as child:
        libc = ctypes.CDLL(None, use_errno=True)
        result = libc.ptrace(ctypes.c_long(PTRACE_SEIZE), ctypes.c_long(child.pid), None, None)
        error = ctypes.get_errno()
        child.kill()
    return f"no ptrace: {os.strerror(error)}" if result else None


def browser():
    """Returns the path of Chromium, or None."""
    return os.environ.get("CHROMIUM") or shutil.which("chromium-headless-shell") or shutil.which("chromium")


def why_no_browser():
    return _why_fails("browser", browser() or "chromium", "--version")
