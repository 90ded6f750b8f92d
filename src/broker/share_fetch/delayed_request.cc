#include "broker/share_fetch/delayed_request.h"

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <memory>
#include <optional>
#include <utility>

#include "base/io_pool.h"
#include "broker/fetch/reading.h"
#include "broker/replication/delayed_operation.h"
#include "broker/request_meter.h"
#include "broker/security/quotas/client_quotas.h"
#include "broker/share_fetch/dependencies.h"
#include "broker/share_fetch/manager.h"
#include "broker/share_fetch/session_cache.h"
#include "broker/tiering/reads/remote_fetch.h"

namespace cordwood::broker::share_fetch {
namespace {

using protocol::ErrorCode;

// The size of a ShareFetch response without records: by itself, and for each partition with one acquired range.
constexpr std::int64_t kShareResponseBytes = 18;
constexpr std::int64_t kSharePartitionResponseBytes = 60;
// A remote read cannot grow step by step, as a local one does.
constexpr ByteCount kMinRemoteSliceBytes{1 * MiB};

// Counts the topics of a list that is ascending by key.
class TopicTally {
 public:
  void add(const PartitionKey& key) {
    if (count_ == 0 || key.topic_id != last_) ++count_;
    last_ = key.topic_id;
  }
  void report_to(metrics::Counter& counter) const {
    if (count_ > 0) counter.add(0, count_);
  }

 private:
  Uuid last_;
  std::uint64_t count_ = 0;
};

// Only the callbacks of the acknowledgements and the reads from disk run outside the event loop.
class DelayedShareRequest final : public DelayedOperation {
 public:
  DelayedShareRequest(Manager& manager, Exchange exchange, ShareRequest request, ShareResponder respond)
      : DelayedOperation(manager.dependencies().delayed_operations, exchange.peer()),
        manager_(manager),
        deps_(manager.dependencies()),
        exchange_(std::move(exchange)),
        request_(std::move(request)),
        respond_(std::move(respond)),
        is_overdue_(request_.max_wait.value <= 0) {}

  void run() {
    // Kafka reads while the acknowledgements are being stored, so its first attempt does not see the records that they
    // release. A consumer gets new records before the ones that it has just given back.
    if (request_.acknowledgements.has_releases()) begin_attempt();
    submit_acknowledgements();
    exchange_.release_frame();
    start();
  }

 private:
  void submit_acknowledgements() {
    RequestAcknowledgements& acknowledgements = request_.acknowledgements;
    // The extra count keeps callbacks that run at once from waking the operation.
    unconfirmed_.store(1);
    for (PartitionAcknowledgements& entry : acknowledgements.partitions) {
      if (!entry.is_submitted) continue;
      const std::shared_ptr<OpenPartition> open = request_.session->group()->find(entry.key);
      if (!open) {
        entry.status = {ErrorCode::UNKNOWN_TOPIC_OR_PARTITION, "This server does not host this topic-partition."};
        continue;
      }
      unconfirmed_.fetch_add(1);
      auto on_stored = [this, weak = weak_from_this(), &entry](const Status& status) {
        const auto alive = weak.lock();
        if (!alive) return;
        entry.status = status;
        if (unconfirmed_.fetch_sub(1) == 1) wake();
      };
      const std::string_view member_id = request_.session->member_id();
      if (open->state->acknowledge(member_id, acknowledgements.batches_of(entry), std::move(on_stored))) {
        request_.fetch.note_write(entry.key);
      }
    }
    acknowledgements.batches.clear();
    unconfirmed_.fetch_sub(1);
  }

  bool is_ready() override {
    if (unconfirmed_.load() != 0 || is_reading_disk_) return false;
    const MeteredWork work(exchange_.meter());
    if (request_.session ? try_fetch() : is_overdue_) return true;
    if (remote_deadline_) {
      set_deadline(*remote_deadline_);
    } else if (!is_overdue_ && (!deadline_ || remote_)) {
      if (!deadline_) deadline_ = deps_.env.clock.monotonic() + to_ns(request_.max_wait);
      set_deadline(*deadline_);
    }
    return false;
  }

  void begin_attempt() {
    request_.fetch.unwatch();
    request_.fetch.survey();
    is_in_attempt_ = true;
    remote_partitions_ = 0;
    remote_deadline_.reset();
  }

