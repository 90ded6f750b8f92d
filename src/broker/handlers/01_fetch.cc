// Fetch (key 1), versions 4-18: v5 log start offset, v7 sessions, v9 epoch fencing, v12 flexible and diverging epochs, v13
// topic ids, v15 replica state, v16 leader hints.
//
// Answered when min_bytes are there, when something is due (an error, a diverging epoch, data of a closed segment), or when
// max_wait_ms are over; a fetch that waits is a DelayedFetch with a waiter on each partition. What is read stays in its
// file: an answer holds ranges. Every code was seen on Apache Kafka 4.4.0. Known difference: we send whole batches only,
// Kafka cuts the last one off at the limit.
//
// A follower's fetch also tells the leader its position (fetch_followers.h), and skips the idle partitions of its session
// (replication/fetch_session.h). A consumer that exceeds a quota gets a response without topics, and fetches again.
#include <algorithm>
#include <atomic>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "base/io_pool.h"
#include "broker/authorizer.h"
#include "broker/broker.h"
#include "broker/replication/fetch_session.h"
#include "broker/handlers/api_table.h"
#include "broker/handlers/fetch_followers.h"
#include "broker/handlers/fetch_reading.h"
#include "broker/handlers/partition_lookup.h"
#include "broker/handlers/scratch.h"
#include "broker/replication/delayed_operation.h"
#include "broker/request_meter.h"
#include "broker/security/quotas/client_quotas.h"
#include "broker/security/security.h"

namespace cordwood::broker {
namespace {

using protocol::ErrorCode;
using protocol::FetchRequest;
using protocol::FetchResponse;

constexpr std::int16_t kStorageErrorFrom = 6;
constexpr std::int16_t kFetchFromFollowerFrom = 11;
constexpr std::int16_t kFetchByIdFrom = 13;
constexpr std::int16_t kReplicaStateFrom = 15;
constexpr std::int16_t kFetchLeaderHintsFrom = 16;

struct FetchParams {
  FetchReader reader;
  std::int64_t min_bytes = 0;
  std::int64_t max_bytes = 0;
  std::int64_t max_wait_ms = 0;
  bool has_byte_quota = false;
};

// The size that Kafka charges for a response: its body and the length field, without the header.
ByteCount charged_size(const FetchResponse& response, std::int16_t version) {
  protocol::Encoder encoder(FetchResponse::form(version));
  encode(response, encoder, version);
  return {encoder.take().size() + std::int64_t{sizeof(std::int32_t)}};
}

// Offsets that tell, when they differ from those of a reading, that there is something new.
struct Watched {
  Offset high_watermark, last_stable_offset, log_start_offset, log_end_offset;
  bool operator==(const Watched&) const = default;
};

Watched watched(const storage::ReadResult& result) {
  return {result.high_watermark, result.last_stable_offset, result.log_start_offset, result.log_end_offset};
}

Watched watched(const storage::PartitionLog& log) {
  return {log.high_watermark(), log.last_stable_offset(), log.log_start_offset(), log.log_end_offset()};
}

// A fetch from its plan to its response. It goes through these phases:
//
//   1. first_pass: reads all partitions within the limits of the response. If that is enough, it responds.
//   2. waiting: reads again each partition that changes, until there is enough or max_wait_ms have passed.
//   3. last_pass: reads all partitions within the limits once more, and responds.
//
// A read that may wait for the disk goes to the I/O pool, and the phase continues at the same partition when the result
// arrives. As in Kafka, max_wait_ms does not limit the wait for a disk. Only the waiters run outside the event loop.
class DelayedFetch final : public DelayedOperation {
 public:
  DelayedFetch(Broker& broker, Exchange exchange, FetchPlan plan, FetchParams params)
      : DelayedOperation(broker.delayed_operations(), exchange.peer()), broker_(broker), exchange_(std::move(exchange)),
        plan_(std::move(plan)), params_(std::move(params)), readings_(count()) {
    begin_pass(Phase::first_pass);
  }

 private:
  enum class Phase { first_pass, waiting, last_pass };
  // A response that is only measured leaves the readings and the metrics as they are.
  enum class Purpose { send, measure };

