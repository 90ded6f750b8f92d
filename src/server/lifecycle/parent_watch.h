// Detects the exit of the process that started this one.
//
// PR_SET_PDEATHSIG is not used, because it fires when the *thread* that started this process ends. A test runner that
// starts the broker from a worker thread would lose it too early.
#pragma once

#include <sys/types.h>

#include "security/transport/unique_fd.h"

namespace cordwood::server {

// Thread safety: safe for all threads.
class ParentWatch {
 public:
  // Create it as early as possible. Once the parent is gone, only a change of session shows that there was one.
  ParentWatch();

  bool has_exited() const;

  // A pidfd that becomes readable when the parent exits. It is -1 if the kernel or a sandbox has no pidfd_open(2); the
  // caller must then call has_exited() periodically.
  int descriptor() const { return pidfd_.get(); }

 private:
  pid_t parent_;
  bool was_orphan_;
  net::UniqueFd pidfd_;
};

}  // namespace cordwood::server
