// Logs the topic errors in the Metadata responses that a command's producer or consumer receives.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "client/topic_lookup.h"
#include "command/session.h"

namespace cordwood::cli {

// How long a new topic may take to become usable before its errors are logged.
inline constexpr DurationMs kNewTopicGracePeriod{2000};

// A broker that creates a topic automatically first responds that the topic is unknown, or has no leader. Kafka's
// clients warn about every such response. This class holds the warning back, and discards it if the topic appears
// within the grace period. If the topic is still missing after that time, or when the command ends, the warning is
// logged. Any other error is logged at once.
//
// Not thread-safe. `session` must outlive the object.
class MetadataLog {
 public:
  // `client` starts each line, for example "Producer clientId=console-producer".
  MetadataLog(Session& session, std::string client);
  MetadataLog(const MetadataLog&) = delete;
  MetadataLog& operator=(const MetadataLog&) = delete;
  ~MetadataLog();

  // Must be called for every response, including those without errors.
  void on_response(std::int32_t correlation_id, const std::vector<client::TopicMistake>& errors);

  // Returns whether a Produce error only means that a broker has not yet learned of a new topic. A topic counts as new
  // during the grace period after the command starts, and after the topic appears.
  bool is_expected_of_new_topic(protocol::ErrorCode code) const;

 private:
  bool is_within_grace_period(MonotonicNs start) const;

  Session& session_;
  std::string client_;
  MonotonicNs new_since_;
  std::optional<MonotonicNs> errors_since_;  // the first of the current run of responses with errors
  std::optional<std::string> held_warning_;
};

}  // namespace cordwood::cli
