#include "cli/support/client_log.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

namespace cordwood::cli {

void log_mistakes(Session& session, const std::string& who, std::int32_t correlation_id,
                  const std::vector<client::TopicMistake>& mistakes) {
  log_line(session, Level::warn,
           fmt::format("[{}] The metadata response from the cluster reported a recoverable issue with correlation id {} : {}", who,
                       correlation_id, client::to_text(mistakes)),
           "org.apache.kafka.clients.NetworkClient");
  std::vector<std::string> invalid;
  std::vector<std::string> denied;
  for (const client::TopicMistake& mistake : mistakes) {
    if (mistake.code == protocol::ErrorCode::INVALID_TOPIC_EXCEPTION) invalid.push_back(mistake.topic);
    if (mistake.code == protocol::ErrorCode::TOPIC_AUTHORIZATION_FAILED) denied.push_back(mistake.topic);
  }
  if (!denied.empty()) {
    log_line(session, Level::error, fmt::format("[{}] Topic authorization failed for topics [{}]", who, fmt::join(denied, ", ")),
             "org.apache.kafka.clients.Metadata");
  }
  if (!invalid.empty()) {
    log_line(session, Level::error, fmt::format("[{}] Metadata response reported invalid topics [{}]", who, fmt::join(invalid, ", ")),
             "org.apache.kafka.clients.Metadata");
  }
  session.err.flush();
}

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
    : LoggingConnections(session, fmt::format("Producer clientId={}", client_id)), session_(session) {}

void ProducerLog::aborting_batches(const client::Failure& failure) {
  log_line(session_, Level::error, fmt::format("[{}] Aborting producer batches due to fatal error", who()),
           "org.apache.kafka.clients.producer.internals.Sender");
  session_.err.print("{}\n", client::to_java(failure));
}

void ProducerLog::metadata_mistakes(std::int32_t correlation_id, const std::vector<client::TopicMistake>& mistakes) {
  log_mistakes(session_, who(), correlation_id, mistakes);
}

void ProducerLog::will_retry(const TopicPartition& partition, const client::Failure& failure, std::int32_t attempts_left) {
  log_line(session_, Level::warn,
           fmt::format("[{}] Got error produce response on topic-partition {}, retrying ({} attempts left). Error: {}", who(),
                       partition.to_string(), attempts_left, protocol::name_of(failure.code)),
           "org.apache.kafka.clients.producer.internals.Sender");
  session_.err.flush();
}

ConsumerLog::ConsumerLog(Session& session, const std::string& client_id, const std::string& group_id)
    : LoggingConnections(session, fmt::format("Consumer clientId={}, groupId={}", client_id, group_id)), session_(session) {}

void ConsumerLog::read_denied(const TopicPartition& partition) {
  log_line(session_, Level::warn, fmt::format("[{}] Not authorized to read from partition {}.", who(), partition.to_string()),
           "org.apache.kafka.clients.consumer.internals.FetchCollector");
}

void ConsumerLog::commit_denied(const client::Failure& failure) {
  log_line(session_, Level::error, fmt::format("[{}] Offset commit failed: {}", who(), failure.message),
           "org.apache.kafka.clients.consumer.internals.ConsumerCoordinator");
  session_.err.flush();
}

void ConsumerLog::poll_interval_exceeded() {
  log_line(session_, Level::warn,
           fmt::format("[{}] consumer poll timeout has expired. The output was blocked for longer than "
                       "max.poll.interval.ms, so the consumer gives up its partitions and may print records again. "
                       "Read the output sooner, or increase that setting.",
                       who()),
           "org.apache.kafka.clients.consumer.internals.ConsumerCoordinator");
  session_.err.flush();
}

void ConsumerLog::member_failed(const client::MemberIdentity& member, const client::Failure& failure) {
  std::string who = this->who();
  if (member.instance_id) who.insert(who.find(' '), fmt::format(" instanceId={},", *member.instance_id));
  log_line(session_, Level::error,
           fmt::format("[{}] ConsumerGroupHeartbeatRequest failed due to {}: {}", who,
                       heartbeat_failure_reason(member, failure.code), failure.message),
           "org.apache.kafka.clients.consumer.internals.ConsumerHeartbeatRequestManager");
  log_line(session_, Level::error,
           fmt::format("[{}] Member {} with epoch {} transitioned to fatal state", who, member.member_id, member.epoch),
           "org.apache.kafka.clients.consumer.internals.ConsumerMembershipManager");
}

void ConsumerLog::metadata_mistakes(std::int32_t correlation_id, const std::vector<client::TopicMistake>& mistakes) {
  log_mistakes(session_, who(), correlation_id, mistakes);
}

std::string java_lines(const client::Delivery& delivery) {
  std::string lines = delivery.java_class.empty() ? client::to_java(*delivery.failure)
                                                  : fmt::format("{}: {}", delivery.java_class, delivery.failure->message);
  lines += '\n';
  if (delivery.cause) lines += fmt::format("Caused by: {}\n", client::to_java(*delivery.cause));
  return lines;
}

}  // namespace cordwood::cli
