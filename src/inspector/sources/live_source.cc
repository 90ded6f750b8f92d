#include "inspector/sources/live_source.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>

#include "broker/config.h"
#include "broker/configs/listeners.h"
#include "broker/configs/security/listener_settings.h"
#include "broker/configs/topic_configs.h"
#include "broker/integrity/integrity_report.h"
#include "broker/metadata/topic_name.h"
#include "broker/replication_health.h"
#include "broker/role/cluster_role.h"
#include "inspector/cluster/coordinator_coverage.h"
#include "inspector/cluster/integrity_view.h"
#include "inspector/cluster/leader_counts.h"
#include "inspector/settings/broker_settings_view.h"
#include "inspector/settings/retention_interval.h"
#include "inspector/sources/group_facts.h"
#include "inspector/sources/share_progress.h"
#include "inspector/sources/settings_text.h"
#include "inspector/tiers/live_tier.h"
#include "inspector/tiers/tier_retention.h"

namespace cordwood::inspector {
namespace {

constexpr DurationMs kTableAge{200};
constexpr DurationMs kMaxTableAge{2'000};
constexpr DurationMs kRateWindow{2'000};
constexpr DurationMs kSampleDistance{200};
// Samples that are further apart say nothing of now.
constexpr DurationMs kLongestRateWindow{6'000};

// The log of the metadata: no topic of the image, and no partition of the table.
bool is_metadata(const TopicPartition& name) { return name.topic == kClusterMetadata && name.partition == PartitionId{0}; }

// Returns what a client needs as bootstrap.servers: the advertised address of the first listener.
std::string bootstrap_address_of(const broker::Config& config) {
  broker::ListenerAddress address = config.listeners.front();
  if (config.advertised_listeners) {
    const auto advertised = std::ranges::find(*config.advertised_listeners, address.name, &broker::ListenerAddress::name);
    if (advertised != config.advertised_listeners->end()) {
      address.host = advertised->host;
      if (advertised->port != 0) address.port = advertised->port;
    }
  }
  if (address.host == "0.0.0.0" || address.host == "::") address.host.clear();
  return address.host.contains(':') ? fmt::format("[{}]:{}", address.host, address.port) : fmt::format("{}:{}", address.host, address.port);
}

api::ListenerSecurity view_listener_security(const broker::View& view, const broker::ListenerAddress& listener) {
  api::ListenerSecurity shown{.name = listener.name, .protocol = listener.protocol};
  if (protocol::uses_sasl(broker::configs::security_protocol_of(listener))) {
    shown.mechanisms = broker::listener_settings(view.config(), view.image().get(), listener.name).list("sasl.enabled.mechanisms");
  }
  return shown;
}

PartitionBounds bounds_of_log(const storage::PartitionLog& log) {
  return {log.log_start_offset(), log.high_watermark(), log.last_stable_offset()};
}

// Sorts by name. While a coordinator moves, two brokers may list the same group or transactional id.
template <class Item, class Name>
void keep_one_of_each(std::vector<Item>& items, Name name) {
  std::ranges::stable_sort(items, {}, name);
  items.erase(std::ranges::unique(items, {}, name).begin(), items.end());
}

// Returns why the replica's log is closed, if that is for a repair.
std::optional<std::string> why_held(const broker::View& view, const TopicPartition& name) {
  const std::optional<broker::ReplicaReport> replica = broker::IntegrityReport(view).find(name);
  return replica && broker::is_held(replica->state) ? std::optional(explain_replica(*replica)) : std::nullopt;
}

RateMeter::Counts counts_of(const broker::Partition& partition) {
  const broker::Partition::Traffic traffic = partition.traffic();
  return {traffic.records_in, traffic.bytes_in};
}

}  // namespace

const TopicFacts* TopicTable::find(std::string_view name) const {
  const auto at = std::ranges::lower_bound(topics, name, {}, [](const TopicFacts& one) { return std::string_view(one.name); });
  return at == topics.end() || at->name != name ? nullptr : &*at;
}

void RateMeter::add(MonotonicNs now, Sample sample) {
  if (!taken_.empty() && now - taken_.back().at < to_ns(kSampleDistance)) return;
  while (!taken_.empty() && now - taken_.front().at > to_ns(kLongestRateWindow)) taken_.pop_front();
  // One that is as old as the window stays, so that there is always one to compare with.
  while (taken_.size() > 1 && now - taken_[1].at >= to_ns(kRateWindow)) taken_.pop_front();
  taken_.push_back({now, std::move(sample)});
}

const RateMeter::Taken* RateMeter::base(MonotonicNs now) const {
  for (const Taken& taken : taken_) {
    if (now - taken.at <= to_ns(kLongestRateWindow) && now - taken.at >= to_ns(kSampleDistance)) return &taken;
  }
  return nullptr;
}

std::optional<RateMeter::Rate> RateMeter::rate_of(const void* what, const Counts& counts, MonotonicNs now) const {
  const Taken* from = base(now);
  if (from == nullptr) return {};
  const auto at = from->sample.find(what);
  // A partition that was not there then, or one that has got the place of one that is gone.
  Counts before = at == from->sample.end() ? Counts{} : at->second;
  if (before.records > counts.records || before.bytes > counts.bytes) before = {};
  const double seconds = static_cast<double>((now - from->at).value) / 1e9;
  return Rate{static_cast<double>(counts.records - before.records) / seconds,
              static_cast<double>(counts.bytes - before.bytes) / seconds};
}

LiveSource::LiveSource(const broker::View& view, const Clock& clock, TimestampMs started, node::ClusterControl* cluster,
                       BrokerRequests* requests)
    : view_(view), clock_(clock), started_(started), peers_{&view, cluster, &view.config()}, requests_(requests) {}

Placement LiveSource::placement() { return {view_.image(), view_.config().node_id, view_.role().has_other_brokers()}; }

api::BrokerSettings LiveSource::broker_settings() { return view_broker_settings(view_.config(), *view_.image()); }

api::About LiveSource::about() {
  api::About about;
  about.mode = api::Mode::broker;
  about.cluster_id = view_.cluster_id();
  about.node_id = view_.config().node_id.value;
  for (const broker::ListenerAddress& listener : view_.config().listeners) {
    about.listeners.push_back(fmt::format("{}://{}:{}", listener.name, listener.host, listener.port));
    about.listener_security.push_back(view_listener_security(view_, listener));
  }
  about.authorizer = !broker::broker_settings(view_.config(), nullptr).text("authorizer.class.name").empty();
  if (!view_.config().listeners.empty()) about.bootstrap_server = bootstrap_address_of(view_.config());
  about.started_ms = started_.value;
  for (const broker::DirectoryTotals& totals : broker::directory_totals(view_)) {
    const storage::LogDirectory& directory = totals.directory;
    api::LogDir& shown = about.log_dirs.emplace_back();
    shown.path = directory.path;
    if (directory.meta && directory.meta->directory_id) shown.directory_id = directory.meta->directory_id->to_string();
    shown.partitions = totals.partitions;
    shown.size_bytes = totals.size_bytes;
    shown.free_bytes = totals.free_bytes;
    shown.used_bytes = totals.used_bytes;
    shown.total_bytes = totals.total_bytes;
    if (totals.inodes) {
      shown.free_inodes = totals.inodes->available;
      shown.total_inodes = totals.inodes->total;
    }
    shown.in_use = true;
    if (directory.offline) {
      shown.offline = directory.offline->message();
      about.warnings.push_back(fmt::format("{} is offline: {}", directory.path, directory.offline->message()));
    }
  }
  return about;
}

std::shared_ptr<const TopicTable> LiveSource::topics() {
  MutexLock taking(taking_mu_);
  const MonotonicNs now = clock_.monotonic();
  const auto image = view_.image();
  {
    MutexLock lock(mu_);
    // Counts may lag, but a topic must be listed as soon as it has been created.
    if (table_ && now < table_expires_ && table_image_.lock() == image) return table_;
  }
  const auto partitions = view_.partitions();
  auto table = std::make_shared<TopicTable>();
  table->taken = now;
  peers_.look_at_all([&](const broker::View& view) { table->groups += static_cast<std::int64_t>(view.group_count()); });
  for (broker::TopicTotals& totals : broker::topic_totals(view_)) {
    const bool internal = has_internal_name(totals.name);
    table->topics.push_back({std::move(totals), internal});
  }
  const MonotonicNs asked = clock_.monotonic();
  if (requests_ != nullptr) add_leader_counts(*this, clock_, *table);
  const MonotonicNs counted = clock_.monotonic();
  std::unordered_map<std::string_view, TopicFacts*> by_name;
  for (TopicFacts& facts : table->topics) by_name.emplace(facts.name, &facts);
  for (const auto& partition : partitions) {
    const auto at = view_.remote_logs() == nullptr ? by_name.end() : by_name.find(partition->name().topic);
    if (at == by_name.end() || !at->second->topic_id) continue;
    TopicFacts& facts = *at->second;
    if (const auto size = live_remote_bytes(view_, *partition->log(), *facts.topic_id)) {
      facts.remote_storage_bytes = facts.remote_storage_bytes.value_or(0) + *size;
    }
  }
  RateMeter::Sample sample;
  sample.reserve(partitions.size());
  MutexLock lock(mu_);
  for (const auto& partition : partitions) {
    const auto at = by_name.find(partition->name().topic);
    if (at == by_name.end()) continue;
    TopicFacts& facts = *at->second;
    const RateMeter::Counts counts = counts_of(*partition);
    if (const auto rate = meter_.rate_of(partition.get(), counts, counted)) {
      facts.records_per_second = facts.records_per_second.value_or(0) + rate->records_per_second;
      facts.bytes_per_second = facts.bytes_per_second.value_or(0) + rate->bytes_per_second;
    }
    sample.emplace(partition.get(), counts);
  }
  meter_.add(counted, std::move(sample));
  table_ = table;
  // The leaders of a large cluster are asked less often.
  table_expires_ = counted + std::clamp(DurationNs{10 * (counted - asked).value}, to_ns(kTableAge), to_ns(kMaxTableAge));
  table_image_ = image;
  return table;
}

std::optional<RateMeter::Rate> LiveSource::rate_of(const broker::Partition& partition) {
  MutexLock lock(mu_);
  return meter_.rate_of(&partition, counts_of(partition), clock_.monotonic());
}

std::string LiveSource::cleanup_policy(const std::string& topic) {
  if (topic == kClusterMetadata) return "none";
  const storage::LogConfig config = broker::configs::make_log_config(view_.config(), *view_.image(), topic);
  if (config.cleanup_compact) return config.cleanup_delete ? "compact,delete" : "compact";
  return config.cleanup_delete ? "delete" : "none";
}

api::PartitionState LiveSource::state_of(const TopicPartition& name, const broker::Partition* partition) const {
  if (partition == nullptr) return view_.is_loading(name) ? api::PartitionState::loading : api::PartitionState::missing;
  return partition->check_leader(-1) == protocol::ErrorCode::KAFKA_STORAGE_ERROR ? api::PartitionState::offline
                                                                                : api::PartitionState::online;
}

Result<api::Topic> LiveSource::topic(const std::string& name) {
  if (name == kClusterMetadata) return metadata_topic();
  topics();  // so that there is something to compare with when rates are wanted
  const Placement here = placement();
  const auto& image = here.image;
  const auto state = image->topic(name);
  if (!state) return Error{Errc::not_found, fmt::format("there is no topic '{}'", name)};
  api::Topic topic;
  topic.name = name;
  topic.topic_id = state->id.to_string();
  topic.internal = has_internal_name(name);
  topic.settings = settings_of(view_.config(), *image, name);
  const broker::IntegrityReport integrity(view_);
  for (const auto& [id, replicated] : state->partitions) {
    api::PartitionRow& row = topic.partitions.emplace_back();
    const TopicPartition partition_name{name, id};
    const auto partition = view_.find(partition_name);
    row.partition = id.value;
    row.state = state_of(partition_name, partition.get());
    set_replicas(row, replicated);
    if (here.in_cluster && !replicated.leader) row.problem = "it has no leader, so clients can neither write nor read";
    if (here.is_remote(replicated)) {
      row.state = api::PartitionState::remote;
      continue;
    }
    const std::optional<broker::ReplicaReport> replica = integrity.find(partition_name);
    if (replica && replica->state != broker::IntegrityState::intact) {
      row.condition = shown_condition(*replica);
      row.problem = explain_replica(*replica);
      if (broker::is_held(replica->state)) {
        row.state = api::PartitionState::held;
        continue;
      }
    }
    if (partition == nullptr) {
      row.problem = row.state == api::PartitionState::loading ? "the log is still being recovered" : "this broker has no log for it";
      continue;
    }
    const storage::PartitionLog& log = *partition->log();
    row.directory = log.directory();
    row.log_start = log.log_start_offset().value;
    row.high_watermark = log.high_watermark().value;
    row.log_end = log.log_end_offset().value;
    row.size_bytes = log.size().value;
    row.segments = static_cast<std::int64_t>(log.segments().size());
    row.remote_storage_bytes = live_remote_bytes(view_, log, state->id);
    if (!row.condition && broker::has_lost_records(log)) {
      row.problem = "corrupt data was cut from the log at startup; the readable batches are saved under damaged/";
    }
    if (row.state == api::PartitionState::offline) row.problem = "its log directory has failed";
    if (const auto rate = rate_of(*partition)) {
      row.records_per_second = rate->records_per_second;
      row.bytes_per_second = rate->bytes_per_second;
    }
  }
  add_leader_offsets(*this, clock_, topic);
  return topic;
}

// The active controller leads it. A cluster member has a copy, but is no replica, and the quorum has no ISR.
api::Topic LiveSource::metadata_topic() const {
  const auto log = view_.metadata_log();
  api::Topic topic;
  topic.name = kClusterMetadata;
  topic.topic_id = kMetadataTopicId.to_string();
  topic.internal = true;
  api::PartitionRow& row = topic.partitions.emplace_back();
  row.state = api::PartitionState::online;
  row.directory = log->directory();
  if (const std::optional<NodeId> leader = view_.quorum().leader) row.leader = leader->value;
  if (view_.role().is_own_controller()) row.replicas = row.isr = {view_.config().node_id.value};
  row.log_start = log->log_start_offset().value;
  row.high_watermark = log->high_watermark().value;
  row.log_end = log->log_end_offset().value;
  row.size_bytes = log->size().value;
  row.segments = static_cast<std::int64_t>(log->segments().size());
  return topic;
}

PartitionAt LiveSource::metadata_partition() const {
  PartitionAt at;
  at.partition = {std::string(kClusterMetadata), PartitionId{0}};
  at.topic_id = kMetadataTopicId;
  at.fs = &view_.files();
  at.is_live = true;
  at.log = view_.metadata_log();
  at.directory = at.log->directory();
  at.log_directory = io::Path(io::parent_of(at.directory));
  at.config = at.log->config();
  if (const std::optional<NodeId> leader = view_.quorum().leader) at.leader = leader->value;
  if (view_.role().is_own_controller()) at.replicas = at.isr = {view_.config().node_id.value};
  at.retention_check_interval = retention_check_interval(view_.config());
  return at;
}

Result<PartitionAt> LiveSource::partition(const TopicPartition& name) {
  if (is_metadata(name)) return metadata_partition();
  const Placement here = placement();
  const auto& image = here.image;
  const auto topic = image->topic(name.topic);
  const broker::metadata::PartitionState* state = image->partition(name);
  if (!topic || state == nullptr) return Error{Errc::not_found, fmt::format("there is no partition {}", name.to_string())};
  if (here.is_remote(*state)) return Error{Errc::not_found, fmt::format("{}: {}", name.to_string(), here.where_to_look(name))};
  const auto partition = view_.find(name);
  PartitionAt at;
  at.partition = name;
  at.topic_id = topic->id;
  at.state = state_of(name, partition.get());
  at.fs = &view_.files();
  at.is_live = true;
  if (partition != nullptr) {
    at.log = partition->log();
    at.directory = at.log->directory();
    at.log_directory = io::Path(io::parent_of(at.directory));
    at.cleaned_to = view_.cleaned_to(name);
    at.cleaner = view_.cleaner_status(name);
    at.tier = live_tier_of(view_, *at.log, topic->id, store_calls_);
  } else if (const std::optional<std::string> why = why_held(view_, name)) {
    return Error{Errc::closed, fmt::format("{}: {}", name.to_string(), *why)};
  } else {
    at.why_no_log = at.state == api::PartitionState::loading ? "the log is still being recovered" : "this broker has no log for it";
    return Error{at.state == api::PartitionState::loading ? Errc::closed : Errc::not_found,
                 fmt::format("{}: {}", name.to_string(), at.why_no_log)};
  }
  at.config = broker::configs::make_log_config(view_.config(), *image, name.topic);
  if (state->leader) at.leader = state->leader->value;
  at.leader_epoch = state->leader_epoch;
  for (const NodeId node : state->replicas) at.replicas.push_back(node.value);
  for (const NodeId node : state->isr) at.isr.push_back(node.value);
  at.topic_partitions = static_cast<std::int32_t>(topic->partitions.size());
  peers_.look_at_all([&](const broker::View& view) {
    for (broker::CommittedView& committed : view.committed_in(name)) {
      at.groups.push_back({std::move(committed.group), committed.committed, committed.committed_at});
    }
  });
  if (peers_.cluster != nullptr) keep_one_of_each(at.groups, &CommittedAt::group);
  at.settings = settings_of(view_.config(), *image, name.topic);
  at.retention_check_interval = retention_check_interval(view_.config());
  return at;
}

Result<TopicShape> LiveSource::shape(const std::string& name) {
  if (name == kClusterMetadata) return TopicShape{kMetadataTopicId, {PartitionId{0}}};
  const auto topic = view_.image()->topic(name);
  if (!topic) return Error{Errc::not_found, fmt::format("there is no topic '{}'", name)};
  TopicShape shape{topic->id, {}};
  for (const auto& [id, state] : topic->partitions) shape.partitions.push_back(id);
  return shape;
}

Result<PartitionAt> LiveSource::partition_files(const TopicPartition& name) {
  if (is_metadata(name)) return metadata_partition();
  if (const Placement here = placement(); here.is_remote(name)) return Error{Errc::not_found, here.where_to_look(name)};
  const auto topic = view_.image()->topic(name.topic);
  PartitionAt at;
  at.log = log(name);
  if (const auto why = at.log == nullptr ? why_held(view_, name) : std::nullopt) return Error{Errc::closed, *why};
  if (at.log == nullptr && view_.is_loading(name)) return Error{Errc::closed, "the log is still being recovered"};
  if (!topic || at.log == nullptr) return Error{Errc::not_found, "the partition is not online on this broker"};
  at.partition = name;
  at.topic_id = topic->id;
  at.topic_partitions = static_cast<std::int32_t>(topic->partitions.size());
  at.fs = &view_.files();
  at.is_live = true;
  at.directory = at.log->directory();
  at.tier = live_tier_of(view_, *at.log, topic->id, store_calls_);
  return at;
}

std::shared_ptr<const storage::PartitionLog> LiveSource::log(const TopicPartition& name) {
  if (is_metadata(name)) return view_.metadata_log();
  const auto partition = view_.find(name);
  return partition == nullptr ? nullptr : partition->log();
}

PartitionBounds LiveSource::bounds(const TopicPartition& name) {
  const auto log = this->log(name);
  if (log == nullptr) return {};
  return bounds_of_log(*log);
}

PartitionBounds LiveSource::consumer_bounds(const TopicPartition& name) {
  PartitionBounds at_leader;
  if (const std::optional<NodeId> leader = peers_.cluster == nullptr ? std::nullopt : placement().leader_of(name)) {
    peers_.look_at(*leader, [&](const broker::View& view) {
      if (const auto partition = view.find(name)) at_leader = bounds_of_log(*partition->log());
    });
  }
  if (at_leader.log_end) return at_leader;
  // The high watermark of a replica that is not in sync may be far behind the leader's.
  const Placement here = placement();
  const broker::metadata::PartitionState* state = here.image->partition(name);
  const bool is_stale = here.in_cluster && state != nullptr && !broker::is_in_sync(*state, here.self);
  return is_stale ? PartitionBounds{.is_remote = true} : bounds(name);
}

ReplicaStanding LiveSource::standing(const TopicPartition& name) {
  const Placement here = placement();
  const broker::metadata::PartitionState* state = here.image->partition(name);
  if (requests_ == nullptr || !here.in_cluster || state == nullptr) return ReplicaStanding::authoritative;
  const auto partition = view_.find(name);
  const bool is_online = partition != nullptr && partition->check_replica(-1) == protocol::ErrorCode::NONE;
  if (!is_online || !broker::is_in_sync(*state, here.self)) return ReplicaStanding::behind;
  // A new leader's high watermark can be below the one that its predecessor has shown (KIP-207).
  const auto leadership = partition->leadership();
  const bool knows_end = leadership.is_leader && partition->log()->high_watermark() >= leadership.epoch_start_offset;
  return knows_end ? ReplicaStanding::authoritative : ReplicaStanding::in_sync;
}

std::vector<storage::RetentionVerdict> LiveSource::retention(const TopicPartition& name, TimestampMs now) {
  const Result<PartitionAt> at = partition_files(name);
  if (!at) return {};
  auto verdicts = at->tier ? forecast_remote_retention(*at, now) : at->log->explain_retention(now);
  return verdicts ? *std::move(verdicts) : std::vector<storage::RetentionVerdict>();
}

std::optional<api::PartitionTick> LiveSource::partition_tick(const TopicPartition& name) {
  const auto held = this->log(name);
  if (held == nullptr) return {};
  const storage::PartitionLog& log = *held;
  api::PartitionTick tick;
  tick.log_start = log.log_start_offset().value;
  tick.high_watermark = log.high_watermark().value;
  tick.last_stable = log.last_stable_offset().value;
  tick.log_end = log.log_end_offset().value;
  tick.size_bytes = log.size().value;
  const std::vector<storage::SegmentInfo> segments = log.segments();
  tick.segments = static_cast<std::int64_t>(segments.size());
  if (!segments.empty()) {
    tick.active_segment = segments.back().base_offset.value;
    tick.active_bytes = segments.back().size.value;
  }
  const auto partition = view_.find(name);
  const auto rate = partition == nullptr ? std::nullopt : rate_of(*partition);
  if (rate) {
    tick.records_per_second = rate->records_per_second;
    tick.bytes_per_second = rate->bytes_per_second;
  }
  return tick;
}

Result<std::vector<GroupFacts>> LiveSource::groups() {
  std::vector<GroupFacts> groups;
  peers_.look_at_all([&](const broker::View& view) {
    const auto image = view.image();
    for (broker::GroupView& group : view.groups()) groups.push_back(group_facts(std::move(group), *image, view.config()));
  });
  keep_one_of_each(groups, &GroupFacts::name);
  ShareProgress progress;
  peers_.look_at_all([&](const broker::View& view) { progress.add_stored_on(view); });
  for (GroupFacts& group : groups) {
    if (group.type == api::GroupType::share) group.share_partitions = progress.take(group.name);
  }
  return groups;
}

std::vector<std::string> LiveSource::group_warnings() {
  return coordinator_gaps(placement(), peers_, Coordinated::groups);
}

Result<GroupFacts> LiveSource::group(const std::string& name) {
  std::optional<GroupFacts> found;
  peers_.look_at_all([&](const broker::View& view) {
    if (auto group = found ? std::nullopt : view.group(name)) found = group_facts(std::move(*group), *view.image(), view.config());
  });
  if (found && found->type == api::GroupType::share) {
    ShareProgress progress;
    peers_.look_at_all([&](const broker::View& view) { progress.add_group_on(view, name, clock_); });
    found->share_partitions = progress.take(name);
  }
  if (found) return *std::move(found);
  const Placement here = placement();
  const std::optional<NodeId> coordinator = here.coordinator_of(broker::metadata::kConsumerOffsets, name);
  if (coordinator && *coordinator != here.self && peers_.cluster == nullptr) {
    return Error{Errc::not_found, fmt::format("broker {} coordinates the group id '{}'; see its inspector", coordinator->value, name)};
  }
  return Error{Errc::not_found, fmt::format("there is no group '{}'", name)};
}

TransactionalIds LiveSource::transactional_ids(const TransactionFilter& is_wanted) {
  TransactionalIds found;
  // Checked before and after: a partition that is loaded or unloaded in between may be missing from the ids.
  const Placement before = placement();
  found.warnings = coordinator_gaps(before, peers_, Coordinated::transactions);
  peers_.look_at_all([&](const broker::View& view) {
    std::ranges::move(view.transactions_if(is_wanted), std::back_inserter(found.ids));
  });
  if (found.warnings.empty()) found.warnings = coordinator_gaps(before, peers_, Coordinated::transactions);
  if (peers_.cluster != nullptr) keep_one_of_each(found.ids, &broker::transactions::TransactionView::transactional_id);
  return found;
}

std::optional<broker::transactions::TransactionView> LiveSource::transaction(const std::string& id) {
  std::optional<broker::transactions::TransactionView> found;
  peers_.look_at_all([&](const broker::View& view) {
    if (!found) found = view.transaction(id);
  });
  return found;
}

OpenTransactions LiveSource::open_transactions() {
  OpenTransactions found;
  for (const auto& partition : view_.partitions()) {
    std::ranges::move(broker::open_transactions_in(*partition->log()), std::back_inserter(found.transactions));
  }
  return found;
}

}  // namespace cordwood::inspector
