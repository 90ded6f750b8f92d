// Lets a test wait until an event loop has nothing left to do.
#pragma once

#include <sys/syscall.h>
#include <unistd.h>

#include <chrono>
#include <fstream>
#include <future>
#include <memory>
#include <string>
#include <thread>

#include "base/check.h"
#include "base/executor.h"

namespace cordwood::net {

// Returns the id of the loop's thread, once that has run what is posted and sleeps in epoll_wait.
inline pid_t wait_until_asleep(Executor& loop) {
  const auto ran = std::make_shared<std::promise<pid_t>>();
  std::future<pid_t> thread = ran->get_future();
  loop.post([ran] { ran->set_value(::gettid()); });
  CHECK(thread.wait_for(std::chrono::minutes(1)) == std::future_status::ready, "the loop does not run");
  const pid_t id = thread.get();
  while (true) {
    // The file starts with the number of the system call in which the thread waits, or with "running".
    int call = -1;
    std::ifstream file("/proc/self/task/" + std::to_string(id) + "/syscall");
    CHECK(file.is_open(), "thread {} has ended", id);
    file >> call;
#ifdef SYS_epoll_wait
    if (call == SYS_epoll_wait) return id;
#endif
    if (call == SYS_epoll_pwait) return id;
    std::this_thread::yield();
  }
}

}  // namespace cordwood::net
