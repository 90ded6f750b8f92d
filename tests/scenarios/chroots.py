"""Root file systems for the package tests, and processes that run inside them. Everything here needs root."""

import contextlib
import os
import shutil
import signal
import subprocess
from pathlib import Path

import harness

ROOT = Path(__file__).resolve().parents[2]
SYSTEM_PATH = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"

# Runs as process 1 of new namespaces, so the mounts and ports disappear when it exits.
SETUP = """
set -e
root=$1 ready=$2 access=$3 template=$4; shift 4
if [ -n "$template" ]; then
  mount -t tmpfs -o mode=755 root "$root"
  cp -a "$template/." "$root"
fi
mount --bind -o "$access" "$root" "$root"
mount -t proc proc "$root/proc"
mount -t tmpfs -o mode=755 dev "$root/dev"
for device in null zero random urandom; do
  touch "$root/dev/$device"
  mount --bind "/dev/$device" "$root/dev/$device"
done
ln -s /proc/self/fd "$root/dev/fd"
while [ "$1" != -- ]; do mkdir -p "$root$2"; mount --bind "$1" "$root$2"; shift 2; done; shift
ip link set lo up
touch "$ready"
exec "$@"
"""


def debian_root():
    """Returns a minimal Debian 12 with Python and no compiler. It is installed once, from this machine's mirror."""
    root = ROOT / "build/tools/debian-root"
    if not root.exists():
        query = ["apt-get", "indextargets", "--format", "$(REPO_URI)", "Codename: bookworm", "Label: Debian"]
        mirrors = subprocess.check_output(query, text=True).split()
        assert mirrors, "apt knows no mirror of Debian 12; run apt-get update"
        partial = root.with_suffix(".partial")
        shutil.rmtree(partial, ignore_errors=True)
        partial.mkdir(parents=True)
        install = ["debootstrap", "--variant=minbase", "--include=python3-venv", "bookworm", partial, mirrors[0]]
        done = subprocess.run(["unshare", "--mount", *install], capture_output=True, text=True, check=False)
        assert done.returncode == 0, done.stdout[-2000:] + done.stderr
        for archive in partial.glob("var/cache/apt/archives/*.deb"):
            archive.unlink()
        partial.rename(root)
    return root


class Chroot:
    """Runs `command` as process 1 inside `root`, with private mount, network, process and host name namespaces.

    `user` is "UID:GID". `mounts` maps a path inside the root to the directory that is mounted there.
    With `template`, the root is a copy of that directory in memory, which tests reach through the attribute `root`.
    """

    def __init__(
        self,
        root,
        command=("sleep", "3600"),
        *,
        user="0:0",
        env=None,
        mounts=None,
        workdir="/",
        read_only=False,
        template="",
    ):
        self.root, self.mount_point, self.user, self.workdir = Path(root), root, user, workdir
        self.env = env or {"PATH": SYSTEM_PATH}
        self.log = self.root.with_suffix(".log")
        ready = self.root.with_suffix(".ready")
        ready.unlink(missing_ok=True)
        pairs = [part for inside, outside in (mounts or {}).items() for part in (outside, inside)]
        unshare = ["unshare", "--mount", "--net", "--uts", "--pid", "--fork", "--kill-child"]
        setup = ["sh", "-c", SETUP, "sh", self.root, ready, "ro" if read_only else "rw", template, *pairs, "--"]
        with self.log.open("w") as log:
            self.process = subprocess.Popen(
                [*unshare, *setup, *self._chroot(command)], stdin=subprocess.DEVNULL, stdout=log, stderr=log
            )
        harness.wait_until(lambda: ready.exists() or self.process.poll() is not None, "the chroot")
        assert ready.exists(), self.output()
        if template:
            self.root = Path(f"/proc/{self.process.pid}/root{root}")

    def __enter__(self):
        return self

    def __exit__(self, *_):
        stop(self.process, signal.SIGKILL)

    def output(self):
        return self.log.read_text()

    def _chroot(self, command, user=None, env=None):
        variables = [f"{name}={value}" for name, value in (env or self.env).items()]
        uid, gid = (user or self.user).split(":")
        enter = [shutil.which("unshare"), f"--root={self.mount_point}", f"--wd={self.workdir}", "-S", uid, "-G", gid]
        return ["env", "-i", *variables, *enter, "--", *command]

    def _enter(self, command, **identity):
        pid = self.process.pid
        namespaces = ["--mount", "--net", "--uts", f"--pid=/proc/{pid}/ns/pid_for_children"]
        return ["nsenter", f"--target={pid}", *namespaces, *self._chroot(command, **identity)]

    def run(self, *command, check=True, user=None, env=None, input=""):
        """Runs a command beside process 1 and returns the CompletedProcess."""
        assert self.process.poll() is None, self.output()
        return _run(self._enter(command, user=user, env=env), check, input)

    def start(self, *command, user=None, env=None):
        """Starts a command that writes to output(). End it with stop()."""
        with self.log.open("a") as log:
            enter = self._enter(command, user=user, env=env)
            return subprocess.Popen(enter, stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def run_on_host(self, *command, input=""):
        """Runs one of this machine's programs in the chroot's network, and returns its output."""
        return _run(["nsenter", f"--target={self.process.pid}", "--net", *command], True, input).stdout


def _run(command, check, input):
    done = subprocess.run(command, input=input, capture_output=True, text=True, timeout=300, check=False)
    assert not check or done.returncode == 0, f"{command} exited with {done.returncode}:\n{done.stdout}{done.stderr}"
    return done


def stop(wrapper, number=signal.SIGTERM):
    """Signals the command that `wrapper` (unshare, nsenter or strace) has started, and returns its exit code."""
    if wrapper.poll() is None:
        children = subprocess.run(["pgrep", "-P", str(wrapper.pid)], capture_output=True, text=True, check=False)
        for child in children.stdout.split():
            with contextlib.suppress(ProcessLookupError):
                os.kill(int(child), number)
    return wrapper.wait(120)
