#include "server/cluster/topic_barrier.h"

#include "server/lifecycle/startup_topics.h"

namespace cordwood::server {

Result<void> TopicBarrier::pass(broker::Broker& broker) {
  bool is_last = false;
  {
    const MutexLock lock(mu_);
    if (topics_.empty() || outcome_ == Outcome::created) return {};
    is_last = !outcome_ && ++arrivals_ == brokers_;
  }
  if (is_last) {
    const Result<void> created = create_startup_topics(broker, topics_);
    release(created ? Outcome::created : Outcome::abandoned);
    if (!created) return created.error();
  }
  if (wait_for_release() == Outcome::abandoned) {
    return Error{Errc::closed, "the start was abandoned, because another broker did not start"};
  }
  return wait_for_startup_topics(broker, topics_, stop_requested_);
}

void TopicBarrier::release(Outcome outcome) {
  const MutexLock lock(mu_);
  if (!outcome_) outcome_ = outcome;
  released_.notify_all();
}

TopicBarrier::Outcome TopicBarrier::wait_for_release() {
  const MutexLock lock(mu_);
  while (!outcome_) released_.wait(mu_);
  return *outcome_;
}

}  // namespace cordwood::server
