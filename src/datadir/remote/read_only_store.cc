#include "datadir/remote/read_only_store.h"

#include <utility>

#include "base/executor.h"
#include "base/io_pool.h"
#include "base/log.h"
#include "base/resources/memory_pool.h"
#include "datadir/record_walk.h"
#include "datadir/remote/tiering_settings.h"
#include "datadir/session_clock.h"
#include "remote_log/settings/open_store.h"

namespace cordwood::offline {
namespace {

constexpr ByteCount kToolReadMemory{512 * MiB};
constexpr std::size_t kToolReadAheadThreads = 8;
constexpr DurationMs kInterruptionCheckInterval{100};

}  // namespace

struct ReadOnlyStore::Parts {
  explicit Parts(const StoreProcess& process) : clock(process.clock), interrupted(process.interrupted) {}
  ~Parts() {
    stop.request_stop();
    timers.stop();
    read_ahead.stop();
  }

  // A signal handler can only set a flag, but a call that waits for the network needs a stop token.
  void watch_for_interruption() {
    if (interrupted) {
      stop.request_stop();
    } else {
      timers.schedule(clock.monotonic() + to_ns(kInterruptionCheckInterval), [this] { watch_for_interruption(); });
    }
  }

  SessionClock clock;
  const std::atomic<bool>& interrupted;
  MemoryLogger logger;
  std::vector<std::string> warnings;
  std::stop_source stop;
  std::unique_ptr<remote_log::SegmentStore> segments;
  ThreadExecutor timers{clock, "store-watch"};
  IoPool read_ahead{timers, kToolReadAheadThreads};
  std::optional<remote_log::RemoteReader> reader;
};

Result<std::unique_ptr<ReadOnlyStore>> ReadOnlyStore::open(const StoreProcess& process, const StoreChoice& choice) {
  const std::optional<remote_log::StoreSettings> settings = TRY(read_store_settings(process, choice));
  if (!settings) return std::unique_ptr<ReadOnlyStore>();
  auto parts = std::make_unique<Parts>(process);
  const remote_log::StoreEnvironment environment{
      .fs = &process.fs, .clock = &parts->clock, .random = &process.random, .logger = &parts->logger};
  parts->segments = TRY(remote_log::open_segment_store(*settings, environment, remote_log::StoreAccess::read_only));
  parts->warnings = settings->warnings;
  parts->reader.emplace(*parts->segments, parts->clock,
                        remote_log::ReaderOptions{std::make_shared<MemoryPool>(kToolReadMemory), &parts->read_ahead});
  parts->watch_for_interruption();
  return std::unique_ptr<ReadOnlyStore>(new ReadOnlyStore(std::move(parts)));
}

ReadOnlyStore::ReadOnlyStore(std::unique_ptr<Parts> parts) : parts_(std::move(parts)) {}
ReadOnlyStore::~ReadOnlyStore() = default;

remote_log::SegmentStore& ReadOnlyStore::segments() const {
  return *parts_->segments;
}
const remote_log::RemoteReader& ReadOnlyStore::reader() const {
  return *parts_->reader;
}
std::stop_token ReadOnlyStore::stop() const {
  return parts_->stop.get_token();
}
const std::vector<std::string>& ReadOnlyStore::warnings() const {
  return parts_->warnings;
}

Result<void> ReadOnlyStore::walk(const RemoteRange& range, const VisitBatch& visit) const {
  remote_log::BatchQuery query{.from = range.from, .end = range.end, .pattern = remote_log::ReadPattern::sequential};
  const remote_log::FoundSegment found = range.found();
  while (query.from < range.end) {
    const remote_log::StoredBatches batches = TRY(reader().read(found, query, stop()));
    if (batches.range.size == ByteCount{0}) break;
    Result<void> visited;
    const auto visit_entry = [&](BytesView entry, const record::EntryInfo& info, FilePosition) {
      visited = visit(entry, info);
      return visited ? record::Walk::go_on : record::Walk::stop;
    };
    // The reader has checked these batches, so nothing is skipped.
    TRY(walk_entries(*batches.range.source, batches.range.position, batches.range.position + batches.range.size,
                     batches.segment_base, visit_entry));
    TRY(std::move(visited));
    query.from = batches.next_offset;
    query.resume_at = batches.range.position + batches.range.size;
  }
  return {};
}

}  // namespace cordwood::offline
