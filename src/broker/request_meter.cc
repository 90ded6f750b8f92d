#include "broker/request_meter.h"

namespace cordwood::broker {

RequestMeter* RequestMeter::switch_to(RequestMeter* next) {
  thread_local RequestMeter* running = nullptr;
  RequestMeter* const previous = std::exchange(running, next);
  if (previous != nullptr) previous->end_work();
  if (next != nullptr) next->begin_work();
  return previous;
}

void RequestMeter::begin_work() {
  const MutexLock lock(mu_);
  if (workers_++ == 0) since_ = clock_.monotonic();
}

void RequestMeter::end_work() {
  const MutexLock lock(mu_);
  if (--workers_ == 0) worked_.value += (clock_.monotonic() - since_).value;
}

void RequestMeter::add(DurationNs share) {
  const MutexLock lock(mu_);
  worked_.value += share.value;
}

DurationNs RequestMeter::worked() const {
  const MutexLock lock(mu_);
  return {worked_.value + (workers_ > 0 ? (clock_.monotonic() - since_).value : 0)};
}

void RequestMeter::settle() {
  const MutexLock lock(mu_);
  is_settled_ = true;
}

bool RequestMeter::is_settled() const {
  const MutexLock lock(mu_);
  return is_settled_;
}

}  // namespace cordwood::broker
