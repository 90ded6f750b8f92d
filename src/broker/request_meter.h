// Measures the time that the broker works on one request, for the request_percentage quota.
//
// A request has a meter only while quotas exist. Each piece of code that works on the request does so inside a
// MeteredWork. The time in between, when the request waits for records, replicas or a free thread, does not count.
#pragma once

#include <memory>
#include <utility>

#include "base/clock.h"
#include "base/mutex.h"
#include "base/types.h"

namespace cordwood::broker {

// Thread safety: safe for all threads. Work of several threads that overlaps counts once.
class RequestMeter {
 public:
  // `clock` must outlive every use of the meter.
  explicit RequestMeter(const Clock& clock) : clock_(clock) {}

  const Clock& clock() const { return clock_; }

  // Adds this request's share of work that was done for several requests together.
  void add(DurationNs share);
  // Includes the work in progress.
  DurationNs worked() const;

  // Keeps the Throttle from charging the request when it completes, because it is exempt or was charged already.
  void settle();
  bool is_settled() const;

 private:
  friend class MeteredWork;
  friend class UnmeteredWork;

  // Makes `next` the meter that runs on this thread, and returns the previous one. Either may be null.
  static RequestMeter* switch_to(RequestMeter* next);
  void begin_work();
  void end_work();

  const Clock& clock_;
  mutable Mutex mu_;
  int workers_ GUARDED_BY(mu_) = 0;
  MonotonicNs since_ GUARDED_BY(mu_);
  DurationNs worked_ GUARDED_BY(mu_);
  bool is_settled_ GUARDED_BY(mu_) = false;
};

// Counts its own lifetime as work, and interrupts the MeteredWork around it on this thread. It does nothing for a null
// meter, and stays valid when the request ends.
class MeteredWork {
 public:
  explicit MeteredWork(std::shared_ptr<RequestMeter> meter) : meter_(std::move(meter)) {
    if (meter_) outer_ = RequestMeter::switch_to(meter_.get());
  }
  ~MeteredWork() {
    if (meter_) RequestMeter::switch_to(outer_);
  }
  MeteredWork(const MeteredWork&) = delete;
  MeteredWork& operator=(const MeteredWork&) = delete;

 private:
  std::shared_ptr<RequestMeter> meter_;
  RequestMeter* outer_ = nullptr;
};

// Interrupts the MeteredWork around it, while the thread waits or works for other requests.
class UnmeteredWork {
 public:
  UnmeteredWork() : outer_(RequestMeter::switch_to(nullptr)) {}
  ~UnmeteredWork() { RequestMeter::switch_to(outer_); }
  UnmeteredWork(const UnmeteredWork&) = delete;
  UnmeteredWork& operator=(const UnmeteredWork&) = delete;

 private:
  RequestMeter* outer_;
};

}  // namespace cordwood::broker
