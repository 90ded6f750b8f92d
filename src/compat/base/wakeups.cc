#include "compat/base/wakeups.h"

#include <sched.h>
#include <unistd.h>

namespace cordwood {

void set_wakeups(Wakeups wakeups) {
  const bool should_wait = wakeups == Wakeups::wait_for_core;
  if (::sched_getscheduler(0) != (should_wait ? SCHED_OTHER : SCHED_BATCH)) return;
  // The main thread keeps the policy with which the process was started.
  if (::gettid() == ::getpid() || ::sched_getscheduler(::getpid()) != SCHED_OTHER) return;
  const sched_param no_priority{};
  ::sched_setscheduler(0, should_wait ? SCHED_BATCH : SCHED_OTHER, &no_priority);
}

}  // namespace cordwood
