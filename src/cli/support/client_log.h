// cli/support/client_log.h — what producers and consumers of the commands log, as Kafka's log it.
#pragma once

#include <string>
#include <vector>

#include "cli/support/admin_client.h"
#include "cli/support/metadata_log.h"
#include "command/session.h"
#include "client/consumer/consumer.h"
#include "client/producer/producer.h"

namespace cordwood::cli {

// A listener that passes the events of its connections to a ConnectionLog.
template <class Listener>
class LoggingConnections : public Listener {
 public:
  LoggingConnections(Session& session, const std::string& who) : connections_(session, who, ConnectionLog::Bootstrap::told) {}
  void cannot_connect(const client::Node& node, const std::string& address) override { connections_.cannot_connect(node, address); }
  void unresolvable(const client::HostPort& server) override { connections_.unresolvable(server); }
  void authentication_failed(const client::Node& node, const std::string& address, const client::Failure& failure,
                             const std::string& tls_cause) override {
    connections_.authentication_failed(node, address, failure, tls_cause);
  }
  void tls_handshake_ended(const client::Node& node, const std::string& address) override {
    connections_.tls_handshake_ended(node, address);
  }
  void hint(const std::string& text) override { connections_.hint(text); }

 protected:
  const std::string& who() const { return connections_.who(); }

 private:
  ConnectionLog connections_;
};

class ProducerLog final : public LoggingConnections<client::ProducerListener> {
 public:
  ProducerLog(Session& session, const std::string& client_id);
  void metadata_mistakes(std::int32_t correlation_id, const std::vector<client::TopicMistake>& mistakes) override;
  void will_retry(const TopicPartition& partition, const client::Failure& failure, std::int32_t attempts_left) override;
  void aborting_batches(const client::Failure& failure) override;

 private:
  Session& session_;
  MetadataLog metadata_;
};

class ConsumerLog : public LoggingConnections<client::ConsumerListener> {
 public:
  ConsumerLog(Session& session, const std::string& client_id, const std::string& group_id);
  void metadata_mistakes(std::int32_t correlation_id, const std::vector<client::TopicMistake>& mistakes) override;
  void member_failed(const client::MemberIdentity& member, const client::Failure& failure) override;
  void read_denied(const TopicPartition& partition) override;
  void fetch_failed(const TopicPartition& partition, Offset offset) override;
  void commit_denied(const client::Failure& failure) override;
  void poll_interval_exceeded() override;
  void position_reset(const TopicPartition&, Offset) override {}
  void partitions_assigned(const std::vector<TopicPartition>&) override {}
  void partitions_revoked(const std::vector<TopicPartition>&) override {}

 private:
  Session& session_;
  MetadataLog metadata_;
};

// How Java's consumer words the reason for a fatal heartbeat error.
std::string heartbeat_failure_reason(const client::MemberIdentity& member, protocol::ErrorCode code);

// Java's lines for what became of a record: "class: message", and one more for its cause.
std::string java_lines(const client::Delivery& delivery);

}  // namespace cordwood::cli
