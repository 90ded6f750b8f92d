#include "cli/console/share_client.h"

#include <fmt/format.h>

#include <utility>

#include "base/text/strings.h"
#include "cli/support/client_config.h"

namespace cordwood::cli {

Tried<Properties> read_properties_option(const Options& options, std::string_view option, Session& session) {
  const auto path = TRY(tried(options.value(option)));
  if (!path) return Properties();
  auto properties = read_properties_file(session, *path);
  if (!properties) return file_error(properties.error(), *path);
  return *std::move(properties);
}

Tried<Properties> read_pairs_option(const Options& options, std::string_view option) {
  auto pairs = pairs_of(options.values(option));
  if (!pairs) return illegal_argument(pairs.error().what);
  return *std::move(pairs);
}

Tried<ShareClientSettings> share_client_settings(Properties properties, Session& session) {
  const auto config_error = [](const Error& error) {
    return JavaError{"org.apache.kafka.common.config.ConfigException", error.what};
  };
  if (const auto resolved = resolve_config_providers(properties, session); !resolved)
    return config_error(resolved.error());
  auto consumer = share_consumer_options(properties);
  if (!consumer) return config_error(consumer.error());
  const JavaError not_constructed{"org.apache.kafka.common.KafkaException", "Failed to construct Kafka share consumer"};
  if (consumer->common.group.group_id.empty()) {
    return with_cause(not_constructed,
                      java_error({protocol::ErrorCode::INVALID_GROUP_ID,
                                  "You must provide a valid group.id in the consumer configuration."}));
  }
  auto cluster = client_cluster(properties, session);
  if (cluster) return ShareClientSettings{*std::move(cluster), *std::move(consumer)};
  const JavaError error = client_not_constructed("consumer", cluster.error());
  return error.cause ? with_cause(not_constructed, *error.cause) : error;
}

Tried<void> check_subscribed_topic(std::string_view topic) {
  if (!trim_characters(topic, " \t\r\n").empty()) return {};
  return illegal_argument("Topic collection to subscribe to cannot contain null or empty topic");
}

ShareConsumerLog::ShareConsumerLog(Session& session, const ShareClientSettings& settings)
    : LoggingConnections(session, fmt::format("ShareConsumer clientId={}, groupId={}", settings.cluster.client_id,
                                              session.err.one_line(settings.consumer.common.group.group_id))),
      session_(session),
      metadata_(session, who()) {}

void ShareConsumerLog::log(Level level, std::string_view text) {
  log_line(session_, level, fmt::format("[{}] {}", who(), session_.err.one_line(text)));
  session_.err.flush();
}

void ShareConsumerLog::metadata_errors(std::int32_t correlation_id, const std::vector<client::TopicMistake>& errors) {
  metadata_.on_response(correlation_id, errors);
}

void ShareConsumerLog::member_failed(const client::MemberIdentity& member, const client::Failure& failure) {
  const std::string reason = failure.code == protocol::ErrorCode::UNSUPPORTED_VERSION
                                 ? "unsupported version"
                                 : heartbeat_failure_reason(member, failure.code);
  log(Level::error, fmt::format("ShareGroupHeartbeatRequest failed due to {}: {}", reason, failure.message));
  log(Level::error, fmt::format("Member {} with epoch {} transitioned to fatal state", member.member_id, member.epoch));
}

void ShareConsumerLog::read_denied(const TopicPartition& partition) {
  log(Level::warn, fmt::format("Not authorized to read from partition {}.", partition.to_string()));
}

void ShareConsumerLog::acknowledgements_failed(std::int32_t node, const client::Failure& failure) {
  log(Level::warn,
      fmt::format("Broker {} did not confirm some acknowledgements, so their records may be delivered again: {}", node,
                  failure.message));
}

ShareClient::ShareClient(ShareClientSettings settings, const std::string& topic, Session& session)
    : log(session, settings),
      consumer(std::move(settings.cluster), std::move(settings.consumer), {topic}, session.clock, session.random, log) {
}

}  // namespace cordwood::cli