  // The result of a read on the I/O pool, and what it was made for.
  struct DiskRead {
    std::shared_ptr<Partition> partition;
    bool has_divergence = false;
    Result<storage::ReadResult> result;
  };

  std::size_t count() const { return plan_.partitions.size(); }

  bool is_ready() override {
    if (is_reading_disk_) return false;
    const MeteredWork work(exchange_.meter());
    if (phase_ == Phase::first_pass) {
      if (!continue_pass()) return false;
      if (params_.max_wait_ms <= 0 || (plan_.partitions.empty() && !plan_.has_idle) || is_enough()) return true;
      begin_waiting();
    }
    if (phase_ == Phase::waiting) {
      if (!is_overdue_ && !add_resumed() && !read_changed()) return false;
      begin_pass(Phase::last_pass);
    }
    return continue_pass();
  }

  bool on_deadline() override {
    is_overdue_ = true;
    return false;
  }

  void on_complete(Completion completion) override {
    const MeteredWork work(exchange_.meter());
    if (completion == Completion::disconnected) {
      remove_waiters();
      return exchange_.close("disconnected");
    }
    if (completion == Completion::shut_down) {
      may_use_pool_ = false;
      begin_pass(Phase::last_pass);
      continue_pass();
    }
    answer();
  }

  void begin_pass(Phase phase) {
    remove_waiters();
    if (phase == Phase::last_pass) add_resumed();
    phase_ = phase;
    next_ = 0;
    budget_ = {ByteCount{params_.max_bytes}, true};
    disk_read_.reset();
  }

  // Adds the partitions of the session that are no longer idle. Returns whether there were any.
  bool add_resumed() {
    if (!plan_.has_idle || !FetchSessionCache::add_resumed(plan_)) return false;
    readings_.resize(count());
    return true;
  }

  // Reads the partitions in order within the limits of the whole response. The first one with data may exceed them, so
  // that a batch larger than the limits gets through. Returns false if it must wait for the I/O pool.
  bool continue_pass() {
    for (; next_ < count(); ++next_) {
      if (!read(next_, budget_)) return false;
      const std::int64_t bytes = readings_[next_].bytes();
      if (bytes > 0) budget_ = {ByteCount{std::max<std::int64_t>(0, budget_.max_bytes.value - bytes)}, false};
    }
    return true;
  }

  // Fills readings_[i]. Returns false if the read went to the I/O pool; the caller then repeats the call when the result
  // has arrived. The checks run again too, so a partition that was deleted meanwhile gets its proper error.
  bool read(std::size_t i, FetchBudget budget) {
    const FetchPartition& asked = plan_.partitions[i];
    FetchReading& reading = readings_[i];
    reading = {};
    const std::unique_ptr<DiskRead> disk_read = std::move(disk_read_);
    const auto options = prepare_fetch_read(broker_, exchange_, params_.reader, asked, budget, reading);
    if (!options) return true;
    const auto finish = [&](Result<storage::ReadResult> result) {
      finish_fetch_read(asked, options->limit, std::move(result), reading);
      // Had the leadership ended before the read, the follower could get records of another leader.
      if (params_.reader.is_follower()) {
        const ErrorCode error = check_fetch_role(*reading.partition, params_.reader, asked);
        if (error != ErrorCode::NONE) reading = {.error = error, .partition = reading.partition};
      }
      return true;
    };
    if (disk_read && disk_read->partition == reading.partition &&
        disk_read->has_divergence == reading.divergence.has_value()) {
      return finish(std::move(disk_read->result));
    }
    const storage::PartitionLog& log = *reading.partition->log();
    Result<std::optional<storage::ReadResult>> cached = log.read_if_cached(*options);
    if (!cached) {
      broker_.log_failed(log, cached.error());
      return finish(cached.error());
    }
    if (*cached) return finish(std::move(**cached));
    if (may_use_pool_ && read_on_pool(reading, *options)) return false;
    // The broker is shutting down.
    return finish(offsets_only(log));
  }

