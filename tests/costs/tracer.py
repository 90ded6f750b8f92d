"""Runs a process under ptrace, one thread at a time, and records its system calls and heap allocations.

The tracer sees the program as it is shipped: an allocation is a breakpoint in the allocator. A thread runs until it
sleeps, and only then does the next one run. The order of events therefore does not depend on the machine's scheduler.
Linux on x86-64 only. It needs no privileges, because the process is a child of the test.
"""

import contextlib
import ctypes
import errno
import os
import signal
import struct
import time
from collections import Counter
from dataclasses import dataclass, field

from symbols import Symbols, system_call_names

SINGLESTEP, GETREGS, SETREGS, SYSCALL = 9, 12, 13, 24
SETOPTIONS, GETEVENTMSG, SEIZE, INTERRUPT, GET_SYSCALL_INFO = 0x4200, 0x4201, 0x4206, 0x4207, 0x420E
TRACESYSGOOD, TRACECLONE, EXITKILL = 1, 8, 1 << 20
EVENT_CLONE = 3
SYSCALL_STOP = signal.SIGTRAP | 0x80
SYSCALL_ENTRY = 1
WAIT_FOR_THREADS = 0x40000000  # __WALL
BREAKPOINT = b"\xcc"
SYSCALL_INSTRUCTION_BYTES = 2
# The calls in which a thread waits for work. Any other call returns by itself.
WAITING_CALLS = {"epoll_wait", "futex", "rt_sigtimedwait", "poll", "ppoll", "restart_syscall"}
MAX_FRAMES = 40
TIMEOUT_SECONDS = 120

_libc = ctypes.CDLL(None, use_errno=True)
_libc.ptrace.argtypes = [ctypes.c_long, ctypes.c_long, ctypes.c_void_p, ctypes.c_void_p]
_libc.ptrace.restype = ctypes.c_long


class Registers(ctypes.Structure):
    NAMES = "r15 r14 r13 r12 rbp rbx r11 r10 r9 r8 rax rcx rdx rsi rdi orig_rax rip cs eflags rsp"
    _fields_ = [*((name, ctypes.c_int64) for name in NAMES.split()), ("segments", ctypes.c_int64 * 7)]


def ptrace(request, tid, address=None, data=None):
    if _libc.ptrace(request, tid, address, data) < 0:
        raise OSError(ctypes.get_errno(), f"ptrace({request:#x}, {tid}): {os.strerror(ctypes.get_errno())}")


def spin_until(condition, description):
    """Polls for something that normally takes microseconds."""
    start = time.monotonic()
    while not condition():
        waited = time.monotonic() - start
        assert waited < TIMEOUT_SECONDS, f"timed out waiting for {description}"
        time.sleep(waited / 4)


@dataclass
class Events:
    """Counts by (name, stack). A stack is a tuple of results of Symbols.locate(), innermost first."""

    allocations: Counter = field(default_factory=Counter)
    system_calls: Counter = field(default_factory=Counter)


class Thread:
    def __init__(self, pid, tid):
        self.tid = tid
        self.stop = None  # the wait status while the thread is stopped
        self.call = None  # the system call that it is in
        self._stat = os.open(f"/proc/{pid}/task/{tid}/stat", os.O_RDONLY)
        self._syscall = os.open(f"/proc/{pid}/task/{tid}/syscall", os.O_RDONLY)

    def close(self):
        os.close(self._stat)
        os.close(self._syscall)

    def wait(self, options=0):
        """Returns whether the thread has stopped or ended."""
        if self.stop is None:
            tid, status = os.waitpid(self.tid, WAIT_FOR_THREADS | options)
            self.stop = status if tid else None
        return self.stop is not None

    def settle(self):
        """Waits until the thread has stopped or sleeps in the kernel."""
        spin_until(lambda: self.wait(os.WNOHANG) or self._is_asleep(), f"thread {self.tid} in {self.call}")

    def _is_asleep(self):
        # A thread enters state S before its last check for work. The second file says whether it has left the CPU.
        if os.pread(self._stat, 100, 0).rpartition(b") ")[2][:1] != b"S":
            return False
        return not os.pread(self._syscall, 100, 0).startswith(b"running") and not self.wait(os.WNOHANG)

    def resume(self, request=SYSCALL, signal_number=0):
        self.stop = None
        ptrace(request, self.tid, None, signal_number)

    def registers(self):
        registers = Registers()
        ptrace(GETREGS, self.tid, None, ctypes.byref(registers))
        return registers

    def set_registers(self, registers):
        ptrace(SETREGS, self.tid, None, ctypes.byref(registers))


