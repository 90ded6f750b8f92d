#include "only_copy.h"

#include <algorithm>
#include <cstddef>
#include <functional>
#include <set>
#include <string>
#include <vector>

#include "../inspection_testing.h"
#include "actor.h"
#include "record/batch.h"
#include "replica_files.h"
#include "storage/manager/maintenance/log_scrubber.h"

namespace cordwood::broker::simulation::randomized {
namespace {

constexpr NodeId kOnlyNode{1};
// The scrubber rests for 30 seconds between two passes.
constexpr DurationMs kOnlyCopyTimeout{40'000};

using BatchSet = std::set<ByteVector>;

class OnlyCopy {
 public:
  OnlyCopy(World& world, DiskFaults& disks, SimulatedClient& client)
      : world_(world), disks_(disks), client_(client), partition_(world.any_of(world.data)) {}

  void run() {
    log_start_ = world_.replica(kOnlyNode, partition_)->log()->log_start_offset();
    const bool is_running = world_.one_in(3);
    if (!is_running && !stop()) return;
    const ReplicaFiles files = ReplicaFiles::read(machine().disk(), partition_);
    std::vector<const StoredSegment*> segments;
    for (const StoredSegment& segment : files.segments) {
      const bool is_needed = !segment.batches.empty() && segment.batches.back().next_offset > log_start_;
      if (is_needed && (!is_running || &segment != &files.segments.back())) segments.push_back(&segment);
    }
    if (segments.empty()) return;
    const BatchSet written = batches_in(files.directory, Files::segments);
    damage(*world_.any_of(segments), is_running);
    BatchSet intact = batches_in(files.directory, Files::segments);
    if (intact == written) return;
    if (is_running && !(expect_scrubber_report(files.directory, intact) && stop())) return;

    // A zeroed range may have changed the offset of a batch, which no checksum covers.
    std::erase_if(intact, [&](const ByteVector& batch) {
      return !written.contains(batch) || record::BatchView(batch).last_offset() < log_start_;
    });
    const bool is_repaired = world_.one_in(2);
    if (is_repaired) disks_.run_repair_accepting_loss(kOnlyNode);
    machine().start();
    if (!expect([this] { return machine().state() == MachineState::running; }, "the node does not start")) return;
    expect_kept(intact, batches_in(files.directory, Files::all), "is destroyed");
    if (is_repaired) expect_served(intact, written);
    expect_writable();
  }

 private:
  enum class Files : std::uint8_t { segments, all };

  Machine& machine() { return world_.cluster.machine(kOnlyNode); }

  bool expect(const std::function<bool()>& condition, const char* otherwise) {
    if (world_.cluster.scheduler().run_until(condition, kOnlyCopyTimeout)) return true;
    world_.history.violated(Invariant::cluster_recovers, otherwise);
    return false;
  }

  bool stop() {
    world_.one_in(2) ? machine().stop() : machine().crash();
    return expect([this] { return machine().state() == MachineState::stopped; }, "the node does not stop");
  }

  BatchSet batches_in(const std::string& directory, Files files) {
    BatchSet batches;
    const std::vector<io::DirectoryEntry> entries = machine().disk().list(directory).value();
    for (const io::DirectoryEntry& entry : entries) {
      const std::string path = io::join(directory, entry.name);
      if (entry.kind == io::DirectoryEntry::Kind::directory) {
        if (files == Files::all) batches.merge(batches_in(path, files));
      } else if (entry.name.ends_with(".log") || (files == Files::all && directory.contains("damaged"))) {
        for (StoredBatch& batch : find_batches(io::read_file(machine().disk(), path).value())) {
          batches.insert(std::move(batch.bytes));
        }
      }
    }
    return batches;
  }

  void damage(const StoredSegment& segment, bool is_running) {
    const std::string path = segment.stem + ".log";
    const StoredBatch batch = world_.any_of(segment.batches);
    const std::int64_t position = world_.between(batch.position + std::int64_t{record::kMagic}, batch.end() - 1);
    const std::shared_ptr<io::File> file = machine().disk().open(path, io::OpenMode::read_write).value();
    // A file that is still open hides its removal.
    const std::int64_t choice = world_.between(0, is_running ? 2 : 3);
    const char* const kinds[] = {"flipped bits", "zeroed blocks", "shortened segments", "missing segments"};
    ++world_.coverage[kinds[choice]];
    world_.cluster.journal().note(fmt::format("{} at byte {} of {}", kinds[choice], position, path));
    if (choice == 0) {
      const std::byte bit{static_cast<std::uint8_t>(1 << world_.between(0, 7))};
      file->write_at({position}, ByteVector{batch.bytes[static_cast<std::size_t>(position - batch.position)] ^ bit})
          .value();
    }
    if (choice == 1) {
      const std::int64_t size = std::min(world_.between(128, 512), segment.size - position);
      file->write_at({position}, ByteVector(static_cast<std::size_t>(size))).value();
    }
    if (choice == 2) file->truncate({world_.one_in(2) ? position : batch.position}).value();
    if (choice == 3) machine().disk().remove_file(path).value();
  }

  bool expect_scrubber_report(const std::string& directory, const BatchSet& before) {
    const auto has_reported = [this] {
      return machine().broker() != nullptr &&
             machine().broker()->logs().scrubber().status().corrupt_logs.contains(partition_);
    };
    if (!expect(has_reported, "the scrubber does not report the fault")) return false;
    ++world_.coverage["reports of the scrubber"];
    BatchSet needed = before;
    std::erase_if(needed, [&](const ByteVector& batch) { return record::BatchView(batch).last_offset() < log_start_; });
    expect_kept(needed, batches_in(directory, Files::segments), "has changed under the running node");
    return true;
  }

  void expect_kept(const BatchSet& expected, const BatchSet& found, const char* otherwise) {
    for (const ByteVector& batch : expected) {
      if (found.contains(batch)) continue;
      world_.history.violated(Invariant::acknowledged_is_kept,
                              fmt::format("the intact batch at offset {} of {} {}",
                                          record::BatchView(batch).base_offset(), partition_.to_string(), otherwise));
    }
  }

  // The repair may add markers and empty batches in place of lost ones.
  void expect_served(const BatchSet& intact, const BatchSet& written) {
    BatchSet served;
    for (StoredBatch& batch : find_batches(read_whole_log(*world_.replica(kOnlyNode, partition_)->log()))) {
      const record::BatchHeader header = record::BatchView(batch.bytes).header();
      if (!header.is_control() && header.record_count > 0 && !written.contains(batch.bytes)) {
        world_.history.violated(Invariant::visible_is_final,
                                fmt::format("offset {} holds a batch that nobody wrote", batch.base_offset));
      }
      served.insert(std::move(batch.bytes));
    }
    expect_kept(intact, served, "is not served after the repair");
  }

  void expect_writable() {
    client_.disconnect(kOnlyNode);
    const ByteVector batch = make_batch({"after the fault"}, world_.cluster.scheduler().now(), {});
    const auto produced =
        client_.call<protocol::ProduceResponse>(kOnlyNode, produce_request(partition_, batch), kProduceVersion);
    if (produced && produce_error(&produced->message) == ErrorCode::NONE) {
      const Offset offset{produced->message.responses[0].partition_responses[0].base_offset};
      const auto fetched = client_.call<protocol::FetchResponse>(
          kOnlyNode, fetch_request(partition_, offset, Isolation::read_uncommitted), kFetchVersion);
      const auto* result = fetched ? &fetched->message.responses.at(0).partitions.at(0) : nullptr;
      if (result != nullptr && result->records && as_text(result->records->bytes).contains("after the fault")) return;
    }
    world_.history.violated(Invariant::cluster_recovers, partition_.to_string() + " does not serve a new record");
  }

  World& world_;
  DiskFaults& disks_;
  SimulatedClient& client_;
  const TopicPartition partition_;
  Offset log_start_;
};

}  // namespace

void damage_the_only_copy(World& world, DiskFaults& disks, SimulatedClient& client) {
  OnlyCopy(world, disks, client).run();
}

}  // namespace cordwood::broker::simulation::randomized
