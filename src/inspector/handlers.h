// inspector/handlers.h — the endpoints: each finds its data in the Source and has a view made of it.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "base/clock.h"
#include "inspector/actions.h"
#include "inspector/api.h"
#include "inspector/cluster/peers.h"
#include "inspector/demos/demos.h"
#include "inspector/rate_history.h"
#include "inspector/search/scan_cursors.h"
#include "inspector/sources/source.h"
#include "inspector/storage_view.h"

namespace cordwood::inspector {

class PartitionChecks;
class SegmentMaps;

// What a running broker has measured over time. Both members are empty for a directory.
struct Measurements {
  const RateHistory* rates = nullptr;
  std::function<node::StorageUsage()> storage;
};

struct ClusterAccess {
  Peers peers;
  bool can_control = false;  // whether brokers may be stopped and started
};

// Threads: any, several at once.
class SourceHandlers final : public api::Handlers {
 public:
  // `actions` is null where nothing may be changed, and `decoder` where nothing is decoded. All must outlive it.
  SourceHandlers(Source& source, Actions* actions, const Clock& clock, std::string version, Measurements measurements = {},
                 ClusterAccess cluster = {}, const decoding::Decoder* decoder = nullptr);
  ~SourceHandlers() override;

  Result<api::About> about(const api::AboutQuery& query) override;
  Result<api::Cluster> cluster(const api::ClusterQuery& query) override;
  Result<api::Replication> replication(const api::ReplicationQuery& query) override;
  Result<api::PartitionLocation> location(const api::LocationQuery& query) override;
  Result<api::Integrity> integrity(const api::IntegrityQuery& query) override;
  Result<api::Done> control_broker(const api::ControlBrokerQuery& query, const api::BrokerControl& body) override;
  Result<api::TopicPage> topics(const api::TopicsQuery& query) override;
  Result<api::Topic> topic(const api::TopicQuery& query) override;
  Result<api::Partition> partition(const api::PartitionQuery& query) override;
  Result<api::SegmentMap> segment_map(const api::SegmentMapQuery& query) override;
  Result<api::Batch> batch(const api::BatchQuery& query) override;
  Result<api::IndexPage> index(const api::IndexQuery& query) override;
  Result<api::RecordPage> records(const api::RecordsQuery& query) override;
  Result<api::Tiers> tiers(const api::TiersQuery& query) override;
  Result<api::RemoteSegmentPage> remote_segments(const api::RemoteSegmentsQuery& query) override;
  Result<api::Lookup> lookup(const api::LookupQuery& query) override;
  Result<api::Retention> retention(const api::RetentionQuery& query) override;
  Result<api::Compaction> compaction(const api::CompactionQuery& query) override;
  Result<api::CompactionPreview> compaction_keys(const api::CompactionKeysQuery& query) override;
  Result<api::Life> life(const api::LifeQuery& query) override;
  Result<api::GroupPage> groups(const api::GroupsQuery& query) override;
  Result<api::Group> group(const api::GroupQuery& query) override;
  Result<api::OpenTransactionPage> open_transactions(const api::OpenTransactionsQuery& query) override;
  Result<api::TransactionPage> transactions(const api::TransactionsQuery& query) override;
  Result<api::Transaction> transaction(const api::TransactionQuery& query) override;
  Result<api::Done> produce(const api::ProduceQuery& query, const api::ProduceBody& body) override;
  Result<api::Done> add_partitions(const api::AddPartitionsQuery& query, const api::PartitionCount& body) override;
  Result<api::Done> reset_offsets(const api::ResetOffsetsQuery& query, const api::OffsetReset& body) override;
  Result<api::ResetPreview> preview_reset(const api::PreviewResetQuery& query, const api::OffsetReset& body) override;
  Result<api::Done> delete_group(const api::DeleteGroupQuery& query, const api::GroupDeletion& body) override;
  Result<api::EmptiedTopic> empty_topic(const api::EmptyTopicQuery& query, const api::RecordDeletion& body) override;
  Result<api::AclPage> acls(const api::AclsQuery& query) override;
  Result<api::BrokerSettings> broker_settings(const api::BrokerSettingsQuery& query) override;
  Result<api::Done> maintain(const api::MaintainQuery& query, const api::Maintenance& body) override;
  Result<api::Storage> storage(const api::StorageQuery& query) override;
  Result<api::RateSeries> rates(const api::RatesQuery& query) override;
  Result<api::MatchPage> search(const api::SearchQuery& query) override;
  Result<api::MatchPage> follow(const api::FollowQuery& query) override;
  Result<api::Done> create_topic(const api::CreateTopicQuery& query, const api::NewTopic& body) override;
  Result<api::Done> delete_topic(const api::DeleteTopicQuery& query, const api::TopicDeletion& body) override;
  Result<api::Done> change_settings(const api::ChangeSettingsQuery& query, const api::SettingChanges& body) override;
  Result<api::SettingsPreview> preview_settings(const api::PreviewSettingsQuery& query, const api::SettingChanges& body) override;
  Result<api::DemoList> demos(const api::DemosQuery& query) override;
  Result<api::Demo> demo(const api::DemoQuery& query) override;
  Result<api::Playground> playground(const api::PlaygroundQuery& query) override;

 private:
  Result<PartitionAt> find(const std::string& topic, std::int64_t partition);

  Source& source_;
  Actions* const actions_;
  const Clock& clock_;
  const std::string version_;
  std::unique_ptr<SegmentMaps> maps_;
  std::unique_ptr<PartitionChecks> checks_;
  Demos demos_;
  const Measurements measurements_;
  const ClusterAccess cluster_;
  const decoding::Decoder* const decoder_;
  ScanCursors scans_;
};

}  // namespace cordwood::inspector
