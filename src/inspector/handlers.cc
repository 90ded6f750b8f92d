#include "inspector/handlers.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <numeric>

#include "base/text/strings.h"
#include "broker/metadata/topic_name.h"
#include "inspector/actions/empty_topic.h"
#include "inspector/actions/group_actions.h"
#include "inspector/cluster/cluster_view.h"
#include "inspector/cluster/integrity_view.h"
#include "inspector/cluster/location_view.h"
#include "inspector/cluster/replication_view.h"
#include "inspector/demos/playground.h"
#include "inspector/group_view.h"
#include "inspector/paging.h"
#include "inspector/reading/readers.h"
#include "inspector/search/record_page.h"
#include "inspector/settings/acl_view.h"
#include "inspector/sources/group_facts.h"
#include "inspector/sources/share_progress.h"
#include "inspector/tiers/tiers_view.h"
#include "inspector/transaction_views.h"
#include "inspector/views/partition_checks.h"
#include "inspector/views/segment_maps.h"
#include "inspector/views/views.h"

namespace cordwood::inspector {
namespace {

// Partitions whose retention is asked for in one answer about groups.
constexpr std::size_t kMostRetentionsAsked = 500;

Error refused() { return {Errc::unsupported, "this inspector is read-only"}; }

// Those whose name contains the search, in order, as their places.
template <class Item>
std::vector<std::size_t> matching(const std::vector<Item>& items, const std::optional<std::string>& search) {
  const std::string wanted = to_ascii_lower(search.value_or(""));
  std::vector<std::size_t> found;
  for (std::size_t i = 0; i < items.size(); ++i) {
    if (wanted.empty() || to_ascii_lower(items[i].name).find(wanted) != std::string::npos) found.push_back(i);
  }
  return found;
}

std::optional<std::int64_t> group_coordinator(const Placement& placement, const std::string& group) {
  const std::optional<NodeId> coordinator = placement.coordinator_of(broker::metadata::kConsumerOffsets, group);
  return coordinator ? std::optional<std::int64_t>(coordinator->value) : std::nullopt;
}

// The positions of groups as the list and the page of one group show them. Of a partition that several groups read, the verdicts
// of retention are made once.
class Positions {
 public:
  Positions(Source& source, TimestampMs now) : source_(source), now_(now) {}

  api::GroupOffset view(const GroupCommit& commit) {
    const PartitionBounds bounds = source_.consumer_bounds(commit.partition);
    const bool lags = bounds.log_end && commit.offset < *bounds.log_end;
    return view_offset(commit, bounds, lags ? verdicts_of(commit.partition) : unknown_, now_);
  }

  api::SharePartition view(api::SharePartition partition) {
    const PartitionId number{static_cast<std::int32_t>(partition.partition)};
    add_log_bounds(partition, source_.consumer_bounds({partition.topic, number}));
    return partition;
  }

 private:
  const std::vector<storage::RetentionVerdict>& verdicts_of(const TopicPartition& partition) {
    const auto known = verdicts_.find(partition);
    if (known != verdicts_.end()) return known->second;
    if (verdicts_.size() >= kMostRetentionsAsked) return unknown_;
    return verdicts_.emplace(partition, source_.retention(partition, now_)).first->second;
  }