  // Returns false if the pool has stopped.
  bool read_on_pool(const FetchReading& reading, const storage::ReadOptions& options) {
    // The task may outlive this fetch, so it uses `this` only on the loop, after locking `weak`.
    auto task = [this, weak = weak_from_this(), &broker = broker_, &loop = loop(), partition = reading.partition,
                 has_divergence = reading.divergence.has_value(), options, meter = exchange_.meter()] {
      if (weak.expired()) return;
      const MeteredWork work(meter);
      DiskRead done{partition, has_divergence, read_from_disk(broker, *partition->log(), options)};
      loop.post([this, weak, done = std::move(done)]() mutable {
        const auto alive = weak.lock();
        if (!alive) return;
        disk_read_ = std::make_unique<DiskRead>(std::move(done));
        is_reading_disk_ = false;
        check();
      });
    };
    is_reading_disk_ = broker_.io_pool().post(reading.partition->read_lane(), std::move(task));
    return is_reading_disk_;
  }

  bool is_enough() const {
    std::int64_t bytes = 0;
    for (const FetchReading& reading : readings_) {
      if (reading.is_due()) return true;
      bytes += reading.bytes();
    }
    return bytes >= params_.min_bytes;
  }

  void begin_waiting() {
    phase_ = Phase::waiting;
    changed_ = std::make_unique<std::atomic<bool>[]>(count());
    waiters_.resize(count());
    for (std::size_t i = 0; i < count(); ++i) {
      wait_for(i);
      // No waiter reports a change between the read and the line above.
      const Partition& partition = *readings_[i].partition;
      if (check_fetch_role(partition, params_.reader, plan_.partitions[i]) != ErrorCode::NONE ||
          watched(*partition.log()) != watched(readings_[i].result)) {
        changed_[i] = true;
      }
    }
    if (plan_.has_idle) {
      FetchSessionCache::on_resumed(plan_, [weak = weak_from_this()] {
        if (const auto alive = weak.lock()) alive->wake();
      });
    }
    set_deadline(broker_.clock().monotonic() + to_ns(DurationMs{params_.max_wait_ms}));
  }

  void wait_for(std::size_t i) {
    waiters_[i].partition = readings_[i].partition;
    const bool is_follower = params_.reader.is_follower();
    const PartitionChanges interest{
        .log_end = is_follower, .high_watermark = !is_follower || plan_.partitions[i].high_watermark != kNoFollowerHighWatermark};
    waiters_[i].id = readings_[i].partition->add_waiter(interest, [this, weak = weak_from_this(), i] {
      const auto alive = weak.lock();
      if (!alive) return;
      changed_[i] = true;
      wake();
    });
  }

  void remove_waiters() {
    for (const Waiter& waiter : waiters_) waiter.partition->remove_waiter(waiter.id);
    waiters_.clear();
  }

  // Reads the partitions that changed, each as if it were alone. Returns whether it is time for the last pass.
  bool read_changed() {
    if (disk_read_ && read_alone(next_)) return true;
    for (std::size_t i = 0; i < count() && !is_reading_disk_; ++i) {
      if (!changed_[i].exchange(false)) continue;
      if (has_news_for_follower(i)) return true;
      // The waiter is renewed before the read, so that no change falls in between.
      waiters_[i].partition->remove_waiter(waiters_[i].id);
      wait_for(i);
      if (read_alone(i)) return true;
    }
    return !is_reading_disk_ && is_enough();
  }

  // Whether the response is due, as far as the offsets of a partition that changed tell without a read.
  bool has_news_for_follower(std::size_t i) const {
    if (!params_.reader.is_follower()) return false;
    const storage::PartitionLog& log = *waiters_[i].partition->log();
    // DeleteRecords waits until the follower has heard of the new start.
    if (log.log_start_offset() > readings_[i].result.log_start_offset) return true;
    return params_.min_bytes <= 1 && !readings_[i].is_throttled && log.log_end_offset().value > plan_.partitions[i].fetch_offset;
  }

  // Returns whether this partition alone makes the response due.
  bool read_alone(std::size_t i) {
    next_ = i;
    if (!read(i, {ByteCount{params_.max_bytes}, true})) return false;
    // Another partition of this name may have replaced the one that has the waiter.
    return readings_[i].is_due() || readings_[i].partition != waiters_[i].partition;
  }

