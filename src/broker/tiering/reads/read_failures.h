// Turns the failure of a remote read into an error code, and logs it.
//
// Clients repeat a failed read at once, so each partition gets at most one line in a minute.
// Thread safety: safe for all threads.
#pragma once

#include <map>

#include "base/clock.h"
#include "base/log.h"
#include "base/mutex.h"
#include "base/result.h"
#include "base/types.h"
#include "protocol/error_code.h"

namespace cordwood::broker::tiering {

// The result is never OFFSET_OUT_OF_RANGE, which would make a consumer skip its backlog. Only the log start can show
// that an offset is gone.
protocol::ErrorCode remote_read_error_code(Errc code);

class ReadFailureLog {
 public:
  ReadFailureLog(const Clock& clock, Logger& logger) : clock_(clock), logger_(logger) {}

  void report(const TopicPartition& partition, const Error& error);

 private:
  const Clock& clock_;
  Logger& logger_;
  Mutex mu_;
  std::map<TopicPartition, MonotonicNs> last_lines_ GUARDED_BY(mu_);
};

}  // namespace cordwood::broker::tiering