  // Returns whether the response is due.
  bool try_fetch() {
    RecordFetch& fetch = request_.fetch;
    if (!fetch.has_open_partitions()) return true;
    if (!is_in_attempt_) begin_attempt();
    // As in Fetch, max_wait does not limit the wait for a disk. The pool rejects a read only during a shutdown.
    while (std::optional<RecordFetch::DiskRead> read = fetch.read()) {
      if (!read->is_remote) return !read_on_pool(std::move(*read));
      read_remotely(*read);
    }
    is_in_attempt_ = false;
    if (remote_) remote_deadline_ = end_of_remote_wait();
    if (!remote_deadline_ && (is_overdue_ || fetch.is_enough())) {
      const Session::Standing standing = request_.session->standing(request_.epoch);
      if (standing == Session::Standing::overtaken) request_.error = ErrorCode::INVALID_SHARE_SESSION_EPOCH;
      if (standing != Session::Standing::current) return true;
      charge_quota(fetch.expected_bytes());
      if (request_.is_throttled) return true;
      if (fetch.acquire(request_.session->member_id()) || is_overdue_ || is_charged_) return true;
    }
    fetch.watch(waker());
    return false;
  }

  // The partition has no records in this attempt unless its read has ended. That wakes the request for another attempt.
  void read_remotely(const RecordFetch::DiskRead& read) {
    RecordFetch& fetch = request_.fetch;
    if (deps_.remote_reads == nullptr) return fetch.fail_read(ErrorCode::REPLICA_NOT_AVAILABLE);
    if (!remote_) remote_ = std::make_unique<tiering::RemoteFetch>(*deps_.remote_reads, fetch.max_bytes(), waker());
    ++remote_partitions_;
    const SliceOptions& wanted = read.options;
    const storage::ReadOptions options{
        .from = wanted.position.offset,
        .max_bytes = wanted.max_bytes,
        .at_least_one_batch = wanted.at_least_one_batch,
        .limit = wanted.is_read_committed ? storage::ReadLimit::last_stable : storage::ReadLimit::high_watermark};
    const ByteCount expected = std::max(kMinRemoteSliceBytes, wanted.expected_bytes + wanted.expected_bytes);
    tiering::RemoteRecords records = remote_->read(read.partition, options, std::min(expected, wanted.max_bytes));
    if (records.error != ErrorCode::NONE) return fetch.fail_read(records.error);
    storage::ReadResult result = offsets_only(*read.partition->log());
    result.range = std::move(records.result.range);
    result.aborted = std::move(records.result.aborted);
    result.in_older_segment = true;
    fetch.finish_read(slice_remote_batches(result, wanted));
  }

  // As in Fetch, remote.fetch.max.wait.ms takes the place of max_wait while a remote read runs.
  std::optional<MonotonicNs> end_of_remote_wait() {
    using Partitions = tiering::RemoteFetch::Partitions;
    if (!remote_->is_waiting()) return std::nullopt;
    if (request_.fetch.is_enough()) {
      const bool has_local = remote_partitions_ < request_.fetch.open_partitions();
      return remote_->worth_waiting_until(has_local ? Partitions::some_local : Partitions::all_remote);
    }
    if (deps_.env.clock.monotonic() < remote_->deadline()) return remote_->deadline();
    is_overdue_ = true;
    return std::nullopt;
  }

  // Returns false if the pool has stopped.
  bool read_on_pool(RecordFetch::DiskRead read) {
    const IoPool::Lane lane = read.partition->read_lane();
    // The task may outlive this request, so it uses `this` only on the loop, after locking `weak`.
    auto task = [this, weak = weak_from_this(), &deps = deps_, &loop = loop(), read = std::move(read),
                 meter = exchange_.meter()] {
      if (weak.expired()) return;
      const MeteredWork work(meter);
      const storage::PartitionLog& log = *read.partition->log();
      const auto slice = std::make_shared<Result<LogSlice>>(read_slice(log, read.options, ReadMode::may_wait));
      if (!*slice) deps.failures.report(log, slice->error());
      loop.post_bound(BoundFunction::weak(weak, [this, slice] {
        if (!exchange_.pending()) return;  // the request has ended during the read
        request_.fetch.finish_read(std::move(*slice));
        is_reading_disk_ = false;
        // A remote read that has ended meanwhile needs another attempt.
        if (remote_ && remote_->has_news()) wake();
        check();
      }));
    };
    is_reading_disk_ = deps_.env.io_pool.post(lane, std::move(task));
    return is_reading_disk_;
  }