  void answer() {
    std::vector<FetchVerdict> verdicts;
    verdicts.reserve(count());
    for (const FetchReading& reading : readings_) {
      FetchVerdict& verdict = verdicts.emplace_back();
      verdict.error = reading.error;
      if (reading.error != ErrorCode::NONE) continue;
      verdict.high_watermark = reading.result.high_watermark.value;
      verdict.log_start_offset = reading.result.log_start_offset.value;
      verdict.has_records = reading.bytes() > 0;
      verdict.has_diverging_epoch = reading.divergence.has_value();
      verdict.has_preferred_replica = reading.preferred_replica.has_value();
      if (plan_.follower) verdict.partition = reading.partition;
    }
    if (exchange_.meter() && !params_.reader.is_follower() && answer_if_throttled(verdicts)) return;
    exchange_.answer(make_response(broker_.fetch_sessions().finish(plan_, verdicts), Purpose::send));
  }

  // Charges the quotas for the response that is due. If one is exceeded, responds without topics and returns true.
  bool answer_if_throttled(const std::vector<FetchVerdict>& verdicts) {
    const FetchSessionCache::Conclusion preview = FetchSessionCache::preview(plan_, verdicts);
    ByteCount bytes;
    if (params_.has_byte_quota) bytes = charged_size(make_response(preview, Purpose::measure), exchange_.version());
    const DurationMs pause = broker_.security().quotas().charge_fetch(exchange_, bytes);
    if (pause.value == 0) return false;
    exchange_.throttle(pause);
    FetchResponse response;
    response.error_code = preview.error;
    response.session_id = preview.session_id;
    exchange_.answer(response);
    return true;
  }

  FetchResponse make_response(const FetchSessionCache::Conclusion& conclusion, Purpose purpose) {
    FetchResponse response;
    response.error_code = conclusion.error;
    response.session_id = conclusion.session_id;
    const FetchKey* last = nullptr;
    for (std::size_t i = 0; i < conclusion.include.size(); ++i) {
      if (!conclusion.include[i]) continue;
      const FetchPartition& asked = plan_.partitions[i];
      if (last == nullptr || !last->same_topic(asked.key)) {
        FetchResponse::Topic& topic = response.responses.emplace_back();
        topic.topic = asked.key.topic;
        topic.topic_id = asked.key.topic_id;
      }
      last = &asked.key;
      fill(asked, readings_[i], response, response.responses.back().partitions.emplace_back(), purpose);
    }
    return response;
  }

  void fill(const FetchPartition& asked, FetchReading& reading, FetchResponse& response, FetchResponse::Partition& into,
            Purpose purpose) {
    into.partition_index = asked.key.partition.value;
    into.error_code = reading.error;
    into.high_watermark = -1;
    // Never null: that breaks clients (KAFKA-18646).
    into.records.emplace();
    if (reading.error == ErrorCode::NONE) {
      into.high_watermark = reading.result.high_watermark.value;
      into.last_stable_offset = reading.result.last_stable_offset.value;
      into.log_start_offset = reading.result.log_start_offset.value;
      if (reading.bytes() > 0 && purpose == Purpose::send) count_sent(*reading.partition, reading.result.range.size);
      if (reading.preferred_replica) into.preferred_read_replica = reading.preferred_replica->value;
      if (purpose == Purpose::send) {
        into.records->range = std::move(reading.result.range);
      } else {
        into.records->range = reading.result.range;
      }
      if (reading.divergence) {
        into.diverging_epoch.epoch = reading.divergence->epoch;
        into.diverging_epoch.end_offset = reading.divergence->end_offset.value;
      }
      if (!params_.reader.read_committed) return;
      auto& aborted = into.aborted_transactions.emplace();
      for (const storage::AbortedTransaction& transaction : reading.result.aborted) {
        auto& entry = aborted.emplace_back();
        entry.producer_id = transaction.producer_id;
        entry.first_offset = transaction.first_offset.value;
      }
      return;
    }
    if (reading.error == ErrorCode::UNKNOWN_TOPIC_OR_PARTITION || reading.error == ErrorCode::UNKNOWN_TOPIC_ID ||
        reading.error == ErrorCode::TOPIC_AUTHORIZATION_FAILED) {
      into.aborted_transactions.emplace();
    }
    if (reading.error == ErrorCode::KAFKA_STORAGE_ERROR && exchange_.version() < kStorageErrorFrom) {
      into.error_code = ErrorCode::NOT_LEADER_OR_FOLLOWER;
    }
    bool wrong_leader =
        reading.error == ErrorCode::NOT_LEADER_OR_FOLLOWER || reading.error == ErrorCode::FENCED_LEADER_EPOCH;
    if (wrong_leader && exchange_.version() >= kFetchLeaderHintsFrom) {
      LeaderHint leader = reading.partition ? leader_hint(broker_, reading.partition->name())
                                            : leader_hint(broker_, asked.key.topic_id, asked.key.partition);
      into.current_leader.leader_id = leader.leader_id;
      into.current_leader.leader_epoch = leader.leader_epoch;
      if (!params_.reader.is_follower()) add_node_endpoint(broker_, exchange_.peer(), leader.leader_id, response.node_endpoints);
    }
  }

