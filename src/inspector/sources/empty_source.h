// A source without data, for a stopped broker whose directories cannot be read.
#pragma once

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "inspector/sources/source.h"

namespace cordwood::inspector {

class EmptySource final : public Source {
 public:
  // `reason` is the only warning of about(), and the error of every lookup.
  EmptySource(NodeId node_id, std::string reason) : node_id_(node_id), reason_(std::move(reason)) {}

  api::Mode mode() const override { return api::Mode::directory; }
  api::About about() override { return {.mode = mode(), .node_id = node_id_.value, .warnings = {reason_}}; }
  Placement placement() override { return {std::make_shared<const broker::metadata::Image>(), node_id_, true}; }
  api::BrokerSettings broker_settings() override { return {.limits = reason_}; }
  std::shared_ptr<const TopicTable> topics() override { return std::make_shared<const TopicTable>(); }
  std::string cleanup_policy(const std::string& /*topic*/) override { return "none"; }
  Result<api::Topic> topic(const std::string& /*name*/) override { return absent(); }
  Result<PartitionAt> partition(const TopicPartition& /*partition*/) override { return absent(); }
  Result<TopicShape> shape(const std::string& /*topic*/) override { return absent(); }
  Result<PartitionAt> partition_files(const TopicPartition& /*partition*/) override { return absent(); }
  std::shared_ptr<const storage::PartitionLog> log(const TopicPartition& /*partition*/) override { return nullptr; }
  PartitionBounds bounds(const TopicPartition& /*partition*/) override { return {}; }
  std::vector<storage::RetentionVerdict> retention(const TopicPartition& /*partition*/, TimestampMs /*now*/) override {
    return {};
  }
  Result<std::vector<GroupFacts>> groups() override { return std::vector<GroupFacts>(); }
  Result<GroupFacts> group(const std::string& /*name*/) override { return absent(); }
  TransactionalIds transactional_ids(const TransactionFilter& /*is_wanted*/) override { return {}; }
  std::optional<broker::transactions::TransactionView> transaction(const std::string& /*id*/) override { return {}; }
  OpenTransactions open_transactions() override { return {}; }
  std::optional<api::PartitionTick> partition_tick(const TopicPartition& /*partition*/) override { return {}; }

 private:
  Error absent() const { return {Errc::not_found, reason_}; }

  const NodeId node_id_;
  const std::string reason_;
};

}  // namespace cordwood::inspector
