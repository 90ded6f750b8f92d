"""Free memory that costs a virtual machine no more than a real one, for benchmarks that write into the page cache.

A guest that reports free pages gives each free block of 2 MiB back to its host within seconds, and the next use of each page in
it is a fault of the host: ten times what the write into it costs. Who meets such pages is a matter of luck. So memory is touched
and freed again but for one page in each block, which keeps the block from being reported. The kernel hands out broken blocks
before whole ones, to Cordwood and to Kafka alike.
"""
import contextlib
import mmap
import os

BLOCK = 2 << 20


@contextlib.contextmanager
def warm_memory(gib=8):
    """So much, or half of what is free, stays warm inside the `with`."""
    free = os.sysconf("SC_AVPHYS_PAGES") * mmap.PAGESIZE
    size = max(min(gib << 30, free // 2) // BLOCK, 1) * BLOCK
    with mmap.mmap(-1, size, flags=mmap.MAP_PRIVATE | mmap.MAP_ANONYMOUS | mmap.MAP_POPULATE) as memory:
        for start in range(0, size, BLOCK):
            memory.madvise(mmap.MADV_DONTNEED, start + mmap.PAGESIZE, BLOCK - mmap.PAGESIZE)
        yield
