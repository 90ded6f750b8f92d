#include "broker/fetch/response.h"

#include <cstdint>
#include <utility>
#include <vector>

#include "base/threads/spares.h"
#include "broker/fetch/followers.h"
#include "broker/security/quotas/client_quotas.h"
#include "protocol/messages/fetch.h"

namespace cordwood::broker {
namespace {

using protocol::ErrorCode;
using protocol::FetchResponse;

constexpr std::int16_t kStorageErrorFrom = 6;
constexpr std::int16_t kFetchLeaderHintsFrom = 16;

// The size that Kafka charges for a response: its body and the length field, without the header.
ByteCount charged_size(const FetchResponse& response, std::int16_t version) {
  protocol::Encoder encoder(FetchResponse::form(version));
  encode(response, encoder, version);
  return {encoder.take().size() + std::int64_t{sizeof(std::int32_t)}};
}

FetchVerdict fetch_verdict_of(const FetchReading& reading, const FetchPlan& plan) {
  if (reading.error != ErrorCode::NONE) return {.error = reading.error};
  const bool may_become_idle = plan.kind == FetchPlan::Kind::incremental && reading.bytes() == 0;
  return {.high_watermark = reading.result.high_watermark.value,
          .log_start_offset = reading.result.log_start_offset.value,
          .has_records = reading.bytes() > 0,
          .has_diverging_epoch = reading.divergence.has_value(),
          .has_preferred_replica = reading.preferred_replica.has_value(),
          .partition = may_become_idle ? reading.partition : nullptr};
}

// A FetchResponse whose lists come from the thread's spares and return there.
class FetchResponseBuilder {
 public:
  // A response that is only measured leaves the readings and the metrics as they are.
  enum class Purpose { send, measure };

  FetchResponseBuilder(const FetchDependencies& deps, const Exchange& exchange, const FetchReader& reader,
                       Purpose purpose)
      : deps_(deps), exchange_(exchange), reader_(reader), purpose_(purpose) {
    response_.responses = take_spare<std::vector<FetchResponse::Topic>>();
  }
  ~FetchResponseBuilder() {
    for (FetchResponse::Topic& topic : response_.responses) {
      for (FetchResponse::Partition& partition : topic.partitions) {
        if (partition.aborted_transactions) keep_spare(*partition.aborted_transactions);
      }
      keep_spare(topic.partitions);
      recycle_topic_name(topic.topic);
    }
    keep_spare(response_.responses);
  }
  FetchResponseBuilder(const FetchResponseBuilder&) = delete;
  FetchResponseBuilder& operator=(const FetchResponseBuilder&) = delete;

  // Call it once.
  const FetchResponse& build(FetchSessionCache::Conclusion conclusion, const FetchPlan& plan,
                             std::span<FetchReading> readings) {
    response_.error_code = conclusion.error;
    response_.session_id = conclusion.session_id;
    const FetchKey* last = nullptr;
    for (std::size_t i = 0; i < conclusion.include.size(); ++i) {
      if (!conclusion.include[i]) continue;
      const FetchKey& key = plan.partitions[i].key;
      if (last == nullptr || !last->same_topic(key)) add_topic(key);
      last = &key;
      FetchResponse::Partition& into = response_.responses.back().partitions.emplace_back();
      into.partition_index = key.partition.value;
      // Never null: that breaks clients (KAFKA-18646).
      protocol::Records& records = into.records.emplace();
      if (readings[i].error == ErrorCode::NONE) {
        fill(readings[i], into);
        records.range = take_range(readings[i]);
      } else {
        fill_error(key, readings[i], into);
      }
    }
    keep_spare(conclusion.include);
    return response_;
  }

 private:
  void add_topic(const FetchKey& key) {
    FetchResponse::Topic& topic = response_.responses.emplace_back();
    topic.topic = reused_topic_name(key.topic);
    topic.topic_id = key.topic_id;
    topic.partitions = take_spare<std::vector<FetchResponse::Partition>>();
  }

  FileRange take_range(FetchReading& reading) {
    FileRange& range = reading.result.range;
    if (purpose_ == Purpose::measure || range.size.value == 0) return range;
    if (reader_.is_follower()) {
      count_replicated_bytes(deps_, *reading.partition, range.size);
    } else {
      reading.partition->count_fetched(range.size);
    }
    return std::move(range);
  }

