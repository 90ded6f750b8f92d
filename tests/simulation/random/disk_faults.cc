#include "disk_faults.h"

#include <algorithm>
#include <cerrno>
#include <cstddef>
#include <iterator>

#include "broker/replication/repair/replica_healer.h"
#include "offline/offline_testing.h"
#include "record/batch.h"
#include "storage/checkpoint_file.h"
#include "storage/health/log_integrity.h"
#include "storage/health/replica_health.h"
#include "storage/log/tiering/log_tiering.h"
#include "storage/manifest/log_manifest.h"

namespace cordwood::offline {

extern const cli::Command reindex_command;
extern const cli::Command repair_command;
extern const cli::Command roll_command;

}  // namespace cordwood::offline

namespace cordwood::broker::simulation::randomized {
namespace {

constexpr std::int64_t kDiskBlock = 4 * KiB;

std::shared_ptr<io::File> open_to_write(io::FileSystem& disk, const std::string& path) {
  return disk.open(path, io::OpenMode::read_write).value();
}

void flip(io::FileSystem& disk, const std::string& path, std::int64_t position, std::int64_t bit) {
  const std::shared_ptr<io::File> file = open_to_write(disk, path);
  ByteVector byte(1);
  file->read_at({position}, byte).value();
  byte[0] ^= static_cast<std::byte>(1 << bit);
  file->write_at({position}, byte).value();
}

void zero(io::FileSystem& disk, const std::string& path, std::int64_t from, std::int64_t to) {
  open_to_write(disk, path)->write_at({from}, ByteVector(static_cast<std::size_t>(to - from))).value();
}

bool is_zeroed(io::FileSystem& disk, const std::string& path, std::int64_t from, std::int64_t to) {
  const Result<ByteVector> bytes = io::read_file(disk, path);
  return bytes && std::ssize(*bytes) >= to &&
         std::all_of(bytes->begin() + from, bytes->begin() + to, [](std::byte byte) { return byte == std::byte{0}; });
}

void copy_tree(io::FileSystem& from, io::FileSystem& to, const std::string& directory) {
  to.create_directories(directory).value();
  const std::vector<io::DirectoryEntry> entries = from.list(directory).value();
  for (const io::DirectoryEntry& entry : entries) {
    const std::string path = io::join(directory, entry.name);
    if (entry.kind == io::DirectoryEntry::Kind::directory) {
      copy_tree(from, to, path);
    } else {
      to.open(path, io::OpenMode::truncate).value()->write_at({0}, io::read_file(from, path).value()).value();
    }
  }
}

}  // namespace

// --- the model ---

bool DiskFaults::is_damaged(NodeId node, const TopicPartition& partition) {
  if (!damaged_.contains({node, partition})) return false;
  Machine& machine = world_.cluster.machine(node);
  if (machine.state() != MachineState::running) return true;
  const std::shared_ptr<const metadata::Image> image = world_.cluster.image();
  const metadata::PartitionState& state = *image->partition(partition);
  if (std::ranges::count(state.replicas, node) == 0) return false;
  const std::shared_ptr<Partition> replica = world_.replica(node, partition);
  if (replica == nullptr || image->brokers.at(node).epoch != machine.broker()->broker_epoch() ||
      !is_in_isr(state, node) || machine.broker()->partitions().healer()->status().replicas.contains(partition)) {
    return true;
  }
  const storage::PartitionLog& log = *replica->log();
  const ReplicaFiles files = ReplicaFiles::read(machine.disk(), partition);
  // Full disks can delete segments without saving the new log start. After a crash, a gap stands for the deleted
  // records.
  const Offset deleted_below =
      std::min(log.integrity().health().sparse_below, world_.history.requested_start(partition));
  const Offset uploaded_below = std::min(log.tiering().local_start_offset(), world_.uploaded_end[partition]);
  const Offset start = std::max({log.log_start_offset(), deleted_below, uploaded_below});
  if (!log.integrity().health().is_intact() ||
      !files.is_sound(start, log.log_end_offset(), world_.is_compacted(partition))) {
    return true;
  }
  damaged_.erase({node, partition});
  has_wrong_offset_.erase({node, partition});
  return false;
}

bool DiskFaults::has_damage(NodeId node) {
  return std::ranges::any_of(world_.partitions, [&](const TopicPartition& one) { return is_damaged(node, one); });
}

std::string DiskFaults::describe_damage(NodeId node) {
  std::string text;
  for (const TopicPartition& partition : world_.partitions) {
    if (!is_damaged(node, partition)) continue;
    const ReplicaFiles files = target_on(node, partition).files;
    for (const StoredSegment& segment : files.segments) {
      text += fmt::format("broker{} {}.log has {} bytes:", node, segment.stem, segment.size);
      for (const StoredBatch& batch : segment.batches) {
        text += fmt::format(" {}-{}/{}@{}", batch.base_offset, batch.next_offset, batch.leader_epoch, batch.position);
      }
      text += '\n';
    }
  }
  return text;
}

bool DiskFaults::has_damage_besides(NodeId node) {
  return std::ranges::any_of(world_.cluster.brokers(),
                             [&](NodeId other) { return other != node && has_damage(other); });
}

bool DiskFaults::is_any_peer_damaged(const Target& target) {
  return std::ranges::any_of(world_.cluster.brokers(),
                             [&](NodeId other) { return other != target.node && is_damaged(other, target.partition); });
}

bool DiskFaults::have_copies(const Target& target, const std::vector<StoredBatch>& batches) {
  std::vector<ReplicaFiles> peers;
  for (const NodeId other : world_.cluster.brokers()) {
    if (other != target.node)
      peers.push_back(ReplicaFiles::read(world_.cluster.machine(other).disk(), target.partition));
  }
  return std::ranges::all_of(batches, [&](const StoredBatch& batch) {
    return std::ranges::any_of(peers, [&](const ReplicaFiles& peer) { return peer.holds(batch); });
  });
}

bool DiskFaults::is_dispensable(NodeId node, const TopicPartition& partition) {
  const Target target = target_on(node, partition);
  const auto has_copies = [&](const StoredSegment& segment) { return have_copies(target, segment.batches); };
  return !target.files.is_being_swapped && std::ranges::all_of(target.files.segments, has_copies) &&
         peers_account_for_deleted_records(target);
}

// Otherwise only this replica shows that the batches which the others lack were deleted.
bool DiskFaults::peers_account_for_deleted_records(const Target& target) {
  if (world_.is_compacted(target.partition) || target.files.segments.empty()) return true;
  Offset reached{0};
  std::set<std::pair<Offset, Offset>> ranges;
  for (const NodeId other : world_.cluster.brokers()) {
    if (other == target.node) continue;
    const Target peer = target_on(other, target.partition);
    auto starts = storage::read_offset_checkpoint(peer.disk, "/data/log-start-offset-checkpoint");
    if (starts) storage::correct_log_start(peer.disk, "/data", target.partition, *starts);
    if (starts && starts->contains(target.partition)) reached = std::max(reached, starts->at(target.partition));
    for (const StoredSegment& segment : peer.files.segments) {
      for (const StoredBatch& batch : segment.batches) ranges.emplace(batch.base_offset, batch.next_offset);
    }
  }
  for (const auto& [base_offset, next_offset] : ranges) {
    if (base_offset <= reached) reached = std::max(reached, next_offset);
  }
  return reached >= target.files.segments.front().base_offset;
}

bool DiskFaults::may_delete_records(NodeId leader, const TopicPartition& partition) {
  return !may_get_enospc_.contains(leader) || !is_any_peer_damaged(target_on(leader, partition));
}

// The bytes from `from` to `to`, exclusive. Every committed batch is on two replicas, unless one of them is damaged.
bool DiskFaults::may_destroy(const Target& target, const StoredSegment& segment, std::int64_t from, std::int64_t to) {
  std::vector<StoredBatch> batches;
  std::ranges::copy_if(segment.batches, std::back_inserter(batches),
                       [&](const StoredBatch& batch) { return batch.position < to && batch.end() > from; });
  if (batches.empty()) return false;
  if (is_damaged(target.node, target.partition) && has_wrong_offset_.contains({target.node, target.partition})) {
    return false;
  }
  const std::shared_ptr<Partition> replica = world_.replica(target.node, target.partition);
  if (replica != nullptr && batches.back().next_offset > replica->log()->integrity().fresh_from()) return false;
  return !is_any_peer_damaged(target) || (have_copies(target, batches) && !borders_on_gap(target, batches));
}

// Only the batches on both sides of a gap show that compaction has left it.
bool DiskFaults::borders_on_gap(const Target& target, const std::vector<StoredBatch>& batches) {
  if (!world_.is_compacted(target.partition)) return false;
  return std::ranges::any_of(world_.cluster.brokers(), [&](NodeId node) {
    std::optional<Offset> end;
    const ReplicaFiles files = target_on(node, target.partition).files;
    for (const StoredSegment& segment : files.segments) {
      for (const StoredBatch& batch : segment.batches) {
        const bool follows_gap = end && batch.base_offset > end;
        if (follows_gap && end <= batches.back().next_offset && batch.base_offset >= batches.front().base_offset) {
          return true;
        }
        end = batch.next_offset;
      }
    }
    return false;
  });
}

// A running broker would overwrite this evidence.
bool DiskFaults::is_checkpointed_beyond(const Target& target, Offset offset) {
  const auto is_beyond = [&](const char* path) {
    const auto offsets = storage::read_offset_checkpoint(target.disk, path);
    return offsets && offsets->contains(target.partition) && offsets->at(target.partition) > offset;
  };
  return !target.is_running &&
         (is_beyond("/data/recovery-point-offset-checkpoint") || is_beyond("/data/replication-offset-checkpoint"));
}

// --- choosing ---

DiskFaults::Target DiskFaults::target_on(NodeId node, const TopicPartition& partition) {
  Machine& machine = world_.cluster.machine(node);
  return {node, partition, machine.disk(), ReplicaFiles::read(machine.disk(), partition),
          machine.state() != MachineState::stopped};
}

// Often a partition that is damaged elsewhere, so that replicas have to repair each other.
DiskFaults::Target DiskFaults::any_target_on(NodeId node) {
  if (damaged_.empty() || world_.one_in(2)) return target_on(node, world_.any_of(world_.partitions));
  return target_on(node, std::next(damaged_.begin(), world_.between(0, std::ssize(damaged_) - 1))->second);
}

// Often the last one that has batches. Null if there is none.
const StoredSegment* DiskFaults::any_segment(const Target& target) {
  std::vector<const StoredSegment*> segments;
  for (const StoredSegment& segment : target.files.segments) {
    if (!segment.batches.empty()) segments.push_back(&segment);
  }
  if (segments.empty() || target.files.is_being_swapped) return nullptr;
  return world_.one_in(3) ? segments.back() : world_.any_of(segments);
}

void DiskFaults::note(const Target& target, const char* kind, const std::string& what) {
  world_.cluster.journal().note(
      fmt::format("on the {} broker{}, {}", target.is_running ? "running" : "stopped", target.node, what));
  ++world_.coverage[kind];
  if (is_any_peer_damaged(target)) ++world_.coverage["faults in a second replica"];
  ++world_.disk_faults[target.node];
  damaged_.emplace(target.node, target.partition);
  ever_damaged_.emplace(target.node, target.partition);
}

bool DiskFaults::damage(NodeId node) {
  // only_copy.h destroys the records of a single node.
  if (world_.cluster.is_single_node()) return damage_derived_file(any_target_on(node));
  constexpr int kAttempts = 6;
  const std::vector<bool (DiskFaults::*)(const Target&)> kinds = {
      &DiskFaults::flip_bit,        &DiskFaults::flip_bit,         &DiskFaults::zero_range,
      &DiskFaults::shorten_segment, &DiskFaults::shorten_segment,  &DiskFaults::remove_segment,
      &DiskFaults::remove_segment,  &DiskFaults::remove_directory, &DiskFaults::damage_derived_file};
  for (int attempt = 0; attempt < kAttempts; ++attempt) {
    const Target target = any_target_on(node);
    if (!target.files.is_being_swapped && (this->*world_.any_of(kinds))(target)) return true;
  }
  return false;
}

// --- records ---

bool DiskFaults::flip_bit(const Target& target) {
  const StoredSegment* segment = any_segment(target);
  if (segment == nullptr) return false;
  const StoredBatch batch = world_.one_in(4) ? segment->batches.back() : world_.any_of(segment->batches);
  if (!may_destroy(target, *segment, batch.position, batch.end())) return false;
  // No checksum covers the offset and the leader epoch. A response on its way would carry the wrong value, and a small
  // change of the epoch, or of an offset between gaps, contradicts nothing.
  constexpr auto kMagicByte = static_cast<std::int64_t>(record::kMagic);
  std::int64_t byte = world_.between(kMagicByte, std::ssize(batch.bytes) - 1);
  if (!target.is_running && world_.one_in(2)) byte = world_.between(0, kMagicByte - 2);
  const auto lowest_offset_byte = static_cast<std::int64_t>(record::kBatchLength) - 1;
  if (byte == lowest_offset_byte || byte == lowest_offset_byte - 1) {
    if (world_.is_compacted(target.partition) || is_damaged(target.node, target.partition)) return false;
    has_wrong_offset_.emplace(target.node, target.partition);
  }
  const std::int64_t bit = world_.between(0, 7);
  note(target, "flipped bits",
       fmt::format("flip bit {} of byte {} of the batch at offset {} in {}.log", bit, byte, batch.base_offset,
                   segment->stem));
  flip(target.disk, segment->stem + ".log", batch.position + byte, bit);
  return true;
}

bool DiskFaults::zero_range(const Target& target) {
  const StoredSegment* segment = any_segment(target);
  if (segment == nullptr) return false;
  const std::int64_t from = world_.between(0, (segment->size - 1) / 128) * 128;
  const std::int64_t to = std::min(segment->size, from + world_.between(1, 4) * 128);
  if (!may_destroy(target, *segment, from, to)) return false;
  note(target, "zeroed blocks", fmt::format("zero the bytes {} to {} of {}.log", from, to, segment->stem));
  zero(target.disk, segment->stem + ".log", from, to);
  return true;
}

bool DiskFaults::shorten_segment(const Target& target) {
  const StoredSegment* segment = any_segment(target);
  if (segment == nullptr) return false;
  const StoredBatch batch = world_.any_of(segment->batches);
  if (!may_destroy(target, *segment, batch.position, segment->size)) return false;
  const bool shows_without_torn_batch = segment == &target.files.segments.back()
                                            ? is_checkpointed_beyond(target, batch.base_offset)
                                            : !world_.is_compacted(target.partition);
  const bool is_torn = !shows_without_torn_batch || world_.one_in(2);
  const std::int64_t size = is_torn ? world_.between(batch.position + 1, batch.end() - 1) : batch.position;
  note(target, "shortened segments",
       fmt::format("cut {}.log {} offset {}", segment->stem, is_torn ? "inside" : "before", batch.base_offset));
  open_to_write(target.disk, segment->stem + ".log")->truncate({size}).value();
  return true;
}

void DiskFaults::tear_led_logs(NodeId node) {
  for (const TopicPartition& partition : world_.partitions) {
    if (world_.cluster.image()->partition(partition)->leader != node) continue;
    const Target target = target_on(node, partition);
    if (target.files.segments.empty() || target.files.is_being_swapped) continue;
    const StoredSegment& segment = target.files.segments.back();
    if (segment.batches.empty()) continue;
    const std::int64_t size = segment.batches.back().end() - 1;
    if (!may_destroy(target, segment, size, segment.size)) continue;
    note(target, "shortened segments", fmt::format("cut {}.log inside its last batch", segment.stem));
    open_to_write(target.disk, segment.stem + ".log")->truncate({size}).value();
  }
}

bool DiskFaults::remove_segment(const Target& target) {
  const StoredSegment* segment = any_segment(target);
  if (segment == nullptr || !may_destroy(target, *segment, 0, segment->size)) return false;
  const std::vector<StoredSegment>& segments = target.files.segments;
  const bool is_last = segment == &segments.back();
  // The batches that a running broker appends to the removed file are lost too.
  if (is_last && target.is_running && is_any_peer_damaged(target)) return false;
  bool shows_without_indexes = !world_.is_compacted(target.partition);
  if (is_last) {
    shows_without_indexes = is_checkpointed_beyond(target, segment->base_offset) &&
                            (segments.size() == 1 || !(segment - 1)->batches.empty());
  } else if (segment == &segments.front()) {
    const auto epochs =
        storage::read_epoch_checkpoint(target.disk, target.files.directory + "/leader-epoch-checkpoint");
    shows_without_indexes =
        shows_without_indexes && epochs && !epochs->empty() && epochs->front().start_offset < segments[1].base_offset;
  }
  const bool takes_indexes = shows_without_indexes && world_.one_in(2);
  if (!shows_without_indexes && !target.disk.exists(segment->stem + ".index").value()) return false;
  note(target, "missing segments", fmt::format("remove {}.{}", segment->stem, takes_indexes ? "*" : "log"));
  target.disk.remove_file(segment->stem + ".log").value();
  if (!takes_indexes) return true;
  for (const char* suffix : {".index", ".timeindex", ".txnindex"}) {
    target.disk.remove_file(segment->stem + suffix).has_value();
  }
  return true;
}

bool DiskFaults::remove_directory(const Target& target) {
  if (target.files.segments.empty()) return false;
  if (is_any_peer_damaged(target) && (target.is_running || !is_dispensable(target.node, target.partition)))
    return false;
  note(target, "missing directories", "remove " + target.files.directory);
  target.disk.remove_directory_tree(target.files.directory).value();
  return true;
}

bool DiskFaults::make_block_unreadable(NodeId node) {
  const Target target = any_target_on(node);
  const StoredSegment* segment = any_segment(target);
  if (segment == nullptr) return false;
  const std::int64_t from = world_.between(0, (segment->size - 1) / kDiskBlock) * kDiskBlock;
  const std::int64_t to = std::min(segment->size, from + kDiskBlock);
  // The batches that are appended to the block would be lost too.
  const bool may_grow = segment == &target.files.segments.back() && to - from < kDiskBlock;
  if (may_grow || !may_destroy(target, *segment, from, to)) return false;
  const std::string path = segment->stem + ".log";
  note(target, "unreadable blocks", fmt::format("make the bytes {} to {} of {} unreadable", from, to, path));
  zero(target.disk, path, from, to);
  io::FaultyFileSystem& faults = world_.cluster.machine(node).disk_faults();
  faults.before_each_call(
      [&faults, &disk = target.disk, path, from, to](io::FileCall call, const std::string& subject) {
        // The subject of a read is "PATH POSITION+SIZE".
        if (call != io::FileCall::read || !subject.starts_with(path + " ")) return;
        const std::int64_t position = std::stoll(subject.substr(path.size()));
        const std::int64_t end = position + std::stoll(subject.substr(subject.rfind('+')));
        if (position < to && end > from && is_zeroed(disk, path, from, to)) {
          faults.arm({.counted = io::FileCall::read, .fail_at = 1});
        }
      });
  return true;
}

// --- other files ---

// They are the evidence of lost records, so they are left alone while a replica of this broker is damaged.
bool DiskFaults::damage_derived_file(const Target& target) {
  if (has_damage(target.node) || target.files.derived_files.empty()) return false;
  std::string path = world_.any_of(target.files.derived_files);
  if (world_.one_in(3)) {
    path = world_.any_of<std::string>({"/data/recovery-point-offset-checkpoint", "/data/replication-offset-checkpoint",
                                       "/data/log-start-offset-checkpoint", "/data/cleaner-offset-checkpoint",
                                       target.files.directory + "/leader-epoch-checkpoint"});
  }
  const Result<io::FileStatus> status = target.disk.status(path);
  // A running broker trusts a transaction index that it has verified, until the scrubber looks at it again.
  if (!status || (target.is_running && path.ends_with(".txnindex"))) return false;
  // These runs do not cover the restoration of a single node's snapshot from the store.
  if (world_.is_tiered && world_.cluster.is_single_node() && path.ends_with(".snapshot")) return false;
  const std::int64_t size = status->size.value;
  const bool is_checkpoint = path.ends_with("-checkpoint");
  const std::int64_t position = world_.between(0, std::clamp<std::int64_t>(size - 1, 0, is_checkpoint ? size : 40));
  const std::int64_t choice = size == 0 ? 0 : world_.between(0, target.is_running || is_checkpoint ? 2 : 3);
  const char* const verbs[] = {"remove", "flip a bit of", "zero the end of", "shorten"};
  world_.cluster.journal().note(fmt::format("on the {} broker{}, {} {}", target.is_running ? "running" : "stopped",
                                            target.node, verbs[choice], path));
  ++world_.coverage[is_checkpoint ? "damaged checkpoints" : "damaged indexes and snapshots"];
  if (choice == 0) target.disk.remove_file(path).value();
  // A checkpoint has no checksum, so one digit in place of another would leave no evidence.
  if (choice == 1) flip(target.disk, path, position, is_checkpoint ? 7 : world_.between(0, 7));
  if (choice == 2) zero(target.disk, path, position, size);
  if (choice == 3) open_to_write(target.disk, path)->truncate({position}).value();
  return true;
}

// --- whole disks ---

void DiskFaults::fail_reads(NodeId node) {
  const io::Fault fault{.counted = io::FileCall::read, .fail_at = world_.between(1, 30)};
  world_.cluster.journal().note(fmt::format("fail read {} of broker{}", fault.fail_at, node));
  world_.cluster.machine(node).disk_faults().arm(fault);
}

void DiskFaults::fail_writes(NodeId node) {
  using io::Fault;
  const bool is_full = world_.one_in(2);
  const Fault fault{
      .counted = is_full ? io::FileCall::write | io::FileCall::reserve | io::FileCall::create : io::FileCall::changing,
      .fail_at = world_.between(1, 20),
      .shape = world_.any_of<Fault::Shape>(
          {Fault::Shape::refuse, Fault::Shape::shorten, is_full ? Fault::Shape::shorten : Fault::Shape::tear}),
      .repeat = world_.one_in(2) ? Fault::Repeat::once : Fault::Repeat::from_then_on,
      .sys_errno = is_full ? ENOSPC : EIO};
  world_.cluster.journal().note(fmt::format("fail write {} of broker{} with {}{}", fault.fail_at, node,
                                            is_full ? "ENOSPC" : "EIO",
                                            fault.repeat == Fault::Repeat::once ? "" : ", and all later ones"));
  if (is_full) may_get_enospc_.insert(node);
  world_.cluster.machine(node).disk_faults().arm(fault);
}

void DiskFaults::fill(NodeId node, DurationMs duration) {
  world_.cluster.journal().note(fmt::format("fill the disk of broker{} for {} ms", node, duration));
  full_until_[node] = world_.cluster.scheduler().elapsed() + duration;
}

void DiskFaults::supervise() {
  for (const NodeId node : world_.cluster.brokers()) {
    if (world_.cluster.machine(node).state() == MachineState::stopped) may_get_enospc_.erase(node);
    const bool is_full = world_.cluster.scheduler().elapsed() < full_until_[node];
    world_.cluster.machine(node).disk().set_space({.total = {100 * GiB}, .available = {is_full ? MiB : 50 * GiB}});
  }
}

void DiskFaults::back_up(NodeId node) {
  Machine& machine = world_.cluster.machine(node);
  if (machine.state() != MachineState::running || has_damage(node)) return;
  world_.cluster.journal().note("back up " + machine.name());
  backups_[node] = machine.disk().process_crash_clone();
}

bool DiskFaults::restore(NodeId node) {
  if (has_damage_besides(node)) return false;
  Machine& machine = world_.cluster.machine(node);
  world_.cluster.journal().note("restore " + machine.name());
  ++world_.coverage["stale backups"];
  machine.disk().remove_directory_tree("/data").value();
  copy_tree(*backups_.at(node), machine.disk(), "/data");
  storage::mark_as_restored(machine.disk(), "/data").value();
  machine.disk().sync_everything();
  for (const TopicPartition& partition : world_.partitions) damaged_.emplace(node, partition);
  ever_damaged_.insert(damaged_.begin(), damaged_.end());
  return true;
}

void DiskFaults::run_tool(NodeId node) {
  // This is a mistake while another replica has the records, but it must not cost them.
  if (world_.one_in(4)) return run_repair_accepting_loss(node);
  run_tool(node,
           *world_.any_of<const cli::Command*>(
               {&offline::repair_command, &offline::repair_command, &offline::reindex_command, &offline::roll_command}),
           {"/data"});
}

void DiskFaults::run_repair_accepting_loss(NodeId node) {
  run_tool(node, offline::repair_command, {"--accept-loss", "/data"});
}

void DiskFaults::run_tool(NodeId node, const cli::Command& tool, const std::vector<std::string>& arguments) {
  Machine& machine = world_.cluster.machine(node);
  const offline::CommandRun run = offline::run_command(tool, arguments, machine.disk(), &world_.cluster.scheduler());
  world_.cluster.journal().note(fmt::format("run `{}` on {}: exit code {}", tool.name, machine.name(), run.code));
  machine.logger().info("{}{}", run.out, run.err);
  ++world_.coverage[run.code == 0 ? "offline tools" : "offline tools that report a fault"];
}

void DiskFaults::read_all_logs() {
  for (const auto& [node, partition] : ever_damaged_) {
    const std::shared_ptr<Partition> replica = world_.replica(node, partition);
    if (replica == nullptr) continue;
    const storage::PartitionLog& log = *replica->log();
    std::vector<Offset> starts = {log.tiering().local_start_offset()};
    const ReplicaFiles files = target_on(node, partition).files;
    for (const StoredSegment& segment : files.segments) {
      if (segment.base_offset > starts.front()) starts.push_back(segment.base_offset);
      if (!segment.batches.empty()) starts.push_back(segment.batches.back().next_offset);
    }
    for (const Offset from : starts) {
      log.read({.from = from, .max_bytes = {MiB}, .at_least_one_batch = true, .limit = storage::ReadLimit::log_end})
          .has_value();
    }
    // A read can stumble over corrupt bytes before the log start.
    if (!log.integrity().health().is_intact()) damaged_.emplace(node, partition);
  }
}

}  // namespace cordwood::broker::simulation::randomized
