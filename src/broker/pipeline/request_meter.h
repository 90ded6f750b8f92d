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

// Thread safety: safe for all threads. Work that overlaps or nests counts once.
class RequestMeter {
 public:
  // `clock` must outlive every use of the meter.
  explicit RequestMeter(const Clock& clock) : clock_(clock) {}

  void begin_work();
  void end_work();
  // Adds this request's share of work that was done for several requests together.
  void add(DurationNs share);
  // Includes the work in progress.
  DurationNs worked() const;

  // Keeps the Throttle from charging the request when it completes, because it is exempt or was charged already.
  void settle();
  bool is_settled() const;

 private:
  const Clock& clock_;
  mutable Mutex mu_;
  int workers_ GUARDED_BY(mu_) = 0;
  MonotonicNs since_ GUARDED_BY(mu_);
  DurationNs worked_ GUARDED_BY(mu_);
  bool is_settled_ GUARDED_BY(mu_) = false;
};

// Counts its own lifetime as work. It does nothing for a null meter, and stays valid when the request ends.
class MeteredWork {
 public:
  explicit MeteredWork(std::shared_ptr<RequestMeter> meter) : meter_(std::move(meter)) {
    if (meter_) meter_->begin_work();
  }
  ~MeteredWork() {
    if (meter_) meter_->end_work();
  }
  MeteredWork(const MeteredWork&) = delete;
  MeteredWork& operator=(const MeteredWork&) = delete;

 private:
  std::shared_ptr<RequestMeter> meter_;
};

}  // namespace cordwood::broker
