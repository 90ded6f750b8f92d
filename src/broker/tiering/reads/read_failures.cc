#include "broker/tiering/reads/read_failures.h"

namespace cordwood::broker::tiering {
namespace {

constexpr DurationMs kReadFailureLogInterval{60'000};

const char* read_failure_advice(Errc code) {
  switch (code) {
    case Errc::not_found:
      return "Check that this is the right store. If so, restore the object, or skip its records with DeleteRecords.";
    case Errc::corrupt:
      return "Restore the object, or skip its records with DeleteRecords.";
    case Errc::out_of_range:
      return "If this lasts, restore __remote_log_metadata, or skip the records with DeleteRecords.";
    default:
      return "Clients will retry.";
  }
}

}  // namespace

protocol::ErrorCode remote_read_error_code(Errc code) {
  using protocol::ErrorCode;
  switch (code) {
    case Errc::locked:
    case Errc::out_of_range:
      return ErrorCode::REPLICA_NOT_AVAILABLE;
    case Errc::closed:
      return ErrorCode::NOT_LEADER_OR_FOLLOWER;
    case Errc::corrupt:
      return ErrorCode::CORRUPT_MESSAGE;
    case Errc::limit:
      return ErrorCode::REQUEST_TIMED_OUT;
    default:
      // As in Kafka, for a missing object and for any failure of the store.
      return ErrorCode::UNKNOWN_SERVER_ERROR;
  }
}

void ReadFailureLog::report(const TopicPartition& partition, const Error& error) {
  const MonotonicNs now = clock_.monotonic();
  {
    const MutexLock lock(mu_);
    const auto last = last_lines_.find(partition);
    if (last != last_lines_.end() && now - last->second < to_ns(kReadFailureLogInterval)) return;
    std::erase_if(last_lines_, [now](const auto& line) { return now - line.second >= to_ns(kReadFailureLogInterval); });
    last_lines_.emplace(partition, now);
  }
  logger_.warn("{}: a remote read failed: {}. {}", partition.to_string(), error.message(),
               read_failure_advice(error.code));
}

}  // namespace cordwood::broker::tiering
