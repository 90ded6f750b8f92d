// The share consumer of kafka-console-share-consumer and kafka-share-consumer-perf-test: its properties and its log.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "cli/support/client_log.h"
#include "cli/support/java_error.h"
#include "client/share/share_consumer.h"
#include "command/options.h"
#include "command/session.h"

namespace cordwood::cli {

// The properties in the file that `option` names, or none.
Tried<Properties> read_properties_option(const Options& options, std::string_view option, Session& session);
// The KEY=VALUE pairs of a repeatable option.
Tried<Properties> read_pairs_option(const Options& options, std::string_view option);

struct ShareClientSettings {
  client::ClusterOptions cluster;
  client::ShareConsumerOptions consumer;
};

// Fails as the constructor of Kafka's share consumer does. `session` must outlive the result.
Tried<ShareClientSettings> share_client_settings(Properties properties, Session& session);
// Rejects a blank name, as subscribing does in Kafka.
Tried<void> check_subscribed_topic(std::string_view topic);

class ShareConsumerLog final : public LoggingConnections<client::ShareConsumerListener> {
 public:
  ShareConsumerLog(Session& session, const ShareClientSettings& settings);
  void metadata_errors(std::int32_t correlation_id, const std::vector<client::TopicMistake>& errors) override;
  void member_failed(const client::MemberIdentity& member, const client::Failure& failure) override;
  void read_denied(const TopicPartition& partition) override;
  void acknowledgements_failed(std::int32_t node, const client::Failure& failure) override;

 private:
  void log(Level level, std::string_view text);

  Session& session_;
  MetadataLog metadata_;
};

struct ShareClient {
  ShareClient(ShareClientSettings settings, const std::string& topic, Session& session);
  ShareConsumerLog log;
  client::ShareConsumer consumer;
};

}  // namespace cordwood::cli
