#include "inspector/reading/leader_reader.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "inspector/reading/broker_requests.h"
#include "inspector/reading/fetched_batches.h"
#include "inspector/reading/leader_offsets.h"
#include "inspector/views/partition_files.h"
#include "record/control_record.h"
#include "record/walk.h"

namespace cordwood::inspector {
namespace {

enum class FetchIsolation : std::int8_t { read_uncommitted = 0, read_committed = 1 };

struct FetchedBatches {
  ByteVector frame;  // holds the bytes of `batches`
  std::vector<ReadBatch> batches;
  Offset high_watermark;
};

class LeaderReader final : public PartitionReader {
 public:
  LeaderReader(PartitionAt at, const LogBounds& bounds, BrokerRequests& requests, PartitionLeader leader)
      : PartitionReader(std::move(at), bounds), requests_(requests), leader_(leader) {}

  std::optional<NodeId> serving_broker() const override { return leader_.broker; }

  Result<BatchWalk> read(Offset from, Offset end, const BatchVisitor& visit) override {
    if (from >= end) return BatchWalk{.next = end};
    const FetchedBatches fetched = TRY(fetch_some(from, end));
    BatchWalk walk{.next = from, .scanned = ByteCount{std::ssize(fetched.frame)}};
    const auto note = [&](const ReadBatch& batch, const std::string& problem) {
      if (!walk.problem.empty()) return;
      walk.problem = fmt::format("the batch that ends at offset {} on broker {} {}", batch.last_offset,
                                 leader_.broker.value, problem);
    };
    for (const ReadBatch& batch : fetched.batches) {
      if (batch.header && batch.header->base_offset >= end) walk.next = end;
      if (walk.next >= end) break;
      if (batch.last_offset < walk.next) continue;
      if (std::ssize(batch.bytes) > kLargestShownBatch.value) {
        note(batch, fmt::format("was skipped because it is larger than {} bytes", kLargestShownBatch));
      } else {
        if (batch.header && !record::BatchView(batch.bytes).crc_is_valid()) {
          note(batch, "has a checksum mismatch, so its records may be corrupt");
        }
        if (visit(batch) == record::Walk::stop) break;
      }
      walk.next = batch.last_offset < end ? next(batch.last_offset) : end;
    }
    read_to_ = walk.next;
    return walk;
  }

  Result<Offset> first_offset_since(TimestampMs time) override {
    const std::optional<Offset> found = TRY(offset_at_leader(requests_, leader_, partition().partition, time));
    return found.value_or(bounds().high_watermark);
  }

 private:
  static constexpr std::int64_t kMinFetchBytes = 16 * KiB;
  static constexpr std::int64_t kMaxFetchBytes = 1 * MiB;
  static constexpr std::int64_t kMarkerFetchBytes = 4 * MiB;
  static constexpr std::int64_t kMaxMarkerSearchBytes = 16 * MiB;

  // The markers in [from, end).
  struct Markers {
    Offset from;
    Offset end;
    std::int64_t bytes = 0;
    bool has_reached_end = false;
    std::map<std::pair<std::int64_t, Offset>, TransactionOutcome> by_producer;
  };

  // Returns at least one batch that reaches `from`.
  Result<FetchedBatches> fetch_some(Offset from, Offset end) {
    // A short range gets a small response, unless an earlier one has proved too small.
    const std::int64_t guess = std::min((end - from).value, kMaxFetchBytes / KiB) * KiB;
    const std::int64_t size = from == read_to_ ? kMaxFetchBytes : std::max(guess, kMinFetchBytes);
    if (from < bounds().last_stable) {
      FetchedBatches stable = TRY(fetch(from, size, FetchIsolation::read_committed));
      if (!stable.batches.empty()) return stable;
    }
    FetchedBatches fetched = TRY(fetch(from, size, FetchIsolation::read_uncommitted));
    if (fetched.batches.empty()) return no_records_at(from);
    return fetched;
  }

  // A quota, slow tiered storage and a new leader's high watermark all cause empty responses. None may pass for a gap.
  Error no_records_at(Offset offset) const {
    return {Errc::closed, fmt::format("broker {} returned no records at offset {}", leader_.broker.value, offset)};
  }

