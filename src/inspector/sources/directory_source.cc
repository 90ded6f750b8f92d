#include "inspector/sources/directory_source.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "base/log.h"
#include "base/resources/descriptor_budget.h"
#include "broker/directory_claim.h"
#include "broker/metadata/log/metadata_log.h"
#include "broker/metadata/topic_name.h"
#include "datadir/remote/tiered_log.h"
#include "datadir/schemas/stored_schemas.h"
#include "inspector/settings/broker_settings_view.h"
#include "inspector/settings/retention_interval.h"
#include "inspector/sources/internal_topic.h"
#include "inspector/sources/settings_text.h"
#include "inspector/views/partition_checks.h"
#include "inspector/views/partition_files.h"
#include "inspector/views/retention_walk.h"
#include "io/overlay_file_system.h"
#include "datadir/session_clock.h"
#include "protocol/security_protocol.h"
#include "storage/recovery/log_loader.h"
#include "storage/log/partition_log.h"
#include "storage/recovery/unfinished_files.h"

namespace cordwood::inspector {
namespace {

using offline::PartitionOnDisk;
using Kind = storage::PartitionDirectoryName::Kind;

constexpr DurationMs kLookAge{2'000};
// A look that takes long is repeated less often: no more than a tenth of the time goes into it.
constexpr std::int64_t kLookShare = 10;
constexpr std::size_t kOpenLogs = 8;
constexpr std::size_t kOpenSegments = 512;
// More than this is not checked byte by byte, as a start after a crash would do it: the log is opened as if it had been closed well.
constexpr ByteCount kMostRecovered{256 * MiB};
// So long a look goes into files, to know where logs end and which are damaged; the next look goes on.
constexpr DurationMs kMeasuring{80};

ByteCount size_of(const PartitionOnDisk& partition) {
  ByteCount size{0};
  for (const offline::SegmentOnDisk& segment : partition.segments) size += segment.size;
  return size;
}

Offset start_of(const PartitionOnDisk& partition) {
  if (partition.is_tiered && partition.log_start) return *partition.log_start;
  const Offset first = partition.segments.empty() ? Offset{0} : partition.segments.front().base_offset;
  return std::max(partition.log_start.value_or(first), first);
}

// What is surely there, without reading a batch: the checkpoints and the base of the last segment.
Offset least_end_of(const PartitionOnDisk& partition) {
  Offset end = start_of(partition);
  if (!partition.segments.empty()) end = std::max(end, partition.segments.back().base_offset);
  if (partition.recovery_point) end = std::max(end, *partition.recovery_point);
  if (partition.high_watermark) end = std::max(end, *partition.high_watermark);
  return end;
}

// Segments of the metadata log go when snapshots hold what they tell, whatever the settings of topics say.
storage::LogConfig log_config_of(const offline::DataDirectory& data, const std::string& topic) {
  storage::LogConfig config = data.config_of(topic);
  if (topic == kClusterMetadata) {
    config.cleanup_delete = config.cleanup_compact = false;
    config.retention_ms = DurationMs{-1};
  }
  return config;
}

storage::LogConfig log_config_of(const offline::DataDirectory& data, const PartitionOnDisk& partition) {
  storage::LogConfig config = log_config_of(data, partition.partition.topic);
  if (partition.is_tiered && !data.has_metadata) config.remote_storage_enable = true;
  return config;
}

api::PartitionState state_by_name(Kind kind) {
  switch (kind) {
    case Kind::current: return api::PartitionState::online;
    case Kind::deleted: return api::PartitionState::deleted;
    case Kind::future: return api::PartitionState::future;
    case Kind::stray: return api::PartitionState::stray;
  }
  return api::PartitionState::online;
}

// A directory that was formatted and never used has a metadata partition without a log.
bool lacks_segments(const PartitionOnDisk& partition) {
  return partition.segments.empty() && partition.partition.topic != kClusterMetadata;
}

std::string why_empty(io::FileSystem& fs, const PartitionOnDisk& partition) {
  const auto names = fs.list(partition.directory);
  return names ? "there is no segment in its directory" : names.error().message();
}

// What the next start will know of it.
storage::CheckContext next_start_of(const offline::LogDirOnDisk& log_dir, const PartitionOnDisk& partition) {
  storage::CheckContext next;
  next.last_stop = log_dir.clean ? storage::StopKind::clean : storage::StopKind::unclean;
  next.is_in_use = log_dir.in_use;
  if (partition.recovery_point) next.recovery_point = *partition.recovery_point;
  if (partition.log_start) next.log_start = *partition.log_start;
  next.is_tiered = partition.is_tiered;
  return next;
}

}  // namespace

struct DirectorySource::Look {
  // What only the files themselves tell.
  struct Measured {
    std::optional<Offset> end;  // by the batches, where no checkpoint tells it
    bool is_checked = false;
    std::string damage;  // the first that a check has found
  };
  offline::DataDirectory data;
  std::vector<Measured> measured;  // as data.partitions
  MonotonicNs taken;
  TopicTable table;

