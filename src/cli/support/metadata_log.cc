#include "cli/support/metadata_log.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <utility>

namespace cordwood::cli {
namespace {

bool may_be_topic_creation(protocol::ErrorCode code) {
  return code == protocol::ErrorCode::UNKNOWN_TOPIC_OR_PARTITION || code == protocol::ErrorCode::LEADER_NOT_AVAILABLE;
}

std::vector<std::string> topics_with_error(const std::vector<client::TopicMistake>& errors, protocol::ErrorCode code) {
  std::vector<std::string> topics;
  for (const client::TopicMistake& error : errors) {
    if (error.code == code) topics.push_back(error.topic);
  }
  return topics;
}

}  // namespace

MetadataLog::MetadataLog(Session& session, std::string client)
    : session_(session), client_(std::move(client)), new_since_(session.clock.monotonic()) {}

MetadataLog::~MetadataLog() {
  if (!held_warning_) return;
  log_line(session_, Level::warn, *held_warning_);
  session_.err.flush();
}

void MetadataLog::on_response(std::int32_t correlation_id, const std::vector<client::TopicMistake>& errors) {
  held_warning_.reset();
  if (errors.empty()) {
    if (errors_since_) new_since_ = session_.clock.monotonic();
    errors_since_.reset();
    return;
  }
  if (!errors_since_) errors_since_ = session_.clock.monotonic();
  std::string warning = fmt::format(
      "[{}] The metadata response from the cluster reported a recoverable issue with correlation id {} : {}", client_,
      correlation_id, client::to_text(errors));
  if (is_within_grace_period(*errors_since_) &&
      std::ranges::all_of(errors, may_be_topic_creation, &client::TopicMistake::code)) {
    held_warning_ = std::move(warning);
    return;
  }
  log_line(session_, Level::warn, warning);
  if (const auto denied = topics_with_error(errors, protocol::ErrorCode::TOPIC_AUTHORIZATION_FAILED); !denied.empty()) {
    log_line(session_, Level::error,
             fmt::format("[{}] Topic authorization failed for topics [{}]", client_, fmt::join(denied, ", ")));
  }
  if (const auto invalid = topics_with_error(errors, protocol::ErrorCode::INVALID_TOPIC_EXCEPTION); !invalid.empty()) {
    log_line(session_, Level::error,
             fmt::format("[{}] Metadata response reported invalid topics [{}]", client_, fmt::join(invalid, ", ")));
  }
  session_.err.flush();
}

bool MetadataLog::is_expected_of_new_topic(protocol::ErrorCode code) const {
  return (may_be_topic_creation(code) || code == protocol::ErrorCode::NOT_LEADER_OR_FOLLOWER) &&
         is_within_grace_period(new_since_);
}

bool MetadataLog::is_within_grace_period(MonotonicNs start) const {
  return session_.clock.monotonic() - start < to_ns(kNewTopicGracePeriod);
}

}  // namespace cordwood::cli