  void fill(const FetchReading& reading, FetchResponse::Partition& into) const {
    into.high_watermark = reading.result.high_watermark.value;
    into.last_stable_offset = reading.result.last_stable_offset.value;
    into.log_start_offset = reading.result.log_start_offset.value;
    if (reading.preferred_replica) into.preferred_read_replica = reading.preferred_replica->value;
    if (reading.divergence) into.diverging_epoch = {reading.divergence->epoch, reading.divergence->end_offset.value};
    if (!reader_.read_committed) return;
    auto& aborted = into.aborted_transactions.emplace();
    if (!reading.result.aborted.empty()) aborted = take_spare<std::vector<FetchResponse::AbortedTransaction>>();
    for (const storage::AbortedTransaction& transaction : reading.result.aborted) {
      aborted.push_back({transaction.producer_id, transaction.first_offset.value});
    }
  }

  void fill_error(const FetchKey& key, const FetchReading& reading, FetchResponse::Partition& into) {
    into.error_code = reading.error;
    into.high_watermark = -1;
    if (reading.error == ErrorCode::OFFSET_MOVED_TO_TIERED_STORAGE) {
      into.high_watermark = reading.result.high_watermark.value;
      into.log_start_offset = reading.result.log_start_offset.value;
    }
    if (reading.error == ErrorCode::UNKNOWN_TOPIC_OR_PARTITION || reading.error == ErrorCode::UNKNOWN_TOPIC_ID ||
        reading.error == ErrorCode::TOPIC_AUTHORIZATION_FAILED) {
      into.aborted_transactions.emplace();
    }
    if (reading.error == ErrorCode::KAFKA_STORAGE_ERROR && exchange_.version() < kStorageErrorFrom) {
      into.error_code = ErrorCode::NOT_LEADER_OR_FOLLOWER;
    }
    const bool wrong_leader =
        reading.error == ErrorCode::NOT_LEADER_OR_FOLLOWER || reading.error == ErrorCode::FENCED_LEADER_EPOCH;
    if (wrong_leader && exchange_.version() >= kFetchLeaderHintsFrom) {
      const LeaderHint leader = reading.partition ? deps_.locator.leader_hint(reading.partition->name())
                                                  : deps_.locator.leader_hint(key.topic_id, key.partition);
      into.current_leader.leader_id = leader.leader_id;
      into.current_leader.leader_epoch = leader.leader_epoch;
      if (!reader_.is_follower())
        deps_.locator.add_node_endpoint(exchange_.peer(), leader.leader_id, response_.node_endpoints);
    }
  }

  const FetchDependencies& deps_;
  const Exchange& exchange_;
  const FetchReader& reader_;
  const Purpose purpose_;
  FetchResponse response_;
};

// Charges the quotas for the response that is due. If one is exceeded, responds without topics and returns true.
bool respond_if_throttled(const FetchDependencies& deps, Exchange& exchange, const FetchParams& params,
                          const FetchPlan& plan, std::span<FetchReading> readings,
                          std::span<const FetchVerdict> verdicts) {
  FetchSessionCache::Conclusion preview = FetchSessionCache::preview(plan, verdicts);
  FetchResponse empty;
  empty.error_code = preview.error;
  empty.session_id = preview.session_id;
  ByteCount bytes;
  if (params.has_byte_quota) {
    FetchResponseBuilder builder(deps, exchange, params.reader, FetchResponseBuilder::Purpose::measure);
    bytes = charged_size(builder.build(std::move(preview), plan, readings), exchange.version());
  } else {
    keep_spare(preview.include);
  }
  const DurationMs pause = deps.quotas.charge_fetch(exchange, bytes);
  if (pause.value == 0) return false;
  exchange.throttle(pause);
  // An injected error has been counted as a hit, so the client must get it.
  if (exchange.partition_errors() != nullptr) return false;
  exchange.answer(empty);
  return true;
}

}  // namespace

void respond_to_fetch(const FetchDependencies& deps, Exchange& exchange, const FetchParams& params,
                      const FetchPlan& plan, std::span<FetchReading> readings) {
  Reused<std::vector<FetchVerdict>> verdicts;
  for (const FetchReading& reading : readings) {
    verdicts.push_back(fetch_verdict_of(reading, plan));
    if (reading.partition) reading.partition->count_fetch_request(reading.error);
  }
  const bool has_quotas = exchange.meter() && !params.reader.is_follower();
  if (has_quotas && respond_if_throttled(deps, exchange, params, plan, readings, verdicts)) return;
  FetchResponseBuilder builder(deps, exchange, params.reader, FetchResponseBuilder::Purpose::send);
  exchange.answer(builder.build(deps.sessions.finish(plan, verdicts), plan, readings));
}

}  // namespace cordwood::broker
