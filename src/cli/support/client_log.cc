#include "cli/support/client_log.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

namespace cordwood::cli {

std::string heartbeat_failure_reason(const client::MemberIdentity& member, protocol::ErrorCode code) {
  using protocol::ErrorCode;
  switch (code) {
    case ErrorCode::INVALID_REQUEST:
    case ErrorCode::GROUP_MAX_SIZE_REACHED:
    case ErrorCode::UNSUPPORTED_ASSIGNOR:
      return std::string(protocol::name_of(code));
    case ErrorCode::GROUP_AUTHORIZATION_FAILED:
      return "group authorization failure";
    case ErrorCode::UNSUPPORTED_VERSION:
      return "unsupported version response on broker side";
    case ErrorCode::UNRELEASED_INSTANCE_ID:
      return "unreleased instance id " + member.instance_id.value_or("null");
    case ErrorCode::FENCED_INSTANCE_ID:
      return "fenced instance id " + member.instance_id.value_or("null");
    default:
      return fmt::format("unexpected error {}", protocol::name_of(code));
  }
}

ProducerLog::ProducerLog(Session& session, const std::string& client_id)
    : LoggingConnections(session, fmt::format("Producer clientId={}", client_id)),
      session_(session),
      metadata_(session, who()) {}

void ProducerLog::aborting_batches(const client::Failure& failure) {
  log_line(session_, Level::error, fmt::format("[{}] Aborting producer batches due to fatal error", who()));
  session_.err.print("{}\n", client::to_java(failure));
}

void ProducerLog::metadata_mistakes(std::int32_t correlation_id, const std::vector<client::TopicMistake>& mistakes) {
  metadata_.on_response(correlation_id, mistakes);
}

void ProducerLog::will_retry(const TopicPartition& partition, const client::Failure& failure, std::int32_t attempts_left) {
  if (metadata_.is_expected_of_new_topic(failure.code)) return;
  log_line(session_, Level::warn,
           fmt::format("[{}] Got error produce response on topic-partition {}, retrying ({} attempts left). Error: {}", who(),
                       partition.to_string(), attempts_left, protocol::name_of(failure.code)));
  session_.err.flush();
}

ConsumerLog::ConsumerLog(Session& session, const std::string& client_id, const std::string& group_id)
    : LoggingConnections(session, fmt::format("Consumer clientId={}, groupId={}", client_id, group_id)),
      session_(session),
      metadata_(session, who()) {}

void ConsumerLog::read_denied(const TopicPartition& partition) {
  log_line(session_, Level::warn, fmt::format("[{}] Not authorized to read from partition {}.", who(), partition.to_string()));
}

void ConsumerLog::fetch_failed(const TopicPartition& partition, Offset offset) {
  log_line(session_, Level::warn,
           fmt::format("[{}] Unknown server error while fetching offset {} for topic-partition {}", who(), offset,
                       partition.to_string()));
}

void ConsumerLog::commit_denied(const client::Failure& failure) {
  log_line(session_, Level::error, fmt::format("[{}] Offset commit failed: {}", who(), failure.message));
  session_.err.flush();
}

void ConsumerLog::poll_interval_exceeded() {
  log_line(session_, Level::warn,
           fmt::format("[{}] consumer poll timeout has expired. The output was blocked for longer than "
                       "max.poll.interval.ms, so the consumer gives up its partitions and may print records again. "
                       "Read the output sooner, or increase that setting.",
                       who()));
  session_.err.flush();
}

void ConsumerLog::member_failed(const client::MemberIdentity& member, const client::Failure& failure) {
  std::string who = this->who();
  if (member.instance_id) who.insert(who.find(' '), fmt::format(" instanceId={},", *member.instance_id));
  log_line(session_, Level::error,
           fmt::format("[{}] ConsumerGroupHeartbeatRequest failed due to {}: {}", who,
                       heartbeat_failure_reason(member, failure.code), failure.message));
  log_line(session_, Level::error,
           fmt::format("[{}] Member {} with epoch {} transitioned to fatal state", who, member.member_id, member.epoch));
}

void ConsumerLog::metadata_mistakes(std::int32_t correlation_id, const std::vector<client::TopicMistake>& mistakes) {
  metadata_.on_response(correlation_id, mistakes);
}

std::string java_lines(const client::Delivery& delivery) {
  std::string lines = delivery.java_class.empty() ? client::to_java(*delivery.failure)
                                                  : fmt::format("{}: {}", delivery.java_class, delivery.failure->message);
  lines += '\n';
  if (delivery.cause) lines += fmt::format("Caused by: {}\n", client::to_java(*delivery.cause));
  return lines;
}

}  // namespace cordwood::cli