  Source& source_;
  const TimestampMs now_;
  std::map<TopicPartition, std::vector<storage::RetentionVerdict>> verdicts_;
  const std::vector<storage::RetentionVerdict> unknown_;
};

}  // namespace

SourceHandlers::SourceHandlers(Source& source, Actions* actions, const Clock& clock, std::string version, Measurements measurements,
                               ClusterAccess cluster, const decoding::Decoder* decoder)
    : source_(source), actions_(actions), clock_(clock), version_(std::move(version)), maps_(std::make_unique<SegmentMaps>(clock)),
      checks_(std::make_unique<PartitionChecks>()), measurements_(std::move(measurements)), cluster_(cluster), decoder_(decoder),
      scans_(source, clock, decoder) {}

SourceHandlers::~SourceHandlers() = default;

Result<PartitionAt> SourceHandlers::find(const std::string& topic, std::int64_t partition) {
  const TopicPartition name = TRY(partition_named(topic, partition));
  return source_.partition(name);
}

Result<api::About> SourceHandlers::about(const api::AboutQuery&) {
  api::About about = source_.about();
  about.version = version_;
  about.actions = actions_ != nullptr;
  about.now_ms = clock_.now().value;
  about.in_cluster = cluster_.peers.cluster != nullptr || source_.placement().in_cluster;
  about.local_cluster = cluster_.peers.cluster != nullptr;
  return about;
}

Result<api::Cluster> SourceHandlers::cluster(const api::ClusterQuery& query) {
  const Page page = TRY(page_of(query.from, query.limit));
  api::Cluster shown = view_cluster(source_.placement(), cluster_.peers, page);
  shown.can_control = cluster_.can_control;
  return shown;
}

Result<api::Replication> SourceHandlers::replication(const api::ReplicationQuery& query) {
  const TopicPartition name = TRY(partition_named(query.topic, query.partition));
  return view_replication(source_, cluster_.peers, name, clock_);
}

Result<api::PartitionLocation> SourceHandlers::location(const api::LocationQuery& query) {
  const TopicPartition name = TRY(partition_named(query.topic, query.partition));
  return view_location(source_, cluster_.peers, name, clock_);
}

Result<api::Integrity> SourceHandlers::integrity(const api::IntegrityQuery& query) {
  const Page page = TRY(page_of(query.from, query.limit));
  return view_integrity(source_, cluster_.peers, page);
}

Result<api::Done> SourceHandlers::control_broker(const api::ControlBrokerQuery& query, const api::BrokerControl& body) {
  if (cluster_.peers.cluster != nullptr && !cluster_.can_control) return refused();
  return request_broker_action(cluster_.peers, query.broker, body.action);
}

Result<api::TopicPage> SourceHandlers::topics(const api::TopicsQuery& query) {
  const Page page = TRY(page_of(query.from, query.limit));
  const auto table = source_.topics();
  std::vector<std::size_t> found = matching(table->topics, query.search);
  const auto largest_first = [&](auto key) {
    std::ranges::stable_sort(found, [&](std::size_t a, std::size_t b) { return key(table->topics[a]) > key(table->topics[b]); });
  };
  switch (query.order.value_or(api::TopicOrder::name)) {
    case api::TopicOrder::name: break;
    case api::TopicOrder::size: largest_first([](const TopicFacts& facts) { return facts.size_bytes; }); break;
    case api::TopicOrder::records: largest_first([](const TopicFacts& facts) { return facts.records; }); break;
    case api::TopicOrder::rate: largest_first([](const TopicFacts& facts) { return facts.bytes_per_second.value_or(0); }); break;
  }
  std::ranges::stable_partition(found, [&](std::size_t i) { return !table->topics[i].internal; });
  api::TopicPage answer;
  answer.total = static_cast<std::int64_t>(table->topics.size());
  answer.matching = static_cast<std::int64_t>(found.size());
  for (std::size_t i = page.from; i < found.size() && answer.rows.size() < page.limit; ++i) {
    const TopicFacts& facts = table->topics[found[i]];
    api::TopicRow& row = answer.rows.emplace_back();
    row.name = facts.name;
    if (facts.topic_id) row.topic_id = facts.topic_id->to_string();
    row.internal = facts.internal;
    row.partitions = facts.partitions;
    row.records = facts.records;
    row.size_bytes = facts.size_bytes;
    row.cleanup_policy = source_.cleanup_policy(facts.name);
    row.records_per_second = facts.records_per_second;
    row.bytes_per_second = facts.bytes_per_second;
    row.problems = facts.problems;
    row.remote_partitions = facts.remote_partitions;
    row.uncounted_partitions = facts.uncounted_partitions.value_or(facts.remote_partitions);
    row.remote_storage_bytes = facts.remote_storage_bytes;
  }
  const std::size_t next = page.from + answer.rows.size();
  if (!answer.rows.empty() && next < found.size()) answer.next = static_cast<std::int64_t>(next);
  return answer;
}

Result<api::Topic> SourceHandlers::topic(const api::TopicQuery& query) {
  api::Topic shown = TRY(source_.topic(query.topic));
  if (source_.placement().in_cluster) add_follower_lag(cluster_.peers, shown);
  return shown;
}

Result<api::Partition> SourceHandlers::partition(const api::PartitionQuery& query) {
  const PartitionAt at = TRY(find(query.topic, query.partition));
  api::Partition partition = TRY(view_partition(at, query, {*maps_, *checks_}, clock_.now()));
  if (at.log) partition.open_transactions = view_open_transactions_in(source_, *at.log);
  if (cluster_.peers.own != nullptr) partition.integrity = view_replica_integrity(*cluster_.peers.own, at.partition);
  if (!at.is_live) partition.integrity = view_saved_integrity(source_, at.partition);
  return partition;
}

Result<api::SegmentMap> SourceHandlers::segment_map(const api::SegmentMapQuery& query) {
  const PartitionAt at = TRY(find(query.topic, query.partition));
  return view_segment_map(at, query, *maps_);
}

Result<api::Batch> SourceHandlers::batch(const api::BatchQuery& query) {
  const PartitionAt at = TRY(find(query.topic, query.partition));
  return view_batch(at, query, decoder_);
}

Result<api::IndexPage> SourceHandlers::index(const api::IndexQuery& query) {
  const PartitionAt at = TRY(find(query.topic, query.partition));
  return view_index(at, query);
}

Result<api::RecordPage> SourceHandlers::records(const api::RecordsQuery& query) {
  const TopicPartition name = TRY(partition_named(query.topic, query.partition));
  TRY(check_records_query(query));
  api::RecordPage page;
  const auto read_page = [&](PartitionReader& reader) -> Result<void> {
    page = TRY(view_records(reader, query, clock_, decoder_));
    return {};
  };
  TRY(read_partition(source_, name, clock_, read_page));
  return page;
}

Result<api::Tiers> SourceHandlers::tiers(const api::TiersQuery& query) {
  const PartitionAt at = TRY(find(query.topic, query.partition));
  return view_tiers(at, query, clock_.now());
}

Result<api::RemoteSegmentPage> SourceHandlers::remote_segments(const api::RemoteSegmentsQuery& query) {
  const Page page = TRY(page_of(query.from, query.limit));
  const PartitionAt at = TRY(find(query.topic, query.partition));
  return view_remote_segments(at, page);
}

Result<api::Lookup> SourceHandlers::lookup(const api::LookupQuery& query) {
  const PartitionAt at = TRY(find(query.topic, query.partition));
  return view_lookup(at, query, clock_);
}

Result<api::Retention> SourceHandlers::retention(const api::RetentionQuery& query) {
  const PartitionAt at = TRY(find(query.topic, query.partition));
  return view_retention(at, query, clock_.now());
}

Result<api::Compaction> SourceHandlers::compaction(const api::CompactionQuery& query) {
  const PartitionAt at = TRY(find(query.topic, query.partition));
  return view_compaction(at, query, clock_.now());
}

Result<api::CompactionPreview> SourceHandlers::compaction_keys(const api::CompactionKeysQuery& query) {
  const PartitionAt at = TRY(find(query.topic, query.partition));
  return view_compaction_keys(at, query, clock_.now(), decoder_);
}

Result<api::Life> SourceHandlers::life(const api::LifeQuery& query) {
  const PartitionAt at = TRY(find(query.topic, query.partition));
  api::Life shown = TRY(view_life(at, query, clock_.now(), decoder_));
  if (at.replicas.size() < 2) return shown;
  const auto watermark = std::ranges::find(shown.steps, api::LifeStage::high_watermark, &api::LifeStep::stage);
  const Result<api::Replication> replicas = view_replication(source_, cluster_.peers, at.partition, clock_);
  if (!replicas || watermark == shown.steps.end()) return shown;
  const Commit commit = watermark->done ? Commit::known : Commit::pending;
  shown.steps.insert(watermark, replication_step(*replicas, source_.placement().self, Offset{query.offset}, commit));
  return shown;
}

Result<api::GroupPage> SourceHandlers::groups(const api::GroupsQuery& query) {
  const Page page = TRY(page_of(query.from, query.limit));
  std::vector<GroupFacts> all = TRY(source_.groups());
  if (query.topic) {
    for (GroupFacts& group : all) std::erase_if(group.commits, [&](const GroupCommit& commit) { return commit.partition.topic != *query.topic; });
    for (GroupFacts& group : all) {
      std::erase_if(group.share_partitions, [&](const api::SharePartition& one) { return one.topic != *query.topic; });
    }
    std::erase_if(all, [](const GroupFacts& group) { return group.commits.empty() && group.share_partitions.empty(); });
  }
  const std::vector<std::size_t> found = matching(all, query.search);
  const TimestampMs now = clock_.now();
  const Placement placement = source_.placement();
  api::GroupPage answer;
  answer.warnings = source_.group_warnings();
  answer.total = static_cast<std::int64_t>(found.size());
  Positions positions(source_, now);
  for (std::size_t i = page.from; i < found.size() && answer.rows.size() < page.limit; ++i) {
    const GroupFacts& facts = all[found[i]];
    api::GroupRow& row = answer.rows.emplace_back();
    row.name = facts.name;
    row.type = facts.type;
    row.state = facts.state;
    row.protocol = facts.protocol_type;
    row.assignor = facts.assignor;
    row.members = facts.member_count;
    row.partitions = static_cast<std::int64_t>(facts.commits.size() + facts.share_partitions.size());
    std::optional<std::int64_t> lag;
    for (const GroupCommit& commit : facts.commits) {
      const api::GroupOffset offset = positions.view(commit);
      if (offset.lag) lag = lag.value_or(0) + *offset.lag;
      if (offset.warned) ++row.warnings;
      if (offset.standing == api::OffsetStanding::remote) ++row.remote_partitions;
    }
    for (const api::SharePartition& stored : facts.share_partitions) {
      const api::SharePartition partition = positions.view(stored);
      if (partition.lag) lag = lag.value_or(0) + *partition.lag;
      if (!partition.log_end) ++row.remote_partitions;
    }
    row.lag = lag;
    row.coordinator = group_coordinator(placement, facts.name);
  }
  const std::size_t next = page.from + answer.rows.size();
  if (!answer.rows.empty() && next < found.size()) answer.next = static_cast<std::int64_t>(next);
  return answer;
}

Result<api::Group> SourceHandlers::group(const api::GroupQuery& query) {
  const GroupFacts facts = TRY(source_.group(query.group));
  const TimestampMs now = clock_.now();
  api::Group group;
  group.name = facts.name;
  group.type = facts.type;
  group.state = facts.state;
  group.protocol = facts.protocol_type;
  group.assignor = facts.assignor;
  group.generation = facts.generation;
  group.assignment_epoch = facts.assignment_epoch;
  group.leader = facts.leader;
  group.coordinator = group_coordinator(source_.placement(), facts.name);
  group.pending_offsets = view_pending_offsets(source_, facts.pending_offsets);
  std::map<TopicPartition, std::string> readers;
  for (const GroupMember& member : facts.members) {
    api::Member& shown = group.members.emplace_back();
    shown.id = member.id;
    shown.instance = member.instance_id;
    shown.client_id = member.client_id;
    shown.host = member.host;
    shown.assignment = group_by_topic(member.assignment);
    shown.consumer = member.consumer;
    shown.share = member.share;
    shown.streams = member.streams;
    for (const TopicPartition& partition : member.assignment) readers[partition] = member.id;
  }
  Positions positions(source_, now);
  for (const GroupCommit& commit : facts.commits) {
    api::GroupOffset& shown = group.offsets.emplace_back(positions.view(commit));
    const auto reader = readers.find(commit.partition);
    if (reader != readers.end()) shown.member = reader->second;
  }
  for (const api::SharePartition& one : facts.share_partitions) group.share_partitions.push_back(positions.view(one));
  group.topology = facts.topology;
  return group;
}

Result<api::OpenTransactionPage> SourceHandlers::open_transactions(const api::OpenTransactionsQuery& query) {
  const Page page = TRY(page_of(query.from, query.limit));
  return view_open_transactions(source_, page);
}

Result<api::TransactionPage> SourceHandlers::transactions(const api::TransactionsQuery& query) {
  const Page page = TRY(page_of(query.from, query.limit));
  return view_transactions(source_, query.search.value_or(""), page, clock_.now());
}

Result<api::Transaction> SourceHandlers::transaction(const api::TransactionQuery& query) {
  Result<api::Transaction> shown = view_transaction(source_, query.id, clock_.now());
  if (shown || cluster_.peers.cluster != nullptr) return shown;
  const Placement placement = source_.placement();
  const std::optional<NodeId> coordinator = placement.coordinator_of(broker::metadata::kTransactionState, query.id);
  if (!coordinator || *coordinator == placement.self) return shown;
  return Error{Errc::not_found,
               fmt::format("broker {} coordinates the transactional id '{}'; see its inspector", coordinator->value, query.id)};
}

Result<api::Done> SourceHandlers::produce(const api::ProduceQuery& query, const api::ProduceBody& body) {
  if (actions_ == nullptr) return refused();
  return actions_->produce(query, body);
}

Result<api::Done> SourceHandlers::add_partitions(const api::AddPartitionsQuery& query, const api::PartitionCount& body) {
  if (actions_ == nullptr) return refused();
  return actions_->add_partitions(query, body);
}

Result<api::Done> SourceHandlers::reset_offsets(const api::ResetOffsetsQuery& query, const api::OffsetReset& body) {
  if (actions_ == nullptr) return refused();
  return reset_group_offsets(actions_->context(source_), query.group, body);
}

Result<api::ResetPreview> SourceHandlers::preview_reset(const api::PreviewResetQuery& query, const api::OffsetReset& body) {
  if (actions_ == nullptr) return refused();
  return preview_offset_reset(actions_->context(source_), query.group, body);
}

Result<api::Done> SourceHandlers::delete_group(const api::DeleteGroupQuery& query, const api::GroupDeletion& body) {
  if (actions_ == nullptr) return refused();
  return delete_idle_group(actions_->context(source_), query.group, body);
}

Result<api::EmptiedTopic> SourceHandlers::empty_topic(const api::EmptyTopicQuery& query, const api::RecordDeletion& body) {
  if (actions_ == nullptr) return refused();
  return delete_all_records(actions_->context(source_), query.topic, body);
}

Result<api::AclPage> SourceHandlers::acls(const api::AclsQuery& query) {
  const Page page = TRY(page_of(query.from, query.limit));
  return view_acls(*source_.placement().image, query.search.value_or(""), page);
}

Result<api::BrokerSettings> SourceHandlers::broker_settings(const api::BrokerSettingsQuery&) { return source_.broker_settings(); }

Result<api::Done> SourceHandlers::maintain(const api::MaintainQuery& query, const api::Maintenance& body) {
  if (actions_ == nullptr) return refused();
  // For a log that is held or loading, this error says why.
  if (const Result<PartitionAt> at = find(query.topic, query.partition); !at && at.error().code == Errc::closed) return at.error();
  return actions_->maintain(query, body);
}

Result<api::Storage> SourceHandlers::storage(const api::StorageQuery&) {
  return view_storage(source_, measurements_.storage ? measurements_.storage() : storage_usage_of(source_));
}

Result<api::RateSeries> SourceHandlers::rates(const api::RatesQuery& query) {
  return measurements_.rates == nullptr ? api::RateSeries{} : measurements_.rates->series(query.topic);
}

Result<api::MatchPage> SourceHandlers::search(const api::SearchQuery& query) { return scans_.search(query); }

Result<api::MatchPage> SourceHandlers::follow(const api::FollowQuery& query) { return scans_.follow(query); }

Result<api::Done> SourceHandlers::create_topic(const api::CreateTopicQuery&, const api::NewTopic& body) {
  if (actions_ == nullptr) return refused();
  return actions_->create_topic(body);
}

Result<api::Done> SourceHandlers::delete_topic(const api::DeleteTopicQuery& query, const api::TopicDeletion& body) {
  if (actions_ == nullptr) return refused();
  return actions_->delete_topic(query, body);
}

Result<api::Done> SourceHandlers::change_settings(const api::ChangeSettingsQuery& query, const api::SettingChanges& body) {
  if (actions_ == nullptr) return refused();
  return actions_->change_settings(query, body);
}

Result<api::SettingsPreview> SourceHandlers::preview_settings(const api::PreviewSettingsQuery& query, const api::SettingChanges& body) {
  if (actions_ == nullptr) return refused();
  return actions_->preview_settings(source_, query, body);
}

Result<api::DemoList> SourceHandlers::demos(const api::DemosQuery&) { return demos_.list(); }

Result<api::Demo> SourceHandlers::demo(const api::DemoQuery& query) { return demos_.run(query.name); }

Result<api::Playground> SourceHandlers::playground(const api::PlaygroundQuery& query) {
  return replay_playground(query);
}

}  // namespace cordwood::inspector