class Tracer:
    """Attaches to all threads of `process`, a subprocess.Popen. They then run only during calls of this class."""

    def __init__(self, process):
        self._process = process
        self._threads = {}
        self._breakpoints = {}  # address -> the byte that the breakpoint replaces
        self._events = None
        self._with_stacks = False
        self._memory = os.open(f"/proc/{process.pid}/mem", os.O_RDWR)
        while tids := {int(tid) for tid in os.listdir(f"/proc/{process.pid}/task")} - self._threads.keys():
            for tid in sorted(tids):
                self._attach(tid)
        self.symbols = Symbols(process.pid)
        self._allocators = self.symbols.allocators()
        self.run_until_idle()

    def _attach(self, tid):
        try:
            ptrace(SEIZE, tid, None, TRACESYSGOOD)
        except OSError:
            if tid == self._process.pid:
                raise
            return  # The thread is ending.
        ptrace(INTERRUPT, tid)
        if os.WIFSTOPPED(status := os.waitpid(tid, WAIT_FOR_THREADS)[1]):
            ptrace(SETOPTIONS, tid, None, TRACESYSGOOD | TRACECLONE | EXITKILL)
            self._threads[tid] = Thread(self._process.pid, tid)
            self._threads[tid].stop = status

    def kill(self):
        """Ends the process. The kernel keeps it until the tracer has waited for each thread."""
        os.kill(self._process.pid, signal.SIGKILL)
        for tid in {int(tid) for tid in os.listdir(f"/proc/{self._process.pid}/task")} - {self._process.pid}:
            with contextlib.suppress(ChildProcessError):
                while os.WIFSTOPPED(os.waitpid(tid, WAIT_FOR_THREADS)[1]):
                    pass
        self._process.wait()
        for thread in self._threads.values():
            thread.close()
        os.close(self._memory)

    def write(self, address, data):
        os.pwrite(self._memory, data, address)

    @contextlib.contextmanager
    def recording(self, events, with_stacks):
        """Adds what the process does in the block to `events`."""
        self._breakpoints = {address: os.pread(self._memory, 1, address) for address in self._allocators}
        for address in self._breakpoints:
            self.write(address, BREAKPOINT)
        self._events, self._with_stacks = events, with_stacks
        yield
        self._events = None
        for address, original in self._breakpoints.items():
            self.write(address, original)
        self._breakpoints = {}

    def run_until_idle(self):
        """Returns when every thread sleeps."""
        while thread := self._next_stopped():
            while thread.stop is not None and thread.tid in self._threads:
                self._continue(thread)

    def _next_stopped(self):
        for thread in self._threads.values():
            thread.settle()
            if thread.stop is not None:
                return thread
        return None

    def interrupt_event_loops(self):
        """Ends each epoll_wait without events, as its timeout would. Returns the threads, which stay stopped."""
        loops = [thread for thread in self._threads.values() if thread.call == "epoll_wait" and thread.stop is None]
        for thread in loops:
            ptrace(INTERRUPT, thread.tid)
            thread.wait()
        return loops

    def hold_event_loops(self):
        """Stops the idle event loops. One epoll_wait then returns all that arrives before the next run_until_idle()."""
        for thread in self.interrupt_event_loops():
            registers = thread.registers()
            if registers.rax != -errno.EINTR:
                continue  # A new connection has woken it.
            registers.rip -= SYSCALL_INSTRUCTION_BYTES
            registers.rax = registers.orig_rax
            thread.set_registers(registers)
            # Goes as far as the entry of the repeated call, which has been counted before.
            while not self._is_entering_call(thread):
                thread.resume()
                thread.wait()
            thread.call = "held"

    @staticmethod
    def _is_entering_call(thread):
        operation = ctypes.c_uint8()
        ptrace(GET_SYSCALL_INFO, thread.tid, 1, ctypes.byref(operation))
        return operation.value == SYSCALL_ENTRY

    def _continue(self, thread):
        """Handles the thread's stop, and runs it until it stops again or sleeps."""
        if not os.WIFSTOPPED(thread.stop):
            assert os.WIFEXITED(thread.stop) and thread.tid != self._process.pid, f"the process died: {thread.stop:#x}"
            self._threads.pop(thread.tid).close()
            return
        stop_signal, event = os.WSTOPSIG(thread.stop), thread.stop >> 16
        signal_to_deliver = 0
        if stop_signal == SYSCALL_STOP:
            self._at_system_call(thread)
        elif event == EVENT_CLONE:
            self._add_new_thread(thread)
        elif event == 0 and stop_signal == signal.SIGTRAP:
            self._at_breakpoint(thread)
        elif event == 0:
            signal_to_deliver = stop_signal
        thread.resume(SYSCALL, signal_to_deliver)
        if thread.call in WAITING_CALLS:
            thread.settle()
        else:
            thread.wait()

    def _at_system_call(self, thread):
        if thread.call == "held":
            thread.call = "epoll_wait"
        elif self._is_entering_call(thread):
            registers = thread.registers()
            thread.call = system_call_names().get(registers.orig_rax, str(registers.orig_rax))
            if self._events:
                self._events.system_calls[thread.call, self._stack(registers)] += 1
        else:
            thread.call = None

    def _add_new_thread(self, parent):
        tid = ctypes.c_ulong()
        ptrace(GETEVENTMSG, parent.tid, None, ctypes.byref(tid))
        self._threads[tid.value] = Thread(self._process.pid, tid.value)
        self._threads[tid.value].wait()

    def _at_breakpoint(self, thread):
        registers = thread.registers()
        registers.rip -= len(BREAKPOINT)
        self._events.allocations["allocation", self._stack(registers)] += 1
        # No other thread runs, so none can pass while the breakpoint is out.
        self.write(registers.rip, self._breakpoints[registers.rip])
        thread.set_registers(registers)
        thread.resume(SINGLESTEP)
        thread.wait()
        self.write(registers.rip, BREAKPOINT)

    def _stack(self, registers):
        """Follows the frame pointers. A stack may end early in a library that is built without them."""
        if not self._with_stacks:
            return ()
        stack = os.pread(self._memory, 1 << 16, registers.rsp)
        words = struct.unpack_from(f"{len(stack) // 8}q", stack)

        addresses = [registers.rip + 1, words[0]]
        frame = (registers.rbp - registers.rsp) // 8
        while 0 <= frame < len(words) - 1 and len(addresses) < MAX_FRAMES:
            addresses.append(words[frame + 1])
            frame = (words[frame] - registers.rsp) // 8
        return tuple(filter(None, map(self.symbols.locate, addresses)))
