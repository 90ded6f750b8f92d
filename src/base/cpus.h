// The number of CPUs that this process can use, for sizing thread pools.
//
// std::thread::hardware_concurrency() counts the CPUs of the host. That is far too many under `taskset`, or in a small
// container on a large machine.
#pragma once

#include <string>

namespace cordwood {

// Returns the smaller of the process's CPU affinity and its cgroup's CPU quota, rounded up. It is at least 1.
// Reads a few small files, so do not call it on a hot path. Thread-safe.
int available_cpus();

// Returns the CPU quota of the process's cgroup and its ancestors in whole CPUs, rounded up, or `unlimited` if that is
// smaller. Understands cgroup v1 and v2. `root` is prepended to /proc and /sys; it is empty except in tests.
int cgroup_cpu_limit(const std::string& root, int unlimited);

}  // namespace cordwood
