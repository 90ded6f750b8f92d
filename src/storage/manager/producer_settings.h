// The producer state settings for all logs of a broker, of which producer.id.expiration.ms can change at run time.
//
// Thread safety: safe for all threads.
#pragma once

#include <atomic>

#include "base/types.h"
#include "storage/log/partition_log.h"

namespace cordwood::storage {

class ProducerSettings {
 public:
  explicit ProducerSettings(const ProducerStateConfig& initial)
      : initial_(initial), expiration_(initial.expiration_ms) {}

  ProducerStateConfig current() const {
    ProducerStateConfig config = initial_;
    config.expiration_ms = expiration_.load();
    return config;
  }
  void set_expiration(DurationMs expiration) { expiration_.store(expiration); }

 private:
  const ProducerStateConfig initial_;
  std::atomic<DurationMs> expiration_;
};

}  // namespace cordwood::storage
