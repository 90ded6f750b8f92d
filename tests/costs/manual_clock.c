// Preloaded into the broker, so that its time passes only when the test says so. No timer fires by itself.
#define _GNU_SOURCE
#include <stdint.h>
#include <sys/epoll.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

// The test adds to this variable through /proc/PID/mem.
volatile int64_t manual_clock_elapsed_ns;

// Condition variables give the kernel an absolute deadline. With a clock that is ten years ahead, it never comes.
static const int64_t kMonotonicStartSeconds = 315360000;

int clock_gettime(clockid_t clock, struct timespec* result) {
  int64_t start_seconds = 0;
  if (clock == CLOCK_MONOTONIC || clock == CLOCK_MONOTONIC_COARSE) {
    start_seconds = kMonotonicStartSeconds;
  } else if (clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE) {
    start_seconds = WALL_CLOCK_START_SECONDS;
  } else {
    return (int)syscall(SYS_clock_gettime, clock, result);
  }
  const int64_t elapsed_ns = manual_clock_elapsed_ns;
  result->tv_sec = start_seconds + elapsed_ns / 1000000000;
  result->tv_nsec = elapsed_ns % 1000000000;
  return 0;
}

// This timeout is relative. The test interrupts the call when it wants a loop to look at its timers.
int epoll_wait(int epoll, struct epoll_event* events, int max_events, int timeout_ms) {
  return (int)syscall(SYS_epoll_wait, epoll, events, max_events, timeout_ms > 0 ? -1 : timeout_ms);
}
