#include "server/lifecycle/parent_watch.h"

#include <sys/syscall.h>
#include <unistd.h>

namespace cordwood::server {
namespace {

// An orphan is adopted by init or by a subreaper, but process 1 is also a real parent in containers. A process inherits
// its parent's session unless it starts its own, so a parent in a third session has adopted it.
bool is_adopted_by(pid_t parent) {
  if (parent == 0) return false;  // the parent is outside this PID namespace
  const pid_t own_session = ::getsid(0);
  const pid_t parent_session = ::getsid(parent);
  return own_session != ::getpid() && parent_session >= 0 && parent_session != own_session;
}

}  // namespace

ParentWatch::ParentWatch()
    : parent_(::getppid()),
      was_orphan_(is_adopted_by(parent_)),
      pidfd_(static_cast<int>(::syscall(SYS_pidfd_open, parent_, 0))) {}

// The kernel reparents the children of a process before it signals the pidfd.
bool ParentWatch::has_exited() const {
  return was_orphan_ || ::getppid() != parent_;
}

}  // namespace cordwood::server