  void count_sent(Partition& partition, ByteCount bytes) {
    if (params_.reader.is_follower()) return count_replicated_bytes(broker_, partition, bytes);
    partition.count_fetched(bytes);
  }

  Broker& broker_;
  Exchange exchange_;
  FetchPlan plan_;
  FetchParams params_;
  std::vector<FetchReading> readings_;  // parallel to plan_.partitions
  Phase phase_ = Phase::first_pass;
  std::size_t next_ = 0;  // the partition that is being read
  FetchBudget budget_;    // for that partition, in a pass
  bool is_overdue_ = false;
  bool may_use_pool_ = true;
  bool is_reading_disk_ = false;
  std::unique_ptr<DiskRead> disk_read_;  // for partition next_, until read() takes it
  struct Waiter {
    std::shared_ptr<Partition> partition;
    Partition::WaiterId id = 0;
  };
  // Both parallel to them as well. A waiter may still be called after it was removed, so changed_ stays to the end.
  std::vector<Waiter> waiters_;
  std::unique_ptr<std::atomic<bool>[]> changed_;
};

// A request that is refused as a whole: every partition with the code of the request.
void refuse(Exchange& exchange, const FetchRequest& request, ErrorCode error) {
  FetchResponse response;
  response.error_code = error;
  response.session_id = request.session_id;
  for (const FetchRequest::Topic& topic : request.topics) {
    auto& answers = response.responses.emplace_back();
    answers.topic = topic.topic;
    answers.topic_id = topic.topic_id;
    for (const FetchRequest::Partition& partition : topic.partitions) {
      auto& answer = answers.partitions.emplace_back();
      answer.partition_index = partition.partition;
      answer.error_code = error;
      answer.high_watermark = -1;
      answer.records.emplace();
    }
  }
  exchange.answer(response);
}

FetchSessionCache::Request session_request(const FetchRequest& request, std::int16_t version, bool is_follower) {
  FetchSessionCache::Request asked;
  asked.session_id = request.session_id;
  asked.epoch = request.session_epoch;
  asked.uses_topic_ids = version >= kFetchByIdFrom;
  asked.privileged = is_follower;
  std::size_t partitions = 0;
  for (const FetchRequest::Topic& topic : request.topics) partitions += topic.partitions.size();
  asked.partitions.reserve(partitions);
  for (const FetchRequest::Topic& topic : request.topics) {
    for (const FetchRequest::Partition& partition : topic.partitions) {
      asked.partitions.push_back({{topic.topic_id, topic.topic, PartitionId{partition.partition}},
                                  partition.fetch_offset,
                                  partition.partition_max_bytes,
                                  partition.current_leader_epoch,
                                  partition.last_fetched_epoch,
                                  partition.log_start_offset,
                                  partition.high_watermark});
    }
  }
  for (const FetchRequest::ForgottenTopic& topic : request.forgotten_topics_data) {
    for (std::int32_t partition : topic.partitions) {
      asked.forgotten.push_back({topic.topic_id, topic.topic, PartitionId{partition}});
    }
  }
  return asked;
}

// A follower counts as caught up only as of its last recorded fetch, so idle partitions are looked at well within the lag
// limit. A fetch that waits for more than one byte has to watch all of its partitions.
std::optional<IdleFollower> idle_follower_of(const Broker& broker, const FetchParams& params) {
  constexpr std::int64_t kMaxIdleMs = 1000;
  constexpr std::int64_t kChecksPerLagLimit = 8;
  if (!params.reader.is_follower() || !broker.is_cluster_member() || params.min_bytes > 1) return std::nullopt;
  const DurationMs max_idle{std::min(kMaxIdleMs, broker.config().replica_lag_time_max_ms.value / kChecksPerLagLimit)};
  return IdleFollower{NodeId{params.reader.replica_id}, to_ns(max_idle)};
}

// Followers are exempt. A consumer's response is capped, because a larger one would be throttled at every attempt.
void apply_fetch_quotas(Broker& broker, const Exchange& exchange, FetchParams& params) {
  if (params.reader.is_follower()) return exchange.meter()->settle();
  const std::optional<ByteCount> allowed = broker.security().quotas().max_fetch_bytes(exchange);
  params.has_byte_quota = allowed.has_value();
  if (allowed) params.max_bytes = std::min(params.max_bytes, allowed->value);
}

struct FetchScratchRelease {
  ~FetchScratchRelease() { release_if_large(request); }
  FetchRequest& request;
};

}  // namespace

void handle_fetch(Broker& broker, Exchange exchange) {
  FetchParams params;
  FetchPlan plan;
  {
    auto scratch = broker.scratch().fetch.take(&exchange.loop());
    FetchRequest& request = *scratch;
    const FetchScratchRelease release{request};
    if (!exchange.decode(request)) return;
    params.reader.replica_id =
        exchange.version() >= kReplicaStateFrom ? request.replica_state.replica_id : request.replica_id;
    params.reader.read_committed = request.isolation_level == 1;
    params.reader.by_topic_id = exchange.version() >= kFetchByIdFrom;
    if (params.reader.is_follower() &&
        authorise(exchange, Operation::cluster_action, Resource::cluster, kClusterResource) == Verdict::denied) {
      // It goes on as a consumer, so that it has a quota, moves no replica and cannot evict other sessions.
      params.reader.replica_id = -1;
      params.reader.is_denied = true;
    }
    if (request.isolation_level != 0 && request.isolation_level != 1) {
      return refuse(exchange, request, ErrorCode::UNKNOWN_SERVER_ERROR);
    }
    params.max_wait_ms = request.max_wait_ms;
    params.max_bytes =
        std::clamp<std::int64_t>(request.max_bytes, 0, std::max<std::int64_t>(0, broker.config().fetch_max_bytes.value));
    if (exchange.meter()) apply_fetch_quotas(broker, exchange, params);
    params.min_bytes = std::min<std::int64_t>(request.min_bytes, params.max_bytes);
    if (params.reader.is_follower()) {
      identify_follower(broker, request.replica_state.replica_epoch, params.reader);
    } else if (broker.is_cluster_member() && exchange.version() >= kFetchFromFollowerFrom) {
      params.reader.may_read_follower = true;
      if (broker.config().replica_selector == ReplicaSelector::rack_aware) params.reader.rack = request.rack_id;
    }
    FetchSessionCache::Request asked = session_request(request, exchange.version(), params.reader.is_follower());
    asked.follower = idle_follower_of(broker, params);
    plan = broker.fetch_sessions().begin(std::move(asked));
  }
  if (plan.error != ErrorCode::NONE) {
    FetchResponse response;
    response.error_code = plan.error;
    return exchange.answer(response);
  }
  if (params.reader.is_follower()) {
    record_follower_positions(broker, params.reader, plan.partitions);
    record_follower_positions(broker, params.reader, std::exchange(plan.still_idle, {}));
  }
  std::make_shared<DelayedFetch>(broker, std::move(exchange), std::move(plan), std::move(params))->start();
}

}  // namespace cordwood::broker
