"""The CPU time of processes and of the machine, and their priority for it."""

import contextlib
import ctypes
import os
import time
from collections.abc import Iterable
from dataclasses import dataclass
from pathlib import Path

TICK_SECONDS = 1 / os.sysconf("SC_CLK_TCK")


@dataclass(frozen=True)
class CpuTime:
    """Seconds of CPU time. `total` is exact. The kernel only samples how it divides into user and kernel time."""

    total: float = 0
    user_ticks: int = 0
    kernel_ticks: int = 0

    def __add__(self, other: "CpuTime") -> "CpuTime":
        return CpuTime(
            self.total + other.total, self.user_ticks + other.user_ticks, self.kernel_ticks + other.kernel_ticks
        )

    def __sub__(self, other: "CpuTime") -> "CpuTime":
        return self + CpuTime(-other.total, -other.user_ticks, -other.kernel_ticks)

    @property
    def kernel_share(self) -> float:
        ticks = self.user_ticks + self.kernel_ticks
        return self.kernel_ticks / ticks if ticks else 0

    @property
    def kernel(self) -> float:
        return self.total * self.kernel_share

    @property
    def user(self) -> float:
        return self.total - self.kernel


def process_cpu(pid: int) -> CpuTime:
    """Covers all threads of the process, including a JVM's compiler and garbage collector."""
    clock = ctypes.c_int()
    if error := ctypes.CDLL(None).clock_getcpuclockid(pid, ctypes.byref(clock)):
        raise OSError(error, os.strerror(error))
    fields = Path(f"/proc/{pid}/stat").read_bytes().rpartition(b")")[2].split()
    return CpuTime(time.clock_gettime(clock.value), int(fields[11]), int(fields[12]))


def total_cpu(pids: Iterable[int]) -> CpuTime:
    return sum(map(process_cpu, pids), CpuTime())


def cpu_by_process() -> dict[int, float]:
    """Returns the exact CPU seconds of every visible process, including kernel threads."""
    seconds = {}
    for pid in map(int, filter(str.isdigit, os.listdir("/proc"))):
        with contextlib.suppress(OSError):  # The process has ended.
            seconds[pid] = process_cpu(pid).total
    return seconds


def cpu_used_since(before: dict[int, float]) -> float:
    """Returns the CPU seconds that the processes which are still running have used since cpu_by_process()."""
    return sum(max(0, seconds - before.get(pid, 0)) for pid, seconds in cpu_by_process().items())


def machine_ticks() -> list[int]:
    """Returns the first line of /proc/stat: user, nice, system, idle, iowait, irq, softirq, steal and so on."""
    with open("/proc/stat", encoding="ascii") as stat:
        return [int(field) for field in stat.readline().split()[1:]]


def idle_seconds() -> float:
    """Returns how long the machine's cores have been idle or waiting for a disk, summed over the cores.

    Some kernels sample this at each timer tick. A load at a fixed rate can then make it wrong by half a core or more.
    """
    return sum(machine_ticks()[3:5]) * TICK_SECONDS


def stolen_seconds() -> float:
    """Returns how long the hypervisor has kept runnable cores waiting, summed over the cores."""
    return machine_ticks()[7] * TICK_SECONDS


def run_first(pid: int) -> None:
    """Gives the process's main thread real-time priority, if this user may do that."""
    with contextlib.suppress(PermissionError):
        os.sched_setscheduler(pid, os.SCHED_FIFO, os.sched_param(1))


def run_last(pid: int) -> None:
    """Makes the process's main thread give way to all others."""
    os.sched_setscheduler(pid, os.SCHED_IDLE, os.sched_param(0))