  // Charges a ShareFetch once, for an estimate of its response.
  void charge_quota(ByteCount record_bytes) {
    if (!exchange_.meter() || !request_.is_fetch || std::exchange(is_charged_, true)) return;
    const auto partitions = std::ranges::count_if(request_.fetch.targets(), [](const FetchTarget& target) {
      return target.slice.has_value() || target.error != ErrorCode::NONE;
    });
    ByteCount bytes{record_bytes.value + kShareResponseBytes + partitions * kSharePartitionResponseBytes};
    // Records that just fit the quota would otherwise be throttled at every attempt.
    if (request_.quota_bytes) bytes = std::max(record_bytes, std::min(bytes, *request_.quota_bytes));
    const DurationMs pause = deps_.quotas.charge_fetch(exchange_, bytes);
    // An injected error has been counted as a hit, so the client must get it.
    request_.is_throttled = pause.value > 0 && exchange_.partition_errors() == nullptr;
    exchange_.throttle(pause);
  }

  bool on_deadline() override {
    is_overdue_ = true;
    if (request_.session) manager_.metrics().expired_fetches.add(0);
    return false;
  }

  void on_complete(Completion completion) override {
    const MeteredWork work(exchange_.meter());
    request_.fetch.unwatch();
    if (request_.session && request_.epoch == kFinalShareEpoch) {
      manager_.sessions().close(request_.session);
    }
    if (completion == Completion::disconnected) return exchange_.close("disconnected");
    if (unconfirmed_.load() != 0) return exchange_.close("the broker is shutting down");
    if (request_.error == ErrorCode::NONE) charge_quota({});
    if (remote_) remote_->finish();
    count_in_metrics();
    respond_(exchange_, request_);
  }

  void count_in_metrics() {
    Metrics& metrics = manager_.metrics();
    TopicTally fetched, failed_fetches, acknowledged, failed_acknowledgements;
    for (const FetchTarget& target : request_.fetch.targets()) {
      if (!target.is_rotated) continue;
      fetched.add(target.entry.key);
      if (target.error != ErrorCode::NONE) failed_fetches.add(target.entry.key);
    }
    for (const PartitionAcknowledgements& entry : request_.acknowledgements.partitions) {
      if (!entry.is_submitted) continue;
      acknowledged.add(entry.key);
      if (!entry.status.is_ok()) failed_acknowledgements.add(entry.key);
      for (std::size_t type = 1; entry.status.is_ok() && type < entry.counts.size(); ++type) {
        if (entry.counts[type] > 0) metrics.acknowledged_records.add(type - 1, entry.counts[type]);
      }
    }
    fetched.report_to(metrics.fetches);
    failed_fetches.report_to(metrics.failed_fetches);
    acknowledged.report_to(metrics.acknowledgements);
    failed_acknowledgements.report_to(metrics.failed_acknowledgements);
  }

  Manager& manager_;
  const Dependencies& deps_;
  Exchange exchange_;
  ShareRequest request_;
  const ShareResponder respond_;
  // The acknowledgements that the share coordinator has yet to store. Their statuses may be read once it is 0.
  std::atomic<std::size_t> unconfirmed_ = 0;
  bool is_overdue_;
  std::optional<MonotonicNs> deadline_;
  bool is_in_attempt_ = false;  // between the survey and the last read
  bool is_reading_disk_ = false;
  bool is_charged_ = false;
  std::unique_ptr<tiering::RemoteFetch> remote_;  // null until a partition turns out to be remote
  // Of the latest attempt.
  std::size_t remote_partitions_ = 0;
  std::optional<MonotonicNs> remote_deadline_;  // set if it waits for a remote read
};

}  // namespace

void start_share_request(Manager& manager, Exchange exchange, ShareRequest request, ShareResponder respond) {
  make_shared_reused<DelayedShareRequest>(manager, std::move(exchange), std::move(request), std::move(respond))->run();
}

}  // namespace cordwood::broker::share_fetch