  // A directory is a cluster member's if its metadata knows another broker.
  Placement placement() const {
    const auto is_other = [&](const auto& entry) { return entry.first != data.config.node_id; };
    return {data.image, data.config.node_id, std::ranges::any_of(data.image->brokers, is_other)};
  }
  const PartitionOnDisk* find(const TopicPartition& partition) const {
    const auto [first, last] = std::ranges::equal_range(data.partitions, partition, {}, &PartitionOnDisk::partition);
    const PartitionOnDisk* found = nullptr;
    for (auto at = first; at != last; ++at) {
      if (found == nullptr || at->kind == Kind::current) found = &*at;
    }
    return found;
  }
  api::PartitionState state_of(const PartitionOnDisk& partition) const {
    const bool is_known = !data.has_metadata || partition.partition.topic == kClusterMetadata ||
                          broker::claim_of(*data.image, data.config.node_id, partition.partition, partition.topic_id) ==
                              storage::DirectoryClaim::ours;
    if (partition.kind == Kind::current && !is_known) return api::PartitionState::stray;
    return state_by_name(partition.kind);
  }
  const Measured& measured_of(const PartitionOnDisk& partition) const {
    return measured[static_cast<std::size_t>(&partition - data.partitions.data())];
  }
  // Of the same directory with the same files, null when there is none.
  const Measured* measured_as(const PartitionOnDisk& partition) const {
    const auto found = std::ranges::equal_range(data.partitions, partition.partition, {}, &PartitionOnDisk::partition);
    const auto same = std::ranges::find_if(found, [&](const PartitionOnDisk& one) { return same_files(one, partition); });
    return same == found.end() ? nullptr : &measured_of(*same);
  }
  // Exactly where the log ends, as far as that is known.
  std::optional<Offset> end_of(const PartitionOnDisk& partition) const {
    const std::optional<Offset> told = told_end_of(partition);
    return told ? told : measured_of(partition).end;
  }
  // By a clean stop, or because there is nothing in the last segment.
  std::optional<Offset> told_end_of(const PartitionOnDisk& partition) const {
    const offline::LogDirOnDisk& log_dir = data.log_dirs[partition.log_dir];
    if (partition.kind == Kind::current && log_dir.clean && !log_dir.in_use && partition.recovery_point) return *partition.recovery_point;
    if (!partition.segments.empty() && partition.segments.back().size == ByteCount{0}) return partition.segments.back().base_offset;
    return {};
  }
};

struct DirectorySource::Opened {
  Opened(io::FileSystem& fs, const Clock& time) : clock(time), overlay(fs, time) {}
  offline::SessionClock clock;
  MemoryLogger logger;
  io::OverlayFileSystem overlay;
  std::shared_ptr<io::FileSystem> with_swap_ended;  // null where no swap was cut short
  PartitionOnDisk on_disk;  // as it was opened
  std::shared_ptr<storage::PartitionLog> log;
  std::string why_no_log;
};

struct DirectorySource::Slot {
  io::Path directory;
  Mutex mu;  // held while its log is opened
  std::shared_ptr<Opened> opened GUARDED_BY(mu);
};

DirectorySource::DirectorySource(io::FileSystem& fs, const Clock& clock, Random& random, std::string dirs,
                                 std::optional<std::string> config_file)
    : fs_(fs), clock_(clock), random_(random), dirs_(std::move(dirs)), config_file_(std::move(config_file)),
      open_files_(std::make_shared<storage::OpenFiles>(std::min(kOpenSegments, DescriptorBudget::for_process().segment_files()))),
      transactions_(fs, clock) {}

DirectorySource::~DirectorySource() = default;

Result<std::unique_ptr<DirectorySource>> DirectorySource::open(io::FileSystem& fs, const Clock& clock, Random& random,
                                                               std::string dirs, std::optional<std::string> config_file) {
  std::unique_ptr<DirectorySource> source(new DirectorySource(fs, clock, random, std::move(dirs), std::move(config_file)));
  const MonotonicNs began = clock.monotonic();
  auto first = TRY(source->look_now(nullptr));
  MutexLock lock(source->mu_);
  source->look_ = std::move(first);
  source->looked_ = clock.monotonic();
  source->look_took_ = source->looked_ - began;
  return source;
}

// The directory as the next start will have it, where a swap of the cleaner was cut short and will be ended; null elsewhere.
std::shared_ptr<io::FileSystem> DirectorySource::with_swap_ended(const Look& look, const PartitionOnDisk& on_disk) const {
  if (look.data.log_dirs[on_disk.log_dir].in_use) return nullptr;
  const auto entries = fs_.list(on_disk.directory);
  if (!entries) return nullptr;
  const auto unfinished = storage::judge_unfinished(fs_, on_disk.directory, *entries);
  if (!unfinished || unfinished->swapped_in.empty()) return nullptr;
  auto ended = std::make_shared<io::OverlayFileSystem>(fs_, clock_);
  storage::RecoveryReport report;
  if (!storage::clean_up_unfinished(*ended, on_disk.directory, *entries, report)) return nullptr;
  return ended;
}

void DirectorySource::measure(Look& look, const Look* before) const {
  look.measured.resize(look.data.partitions.size());
  const MonotonicNs began = clock_.monotonic();
  for (std::size_t i = 0; i < look.measured.size(); ++i) {
    const PartitionOnDisk& partition = look.data.partitions[i];
    Look::Measured& measured = look.measured[i];
    if (const Look::Measured* known = before == nullptr ? nullptr : before->measured_as(partition)) measured = *known;
    const offline::LogDirOnDisk& log_dir = look.data.log_dirs[partition.log_dir];
    const bool needs_end = !measured.end && !look.told_end_of(partition);
    const bool needs_check = !measured.is_checked && !log_dir.in_use;
    if (partition.segments.empty() || !(needs_end || needs_check) || clock_.monotonic() - began > to_ns(kMeasuring)) continue;
    const std::shared_ptr<io::FileSystem> ended = with_swap_ended(look, partition);
    io::FileSystem& fs = ended ? *ended : fs_;
    if (needs_end) {
      PartitionAt at;
      at.fs = &fs;
      at.directory = partition.directory;
      measured.end = std::max(end_by_batches(at, {.base = partition.segments.back().base_offset, .next = {}, .active = true, .segment = nullptr}),
                              start_of(partition));
    }
    if (!needs_check) continue;
    measured.is_checked = true;
    if (size_of(partition) > PartitionChecks::kLargest || partition.segments.size() > PartitionChecks::kMostSegments) continue;
    const auto check = storage::check_partition(fs, partition.directory, next_start_of(log_dir, partition));
    if (!check) {
      measured.damage = check.error().message();
      continue;
    }
    const auto damage = std::ranges::find(check->findings, storage::CheckFinding::Weight::damage, &storage::CheckFinding::weight);
    if (damage != check->findings.end()) measured.damage = storage::describe(*damage, storage::Describe::finding);
  }
}

Result<std::shared_ptr<const DirectorySource::Look>> DirectorySource::look_now(const Look* before) {
  auto look = std::make_shared<Look>();
  look->taken = clock_.monotonic();
  look->data = TRY(offline::open_data_directory(fs_, dirs_, config_file_));
  look->table.taken = look->taken;
  for (PartitionOnDisk& partition : look->data.partitions) {
    if (partition.is_tiered) partition.log_start = offline::read_tiered_log(fs_, look->data, partition).log_start;
  }
  measure(*look, before);
  const auto& image = *look->data.image;
  TopicFacts* facts = nullptr;
  for (const PartitionOnDisk& partition : look->data.partitions) {
    const std::string& name = partition.partition.topic;
    if (facts == nullptr || facts->name != name) {
      facts = &look->table.topics.emplace_back();
      facts->name = name;
      facts->internal = has_internal_name(name);
      if (const auto topic = image.topic(name)) facts->topic_id = topic->id;
    }
    const api::PartitionState state = look->state_of(partition);
    if (!facts->topic_id && partition.topic_id) facts->topic_id = *partition.topic_id;
    facts->size_bytes += size_of(partition).value;
    if (state != api::PartitionState::online) {
      // A copy under way and what will be deleted are no partitions of the topic.
      if (state == api::PartitionState::stray) {
        ++facts->partitions;
        ++facts->problems;
      }
      continue;
    }
    ++facts->partitions;
    if (const auto size = tiers_.remote_bytes(look->data, partition)) {
      facts->remote_storage_bytes = facts->remote_storage_bytes.value_or(0) + *size;
    }
    if (lacks_segments(partition) || !look->measured_of(partition).damage.empty()) ++facts->problems;
    facts->records += (look->end_of(partition).value_or(least_end_of(partition)) - start_of(partition)).value;
  }
  // What the metadata knows and no directory holds.
  std::vector<TopicFacts> missing;
  const Placement here = look->placement();
  for (const auto& [name, topic] : image.topics) {
    std::int64_t remote = 0;
    for (const auto& [id, state] : topic->partitions) {
      if (!here.is_remote(state)) continue;
      const PartitionOnDisk* stray = look->find({name, id});
      if (stray == nullptr || stray->kind == Kind::deleted) ++remote;
    }
    const TopicFacts* known = look->table.find(name);
    if (known == nullptr) {
      TopicFacts& added = missing.emplace_back();
      added.name = name;
      added.topic_id = topic->id;
      added.internal = has_internal_name(name);
      added.partitions = added.problems = static_cast<std::int64_t>(topic->partitions.size());
      added.remote_partitions = remote;
      added.problems -= remote;
    } else if (known->partitions < static_cast<std::int64_t>(topic->partitions.size())) {
      auto& changed = look->table.topics[static_cast<std::size_t>(known - look->table.topics.data())];
      changed.problems += static_cast<std::int64_t>(topic->partitions.size()) - changed.partitions;
      changed.remote_partitions = remote;
      changed.problems = std::max<std::int64_t>(changed.problems - remote, 0);
      changed.partitions = static_cast<std::int64_t>(topic->partitions.size());
    }
  }
  for (TopicFacts& added : missing) look->table.topics.push_back(std::move(added));
  std::ranges::sort(look->table.topics, {}, &TopicFacts::name);
  return std::shared_ptr<const Look>(std::move(look));
}

std::shared_ptr<const DirectorySource::Look> DirectorySource::look() {
  const MonotonicNs now = clock_.monotonic();
  std::shared_ptr<const Look> before;
  {
    MutexLock lock(mu_);
    before = look_;
    const DurationNs age = now - looked_;
    if (looking_ || age < to_ns(kLookAge) || age.value < look_took_.value * kLookShare) return look_;
    looking_ = true;
  }
  auto fresh = look_now(before.get());
  MutexLock lock(mu_);
  looking_ = false;
  looked_ = clock_.monotonic();
  look_took_ = looked_ - now;
  if (fresh) {
    look_ = *std::move(fresh);
    why_old_.clear();
  } else {
    why_old_ = fresh.error().message();
  }
  return look_;
}

decoding::SchemaFeed DirectorySource::schemas_feed(std::string topic) {
  return offline::stored_schemas_feed(fs_, look()->data, std::move(topic));
}

bool DirectorySource::is_of_secured_broker() {
  const auto look = this->look();
  const broker::metadata::Image& image = *look->data.image;
  const auto has_secured_endpoint = [](const auto& entry) {
    return std::ranges::any_of(entry.second.endpoints, [](const broker::metadata::Endpoint& endpoint) {
      return endpoint.security_protocol != static_cast<std::int16_t>(protocol::SecurityProtocol::plaintext);
    });
  };
  return !image.acls.empty() || !image.scram.empty() || !image.tokens.empty() || std::ranges::any_of(image.brokers, has_secured_endpoint) ||
         look->data.config.given.contains("authorizer.class.name");
}

api::About DirectorySource::about() {
  const auto look = this->look();
  api::About about;
  about.mode = api::Mode::directory;
  std::vector<std::int64_t> partitions(look->data.log_dirs.size());
  std::vector<std::int64_t> bytes(look->data.log_dirs.size());
  for (const PartitionOnDisk& partition : look->data.partitions) {
    ++partitions[partition.log_dir];
    bytes[partition.log_dir] += size_of(partition).value;
  }
  for (std::size_t i = 0; i < look->data.log_dirs.size(); ++i) {
    const offline::LogDirOnDisk& log_dir = look->data.log_dirs[i];
    api::LogDir& shown = about.log_dirs.emplace_back();
    shown.path = log_dir.path;
    if (log_dir.meta) {
      about.cluster_id = log_dir.meta->cluster_id;
      about.node_id = log_dir.meta->node_id.value;
      if (log_dir.meta->directory_id) shown.directory_id = log_dir.meta->directory_id->to_string();
    } else if (log_dir.is_whole) {
      about.warnings.push_back(fmt::format("{} has no readable meta.properties", log_dir.path));
    }
    shown.partitions = partitions[i];
    shown.size_bytes = bytes[i];
    shown.in_use = log_dir.in_use;
    if (!log_dir.in_use && log_dir.is_whole) shown.clean = log_dir.clean;
    if (const auto space = fs_.space(log_dir.path)) {
      broker::DirectoryTotals totals;
      totals.set_space(*space);
      shown.free_bytes = totals.free_bytes;
      shown.used_bytes = totals.used_bytes;
      shown.total_bytes = totals.total_bytes;
      if (space->inodes) {
        shown.free_inodes = space->inodes->available;
        shown.total_inodes = space->inodes->total;
      }
    }
    if (log_dir.in_use) about.warnings.push_back(fmt::format("a broker is using {}, so the files may change while you look at them", log_dir.path));
  }
  if (!look->data.has_metadata) {
    about.warnings.emplace_back("there is no metadata log here, so topic settings are unknown and the broker's defaults are shown");
  }
  constexpr std::size_t kMostWarnings = 100;
  for (const std::string& warning : look->data.warnings) {
    if (about.warnings.size() >= kMostWarnings) break;
    about.warnings.push_back(warning);
  }
  if (look->data.warnings.size() > kMostWarnings) {
    about.warnings.push_back(fmt::format("there are {} warnings in total; the others are not shown", look->data.warnings.size()));
  }
  MutexLock lock(mu_);
  for (const auto& [directory, note] : notes_) {
    if (about.warnings.size() < kMostWarnings) about.warnings.push_back(note);
  }
  if (!why_old_.empty()) about.warnings.push_back(fmt::format("this view is out of date because the directory could not be read again: {}", why_old_));
  return about;
}

Placement DirectorySource::placement() { return look()->placement(); }

std::string DirectorySource::doubt_about(const TopicPartition& partition) {
  if (!is_stopped_member_) return {};
  const Placement here = placement();
  const broker::metadata::PartitionState* state = here.image->partition(partition);
  std::vector<NodeId> others = state == nullptr ? std::vector<NodeId>() : state->replicas;
  std::erase(others, here.self);
  return others.empty() ? std::string() : "this broker is stopped; see " + broker_words(others);
}

api::BrokerSettings DirectorySource::broker_settings() {
  const auto look = this->look();
  return view_stored_broker_settings(look->data.config, *look->data.image);
}

std::shared_ptr<const TopicTable> DirectorySource::topics() {
  auto look = this->look();
  const TopicTable* table = &look->table;
  return {std::move(look), table};
}

std::string DirectorySource::cleanup_policy(const std::string& topic) {
  const storage::LogConfig config = log_config_of(look()->data, topic);
  if (config.cleanup_compact) return config.cleanup_delete ? "compact,delete" : "compact";
  return config.cleanup_delete ? "delete" : "none";
}

Result<api::Topic> DirectorySource::topic(const std::string& name) {
  const auto look = this->look();
  const TopicFacts* facts = look->table.find(name);
  if (facts == nullptr) return Error{Errc::not_found, fmt::format("there is no topic '{}'", name)};
  const auto& image = *look->data.image;
  api::Topic topic;
  topic.name = name;
  topic.internal = facts->internal;
  if (facts->topic_id) topic.topic_id = facts->topic_id->to_string();
  if (name != kClusterMetadata) topic.settings = settings_of(look->data.config, image, name);
  const auto known = image.topic(name);
  std::set<PartitionId> here;
  const auto by_topic = std::ranges::equal_range(look->data.partitions, name, {},
                                                 [](const PartitionOnDisk& one) -> const std::string& { return one.partition.topic; });
  for (const PartitionOnDisk& partition : by_topic) {
    api::PartitionRow& row = topic.partitions.emplace_back();
    row.partition = partition.partition.partition.value;
    row.state = look->state_of(partition);
    row.directory = partition.directory;
    row.log_start = start_of(partition).value;
    if (partition.high_watermark) row.high_watermark = partition.high_watermark->value;
    if (const auto end = look->end_of(partition)) row.log_end = end->value;
    row.size_bytes = size_of(partition).value;
    row.segments = static_cast<std::int64_t>(partition.segments.size());
    row.remote_storage_bytes = tiers_.remote_bytes(look->data, partition);
    if (const std::string& damage = look->measured_of(partition).damage; !damage.empty()) row.problem = damage;
    if (lacks_segments(partition)) row.problem = why_empty(fs_, partition);
    if (row.state == api::PartitionState::stray) row.problem = "the partition is not in the cluster metadata";
    if (partition.kind != Kind::current) continue;
    here.insert(partition.partition.partition);
    if (const auto* state = image.partition(partition.partition)) set_replicas(row, *state);
  }
  if (known) {
    for (const auto& [id, state] : known->partitions) {
      if (here.contains(id)) continue;
      api::PartitionRow& row = topic.partitions.emplace_back();
      row.partition = id.value;
      set_replicas(row, state);
      row.state = look->placement().is_remote(state) ? api::PartitionState::remote : api::PartitionState::missing;
      if (row.state == api::PartitionState::missing) row.problem = "the partition is in none of these directories";
    }
  }
  std::ranges::stable_sort(topic.partitions, {}, &api::PartitionRow::partition);
  return topic;
}

std::shared_ptr<DirectorySource::Opened> DirectorySource::open_log(const std::shared_ptr<const Look>& look,
                                                                   const PartitionOnDisk& on_disk) {
  std::shared_ptr<Slot> slot;
  std::list<std::shared_ptr<Slot>> dropped;  // their logs are closed without the lock
  {
    MutexLock lock(mu_);
    const auto at = std::ranges::find(slots_, on_disk.directory, [](const auto& one) { return one->directory; });
    if (at != slots_.end()) {
      slots_.splice(slots_.begin(), slots_, at);
    } else {
      slots_.push_front(std::make_shared<Slot>());
      slots_.front()->directory = on_disk.directory;
    }
    slot = slots_.front();
    while (slots_.size() > kOpenLogs) dropped.splice(dropped.begin(), slots_, std::prev(slots_.end()));
  }
  MutexLock lock(slot->mu);
  if (slot->opened && same_files(slot->opened->on_disk, on_disk)) return slot->opened;
  auto opened = std::make_shared<Opened>(fs_, clock_);
  opened->on_disk = on_disk;
  opened->with_swap_ended = with_swap_ended(*look, on_disk);
  const offline::LogDirOnDisk& log_dir = look->data.log_dirs[on_disk.log_dir];
  storage::OpenOptions options;
  options.config = log_config_of(look->data, on_disk);
  options.producer.expiration_ms = look->data.config.producer_id_expiration_ms;
  options.is_metadata_log = on_disk.partition.topic == kClusterMetadata;
  if (on_disk.log_start) options.log_start_checkpoint = *on_disk.log_start;
  if (on_disk.recovery_point) options.recovery_point_checkpoint = *on_disk.recovery_point;
  if (on_disk.high_watermark) options.high_watermark_checkpoint = *on_disk.high_watermark;
  ByteCount to_check{0};
  for (std::size_t i = 0; i < on_disk.segments.size(); ++i) {
    const bool is_last = i + 1 == on_disk.segments.size();
    if (is_last || on_disk.segments[i + 1].base_offset > options.recovery_point_checkpoint) to_check += on_disk.segments[i].size;
  }
  options.last_stop = log_dir.clean && !log_dir.in_use ? storage::StopKind::clean : storage::StopKind::unclean;
  if (options.last_stop == storage::StopKind::unclean && to_check > kMostRecovered) {
    options.last_stop = storage::StopKind::clean;
    MutexLock notes_lock(mu_);
    notes_[on_disk.directory] = fmt::format("{}: a broker would verify {} bytes at startup, which is too much to verify here", on_disk.directory, to_check);
  }
  if (on_disk.segments.empty()) {
    opened->why_no_log = why_empty(fs_, on_disk);
  } else {
    const storage::LogEnvironment environment{&opened->overlay, &opened->clock, &random_, &opened->logger, open_files_};
    auto log = storage::PartitionLog::open(environment, on_disk.directory, on_disk.partition, options);
    if (log) {
      opened->log = *std::move(log);
      const auto* state = look->data.image->partition(on_disk.partition);
      // As at a start: what the only replica has is committed.
      if (state == nullptr || state->replicas.size() == 1) opened->log->set_high_watermark(opened->log->log_end_offset());
    } else {
      opened->why_no_log = log.error().message();
    }
  }
  slot->opened = opened;
  return opened;
}

Result<PartitionAt> DirectorySource::partition(const TopicPartition& name) {
  const auto look = this->look();
  const PartitionOnDisk* on_disk = look->find(name);
  if (on_disk == nullptr) {
    if (const Placement here = look->placement(); here.is_remote(name)) {
      return Error{Errc::not_found, fmt::format("{}: {}", name.to_string(), here.where_to_look(name))};
    }
    const bool is_known = look->data.image->partition(name) != nullptr;
    return Error{Errc::not_found, is_known ? fmt::format("{} is in none of these directories", name.to_string())
                                           : fmt::format("there is no partition {}", name.to_string())};
  }
  const auto opened = open_log(look, *on_disk);
  PartitionAt at;
  at.partition = name;
  at.state = look->state_of(*on_disk);
  at.fs = opened->with_swap_ended ? opened->with_swap_ended.get() : &fs_;
  if (opened->with_swap_ended) at.disk = &fs_;
  at.keeps = opened;
  at.directory = on_disk->directory;
  at.log_directory = look->data.log_dirs[on_disk->log_dir].path;
  at.config = log_config_of(look->data, *on_disk);
  // The log lives in what was opened for it.
  if (opened->log) at.log = std::shared_ptr<storage::PartitionLog>(opened, opened->log.get());
  at.why_no_log = opened->why_no_log;
  at.tier = tiers_.tier_of(look->data, *on_disk, at.log.get());
  at.next_start = next_start_of(look->data.log_dirs[on_disk->log_dir], *on_disk);
  at.cleaned_to = on_disk->cleaned_to;
  at.topic_id = on_disk->topic_id;
  if (const auto topic = look->data.image->topic(name.topic)) {
    if (!at.topic_id) at.topic_id = topic->id;
    at.topic_partitions = static_cast<std::int32_t>(topic->partitions.size());
  } else if (const TopicFacts* facts = look->table.find(name.topic)) {
    at.topic_partitions = static_cast<std::int32_t>(std::max<std::int64_t>(facts->partitions, 1));
  }
  if (const auto* state = look->data.image->partition(name)) {
    if (state->leader) at.leader = state->leader->value;
    at.leader_epoch = state->leader_epoch;
    for (const NodeId node : state->replicas) at.replicas.push_back(node.value);
    for (const NodeId node : state->isr) at.isr.push_back(node.value);
  }
  if (name.topic != kClusterMetadata) at.settings = settings_of(look->data.config, *look->data.image, name.topic);
  at.retention_check_interval = retention_check_interval(look->data.config);
  const auto groups = groups_of(look);
  for (const GroupFacts& group : groups->groups) {
    for (const GroupCommit& commit : group.commits) {
      if (commit.partition == name) at.groups.push_back({group.name, commit.offset, commit.committed_at});
    }
  }
  return at;
}

Result<TopicShape> DirectorySource::shape(const std::string& name) {
  const auto look = this->look();
  const TopicFacts* facts = look->table.find(name);
  if (facts == nullptr) return Error{Errc::not_found, fmt::format("there is no topic '{}'", name)};
  std::set<PartitionId> partitions;
  const auto topic_of = [](const PartitionOnDisk& one) -> const std::string& { return one.partition.topic; };
  for (const PartitionOnDisk& one : std::ranges::equal_range(look->data.partitions, name, {}, topic_of)) {
    partitions.insert(one.partition.partition);
  }
  // A search reports the partitions that these directories lack.
  if (const auto known = look->data.image->topic(name)) {
    for (const auto& [id, state] : known->partitions) partitions.insert(id);
  }
  return TopicShape{facts->topic_id, {partitions.begin(), partitions.end()}};
}

Result<PartitionAt> DirectorySource::partition_files(const TopicPartition& name) {
  const auto look = this->look();
  const PartitionOnDisk* on_disk = look->find(name);
  if (on_disk == nullptr) {
    const Placement here = look->placement();
    return Error{Errc::not_found, here.is_remote(name) ? here.where_to_look(name) : "the partition is in none of these directories"};
  }
  if (on_disk->is_tiered) return partition(name);
  const std::shared_ptr<io::FileSystem> ended = with_swap_ended(*look, *on_disk);
  PartitionAt at;
  at.partition = name;
  at.topic_id = on_disk->topic_id;
  at.fs = ended ? ended.get() : &fs_;
  at.keeps = ended;
  at.directory = on_disk->directory;
  if (const TopicFacts* facts = look->table.find(name.topic)) {
    at.topic_partitions = static_cast<std::int32_t>(std::max<std::int64_t>(facts->partitions, 1));
  }
  return at;
}

std::shared_ptr<const storage::PartitionLog> DirectorySource::log(const TopicPartition& name) {
  const auto look = this->look();
  const PartitionOnDisk* on_disk = look->find(name);
  if (on_disk == nullptr) return nullptr;
  const auto opened = open_log(look, *on_disk);
  return opened->log ? std::shared_ptr<storage::PartitionLog>(opened, opened->log.get()) : nullptr;
}

PartitionBounds DirectorySource::bounds(const TopicPartition& name) {
  const auto look = this->look();
  const PartitionOnDisk* on_disk = look->find(name);
  if (on_disk == nullptr) return {};
  return {start_of(*on_disk), look->end_of(*on_disk).value_or(least_end_of(*on_disk))};
}

std::vector<storage::RetentionVerdict> DirectorySource::retention(const TopicPartition& name, TimestampMs now) {
  const auto look = this->look();
  const PartitionOnDisk* on_disk = look->find(name);
  if (on_disk == nullptr || on_disk->segments.empty() || on_disk->is_tiered) return {};
  // By the names and sizes that are known, without a log.
  PartitionAt at;
  at.partition = name;
  at.fs = &fs_;
  at.directory = on_disk->directory;
  at.config = log_config_of(look->data, name.topic);
  ExtentAt extent;
  extent.log_start = start_of(*on_disk);
  extent.log_end = look->end_of(*on_disk).value_or(least_end_of(*on_disk));
  // As at a start: what the only replica has is committed.
  extent.high_watermark = extent.last_stable = extent.log_end;
  std::vector<ByteCount> sizes;
  for (const offline::SegmentOnDisk& segment : on_disk->segments) {
    if (!extent.segments.empty()) extent.segments.back().next = segment.base_offset;
    extent.segments.push_back({segment.base_offset, std::max(extent.log_end, segment.base_offset), false, nullptr});
    sizes.push_back(segment.size);
  }
  extent.segments.back().active = true;
  return judge_segments(at, extent, sizes, at.config, now, 0, extent.segments.size()).verdicts;
}

std::shared_ptr<const DirectoryGroups> DirectorySource::groups_of(const std::shared_ptr<const Look>& look) {
  MutexLock lock(groups_mu_);
  if (groups_ && groups_look_) {
    const auto is_unchanged = [&look, &before = groups_look_->data](std::string_view topic) {
      return std::ranges::equal(partitions_of_topic(before, topic), partitions_of_topic(look->data, topic),
                                [](const PartitionOnDisk* a, const PartitionOnDisk* b) { return same_files(*a, *b); });
    };
    // The assignments of consumer groups get their topic names from the metadata.
    const bool has_same_metadata = groups_look_->data.image->next_offset == look->data.image->next_offset;
    if (has_same_metadata && is_unchanged(broker::metadata::kConsumerOffsets) && is_unchanged(broker::metadata::kShareGroupState)) {
      return groups_;
    }
  }
  groups_ = std::make_shared<const DirectoryGroups>(read_groups(fs_, look->data));
  groups_look_ = look;
  return groups_;
}

Result<std::vector<GroupFacts>> DirectorySource::groups() { return groups_of(look())->groups; }

std::vector<std::string> DirectorySource::group_warnings() {
  if (!placement().in_cluster) return {};
  return {"these are the groups in this broker's replicas of __consumer_offsets, which may be incomplete or out of date"};
}

Result<GroupFacts> DirectorySource::group(const std::string& name) {
  const auto groups = groups_of(look());
  const auto at = std::ranges::lower_bound(groups->groups, name, {}, &GroupFacts::name);
  if (at == groups->groups.end() || at->name != name) return Error{Errc::not_found, fmt::format("there is no group '{}'", name)};
  return *at;
}

TransactionalIds DirectorySource::transactional_ids(const TransactionFilter& is_wanted) {
  return transactions_.ids(look()->data, is_wanted);
}

std::optional<broker::transactions::TransactionView> DirectorySource::transaction(const std::string& id) {
  return transactions_.find(look()->data, id);
}

OpenTransactions DirectorySource::open_transactions() {
  const auto look = this->look();
  std::vector<const PartitionOnDisk*> served;
  for (const PartitionOnDisk& partition : look->data.partitions) {
    const bool has_records = partition.size() > ByteCount{0} && partition.partition.topic != kClusterMetadata;
    if (has_records && look->state_of(partition) == api::PartitionState::online) served.push_back(&partition);
  }
  return transactions_.open(served, [&](const PartitionOnDisk& on_disk) -> Result<std::vector<broker::OpenTransaction>> {
    const auto opened = open_log(look, on_disk);
    if (!opened->log) return Error{Errc::io, opened->why_no_log};
    return broker::open_transactions_in(*opened->log);
  });
}

std::optional<api::PartitionTick> DirectorySource::partition_tick(const TopicPartition& name) {
  const auto look = this->look();
  const PartitionOnDisk* on_disk = look->find(name);
  if (on_disk == nullptr || on_disk->segments.empty()) return {};
  api::PartitionTick tick;
  tick.log_start = start_of(*on_disk).value;
  tick.log_end = look->end_of(*on_disk).value_or(least_end_of(*on_disk)).value;
  tick.high_watermark = on_disk->high_watermark.value_or(Offset{tick.log_end}).value;
  tick.last_stable = tick.high_watermark;
  tick.size_bytes = size_of(*on_disk).value;
  tick.segments = static_cast<std::int64_t>(on_disk->segments.size());
  tick.active_segment = on_disk->segments.back().base_offset.value;
  tick.active_bytes = on_disk->segments.back().size.value;
  return tick;
}

}  // namespace cordwood::inspector