  Result<FetchedBatches> fetch(Offset from, std::int64_t max_bytes, FetchIsolation isolation) {
    protocol::FetchRequest request;
    request.max_bytes = static_cast<std::int32_t>(max_bytes);
    request.isolation_level = static_cast<std::int8_t>(isolation);
    auto& topic = request.topics.emplace_back();
    topic.topic_id = *partition().topic_id;
    topic.partitions.push_back({.partition = partition().partition.partition.value,
                                .current_leader_epoch = leader_.epoch,
                                .fetch_offset = from.value,
                                .partition_max_bytes = request.max_bytes});
    auto answer = TRY(requests_.fetch(leader_.broker, std::move(request)));
    if (answer->error_code != protocol::ErrorCode::NONE) return leader_error(leader_.broker, answer->error_code);
    if (answer->responses.empty() || answer->responses.front().partitions.empty()) return no_records_at(from);
    const protocol::FetchResponse::Partition& response = answer->responses.front().partitions.front();
    if (response.error_code != protocol::ErrorCode::NONE) return leader_error(leader_.broker, response.error_code);

    FetchedBatches fetched{.high_watermark = Offset{response.high_watermark}};
    if (response.records) fetched.batches = TRY(split_fetched_batches(response.records->bytes));
    if (!fetched.batches.empty() && fetched.batches.back().last_offset < from) fetched.batches.clear();
    if (isolation == FetchIsolation::read_committed) {
      std::vector<storage::AbortedTransaction> aborted;
      if (response.aborted_transactions) {
        for (const auto& one : *response.aborted_transactions) aborted.push_back({one.producer_id, {one.first_offset}});
      }
      set_fetched_outcomes(std::move(aborted), fetched.batches);
    }
    fetched.frame = std::move(answer.frame);
    return fetched;
  }

  Result<TransactionOutcome> find_outcome(const record::BatchHeader& header) override {
    const Offset offset = header.base_offset;
    if (offset < markers_.from || offset > markers_.end) markers_ = {.from = offset, .end = header.last_offset()};
    while (true) {
      const auto marker = markers_.by_producer.lower_bound({header.producer_id, offset});
      if (marker != markers_.by_producer.end() && marker->first.first == header.producer_id) return marker->second;
      if (markers_.has_reached_end || markers_.bytes >= kMaxMarkerSearchBytes) return TransactionOutcome::open;
      TRY(read_more_markers());
    }
  }

  Result<void> read_more_markers() {
    // Most transactions are short, so the responses start small.
    const std::int64_t size = std::clamp(4 * markers_.bytes, kMinFetchBytes, kMarkerFetchBytes);
    const FetchedBatches fetched = TRY(fetch(markers_.end, size, FetchIsolation::read_uncommitted));
    if (fetched.batches.empty()) return no_records_at(markers_.end);
    for (const ReadBatch& batch : fetched.batches) {
      if (!batch.header || !batch.header->is_control()) continue;
      const auto marker = record::read_marker(record::BatchView(batch.bytes));
      if (!marker || !*marker) continue;
      markers_.by_producer[{batch.header->producer_id, batch.last_offset}] =
          (*marker)->type == record::ControlType::abort ? TransactionOutcome::aborted : TransactionOutcome::committed;
    }
    markers_.bytes += std::ssize(fetched.frame);
    markers_.end = Offset{record::add_wrapping(fetched.batches.back().last_offset.value, 1)};
    markers_.has_reached_end = markers_.end >= fetched.high_watermark;
    return {};
  }

  BrokerRequests& requests_;
  const PartitionLeader leader_;
  std::optional<Offset> read_to_;  // where the last read() ended
  Markers markers_;
};

}  // namespace

Result<std::unique_ptr<PartitionReader>> open_leader_reader(BrokerRequests& requests, const Placement& placement,
                                                            const TopicPartition& partition, const LogBounds& bounds) {
  const PartitionLeader leader = TRY(find_partition_leader(placement, partition));
  const auto topic = placement.image->topic(partition.topic);
  PartitionAt at;
  at.partition = partition;
  at.topic_id = topic->id;
  at.topic_partitions = static_cast<std::int32_t>(topic->partitions.size());
  at.is_live = true;
  return std::unique_ptr<PartitionReader>(std::make_unique<LeaderReader>(std::move(at), bounds, requests, leader));
}

}  // namespace cordwood::inspector
