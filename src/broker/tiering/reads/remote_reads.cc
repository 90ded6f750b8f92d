#include "broker/tiering/reads/remote_reads.h"

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <stop_token>
#include <utility>

#include "broker/replication/partition.h"
#include "broker/storage_errors.h"
#include "broker/tiering/on_demand_pool.h"
#include "broker/tiering/reads/kept_reads.h"
#include "broker/tiering/reads/read_failures.h"
#include "broker/tiering/reads/reader_pool.h"
#include "broker/tiering/reads/replica_reader.h"
#include "broker/tiering/transfer_quota.h"
#include "storage/log/tiering/log_tiering.h"

namespace cordwood::broker::tiering {
namespace {

using protocol::ErrorCode;

constexpr std::size_t kReadAheadThreads = 16;
// One ListOffsets request can name thousands of partitions, and its lookups hold no memory while they wait.
constexpr std::size_t kMaxWaitingSearches = 10'000;
constexpr DurationMs kReadSweepInterval{5'000};
constexpr DurationMs kKeptResultLifetime{10'000};
constexpr DurationMs kKeptResultLifetimeWithoutMemory{1'000};

}  // namespace

// The values of the label `reason`.
enum class ReadDeferral : std::uint8_t { quota, queue, memory };

struct RemoteReadMetrics {
  explicit RemoteReadMetrics(metrics::Registry& registry)
      : requests(registry.add_counter({"kafka_server_brokertopicmetrics_remotefetchrequests_total",
                                       "Reads of records from remote storage.",
                                       {}})),
        bytes(registry.add_counter({"kafka_server_brokertopicmetrics_remotefetchbytes_total",
                                    "Bytes of records read from remote storage.",
                                    {}})),
        errors(registry.add_counter(
            {"kafka_server_brokertopicmetrics_remotefetcherrors_total", "Reads from remote storage that failed.", {}})),
        expired(registry.add_counter({"kafka_server_delayedremotefetchmetrics_expires_total",
                                      "Fetches that stopped waiting for remote storage.",
                                      {}})),
        deferred(registry.add_counter({"cordwood_remote_reads_deferred_total",
                                       "Remote reads that were left to a later fetch.",
                                       {{"reason", {"quota", "queue", "memory"}}}})),
        pending(registry.add_gauge({"cordwood_remote_reads_pending", "Remote reads that wait for a thread.", {}})) {}

  void count(ReadDeferral reason) { deferred.add(static_cast<std::size_t>(reason)); }

  metrics::Counter& requests;
  metrics::Counter& bytes;
  metrics::Counter& errors;
  metrics::Counter& expired;
  metrics::Counter& deferred;
  metrics::Gauge& pending;
};

struct RemoteReads::Parts : std::enable_shared_from_this<Parts> {
  Parts(const ServiceEnvironment& environment, const CatalogSource& source, remote_log::SegmentStore& store,
        Executor* runner)
      : env(environment),
        catalogs(source),
        metrics(env.metrics),
        quota(env.clock, env.config.remote_log.manager_fetch_quota_window_num,
              env.config.remote_log.manager_fetch_quota_window_size_seconds),
        failures(env.clock, env.logger),
        read_ahead(make_on_demand_pool(env.timers, runner, kReadAheadThreads)),
        reader(store, env.clock, {.memory = env.memory.remote_reads(), .read_ahead = read_ahead.get()}),
        pool(env.timers, runner, metrics.pending) {}

  ReplicaReader reader_of(const Partition& partition) const {
    return {reader, catalogs, partition, stopping.get_token()};
  }

  RemoteRecords read(const Partition& partition, const storage::ReadOptions& options);
  void search(const Partition& partition, const RemoteSearch& search, const SearchDone& done);
  ErrorCode report(const Partition& partition, const Error& error);
  // The timer runs only while something is kept or cached.
  void schedule_sweep();
  void sweep();

  const ServiceEnvironment& env;
  const CatalogSource& catalogs;
  RemoteReadMetrics metrics;
  TransferQuota quota;
  ReadFailureLog failures;
  std::stop_source stopping;
  std::atomic<DurationMs> fetch_max_wait;
  std::atomic<DurationMs> list_offsets_timeout;
  std::atomic<bool> has_sweep_timer = false;
  const std::unique_ptr<IoPool> read_ahead;
  const remote_log::RemoteReader reader;
  KeptReads kept;
  ReaderPool pool;
};

RemoteRecords RemoteReads::Parts::read(const Partition& partition, const storage::ReadOptions& options) {
  ReplicaReader replica = reader_of(partition);
  Result<storage::ReadResult> result = replica.read(options, *env.memory.remote_reads());
  schedule_sweep();
  if (!result && result.error().code == Errc::limit) {
    metrics.count(ReadDeferral::memory);
    kept.drop_ended_before(env.clock.monotonic() - to_ns(kKeptResultLifetimeWithoutMemory));
    return {};
  }
  metrics.requests.add(0);
  if (!result) {
    // Retention moves the log start before it deletes a segment.
    if (options.from < partition.log()->log_start_offset()) return {ErrorCode::OFFSET_OUT_OF_RANGE};
    const ErrorCode error = report(partition, result.error());
    // A client retries after a failure of the disk, as it does for local records.
    return {replica.has_disk_failed() ? error_code_of(result.error().code) : error};
  }
  metrics.bytes.add(0, static_cast<std::uint64_t>(result->range.size.value));
  quota.charge(result->range.size);
  return {ErrorCode::NONE, *std::move(result)};
}

void RemoteReads::Parts::search(const Partition& partition, const RemoteSearch& search, const SearchDone& done) {
  const Offset log_start = partition.log()->log_start_offset();
  const Result<std::optional<storage::FoundRecord>> found = reader_of(partition).complete(search);
  schedule_sweep();
  if (found) return done({ErrorCode::NONE, *found});
  // If retention has deleted the segment meanwhile, the client's retry succeeds.
  const bool has_moved = partition.log()->log_start_offset() != log_start;
  done({has_moved ? ErrorCode::REPLICA_NOT_AVAILABLE : report(partition, found.error())});
}

ErrorCode RemoteReads::Parts::report(const Partition& partition, const Error& error) {
  // A catalog that loads and a broker that stops are routine.
  if (error.code != Errc::locked && error.code != Errc::closed) {
    metrics.errors.add(0);
    failures.report(partition.name(), error);
  }
  return remote_read_error_code(error.code);
}

void RemoteReads::Parts::schedule_sweep() {
  if (stopping.stop_requested() || has_sweep_timer.exchange(true)) return;
  env.timers.schedule(env.clock.monotonic() + to_ns(kReadSweepInterval), [weak = weak_from_this()] {
    if (const std::shared_ptr<Parts> self = weak.lock(); self && !self->stopping.stop_requested()) self->sweep();
  });
}

void RemoteReads::Parts::sweep() {
  has_sweep_timer.store(false);
  const bool has_reads = kept.drop_ended_before(env.clock.monotonic() - to_ns(kKeptResultLifetime));
  if (reader.expire() || has_reads) schedule_sweep();
}

RemoteReads::RemoteReads(const ServiceEnvironment& env, const CatalogSource& catalogs, remote_log::SegmentStore& store,
                         Executor* runner)
    : parts_(std::make_shared<Parts>(env, catalogs, store, runner)) {
  configure(env.config.remote_log);
}

RemoteReads::~RemoteReads() {
  stop();
}

void RemoteReads::configure(const RemoteLogConfig& settings) {
  parts_->pool.set_threads(static_cast<std::size_t>(std::max(1, settings.reader_threads)));
  parts_->quota.set_limit(settings.manager_fetch_max_bytes_per_second);
  parts_->fetch_max_wait.store(settings.fetch_max_wait_ms);
  // The setting has no upper bound, but a deadline in nanoseconds has.
  parts_->list_offsets_timeout.store(std::min(settings.list_offsets_request_timeout_ms, DurationMs{INT32_MAX}));
}

void RemoteReads::stop() {
  parts_->stopping.request_stop();
  parts_->pool.stop();
  parts_->read_ahead->stop();
}

const remote_log::RemoteReader& RemoteReads::reader() const {
  parts_->schedule_sweep();
  return parts_->reader;
}

const CatalogSource& RemoteReads::catalogs() const {
  return parts_->catalogs;
}

const Clock& RemoteReads::clock() const {
  return parts_->env.clock;
}

DurationMs RemoteReads::fetch_max_wait() const {
  return parts_->fetch_max_wait.load();
}

DurationMs RemoteReads::list_offsets_timeout() const {
  return parts_->list_offsets_timeout.load();
}

std::shared_ptr<RemoteRead> RemoteReads::start_read(const std::shared_ptr<Partition>& partition,
                                                    const RemoteReadKey& key, ByteCount max_bytes) {
  Parts& parts = *parts_;
  if (std::shared_ptr<RemoteRead> known = parts.kept.find(key, max_bytes)) return known;
  if (parts.quota.pause() > DurationMs{0}) {
    parts.metrics.count(ReadDeferral::quota);
    return nullptr;
  }
  auto read = std::make_shared<RemoteRead>(key, max_bytes, parts.env.clock.monotonic());
  parts.kept.add(read);
  auto task = [&parts, partition, read] {
    RemoteRecords records =
        parts.read(*partition, {.from = read->key().from, .max_bytes = read->max_bytes(), .limit = read->key().limit});
    // Only the fetches that are waiting get an error. A later one tries again.
    if (records.result.range.size.value == 0) parts.kept.remove(*read);
    read->end(std::move(records), parts.env.clock.monotonic());
  };
  const auto max_waiting = static_cast<std::size_t>(parts.env.config.remote_log.reader_max_pending_tasks);
  if (parts.pool.post(partition->name(), max_waiting, std::move(task))) return read;
  parts.metrics.count(ReadDeferral::queue);
  parts.kept.remove(*read);
  // A fetch on another event loop may have found it meanwhile.
  read->end({}, parts.env.clock.monotonic());
  return nullptr;
}

void RemoteReads::release(const RemoteRead& read) {
  parts_->kept.remove(read);
}

void RemoteReads::count_expired_fetch() {
  parts_->metrics.expired.add(0);
}

bool RemoteReads::read_once(const std::shared_ptr<Partition>& partition, const storage::ReadOptions& options,
                            std::function<void(RemoteRecords)> done) {
  return parts_->pool.post(
      partition->name(), kMaxWaitingSearches,
      [&parts = *parts_, partition, options, done = std::move(done)] { done(parts.read(*partition, options)); });
}

void RemoteReads::complete_search(const std::shared_ptr<Partition>& partition, std::optional<TimestampMs> target,
                                  const std::optional<storage::FoundRecord>& local, std::weak_ptr<const void> owner,
                                  const SearchDone& done) {
  Parts& parts = *parts_;
  const RemoteSearch search{target, local};
  const Result<bool> needs_store = parts.reader_of(*partition).needs_store(search);
  if (!needs_store) return done({parts.report(*partition, needs_store.error())});
  if (!*needs_store) return done({ErrorCode::NONE, local});
  auto task = [&parts, partition, search, owner = std::move(owner), done] {
    if (!owner.expired()) parts.search(*partition, search, done);
  };
  if (!parts.pool.post(partition->name(), kMaxWaitingSearches, std::move(task))) {
    done({ErrorCode::REPLICA_NOT_AVAILABLE});
  }
}

bool has_remote_only_records(const storage::PartitionLog& log) {
  const Offset log_start = log.log_start_offset();
  return log.tiering().is_tiered() && log_start < log.tiering().local_start_offset();
}

}  // namespace cordwood::broker::tiering
