// ListOffsets (key 2), versions 1-11: v2 isolation level, v4 leader epochs, v7 -3, v8 -4, v9 -5, v11 -6.
//
// A timestamp >= 0 asks for the first record at or after it; negative ones have meanings of their own. A search result
// that this reader may not see yet is answered as "none". After DeleteRecords -3 may still name an offset below the log
// start, since it looks at segments only (seen on Apache Kafka 4.4.0, like every other answer here).
#include <algorithm>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/io_pool.h"
#include "broker/authorizer.h"
#include "broker/broker.h"
#include "broker/handlers/api_table.h"
#include "broker/handlers/dispatch.h"
#include "broker/handlers/held_replica_requests.h"
#include "broker/handlers/partition_lookup.h"
#include "broker/handlers/scratch.h"
#include "broker/replication/leader/list_offsets_extension.h"
#include "broker/request_meter.h"
#include "broker/role/cluster_role.h"
#include "broker/storage_errors.h"
#include "protocol/messages/list_offsets.h"
#include "storage/log/retention_outlook.h"

namespace cordwood::broker {
namespace {

using protocol::ErrorCode;
using protocol::ListOffsetsRequest;
using protocol::ListOffsetsResponse;

constexpr std::int64_t kLatest = -1;
constexpr std::int64_t kEarliest = -2;
constexpr std::int64_t kMaxTimestamp = -3;
constexpr std::int64_t kEarliestLocal = -4;
constexpr std::int64_t kLatestTiered = -5;
constexpr std::int64_t kEarliestPendingUpload = -6;
constexpr std::int32_t kConsumerReplicaId = -1;
constexpr std::int32_t kDebuggingReplicaId = -2;  // any replica serves it
constexpr std::int16_t kOffsetNotAvailableFrom = 5;
// A search on the I/O pool decompresses at most this much of a batch.
constexpr std::int64_t kMaxPoolSearchBytes = 16 * MiB;

bool timestamp_is_served(std::int64_t timestamp, std::int16_t version) {
  switch (timestamp) {
    case kLatest:
    case kEarliest:
      return true;
    case kMaxTimestamp:
      return version >= 7;
    case kEarliestLocal:
      return version >= 8;
    case kLatestTiered:
      return version >= 9;
    case kEarliestPendingUpload:
      return version >= 11;
    default:
      return timestamp >= 0;
  }
}

// Lookups that read only memory are done at once. Searches run on the I/O pool, and the last of them responds.
// A search that meets a very large compressed batch is repeated on the request worker, so that only one such batch at a
// time is in memory.
class ListOffsetsCall : public std::enable_shared_from_this<ListOffsetsCall> {
 public:
  ListOffsetsCall(Broker& broker, Exchange exchange, ListOffsetsRequest request)
      : broker_(broker), exchange_(std::move(exchange)), request_(std::move(request)) {}

  void run() {
    note_duplicates();
    std::set<TopicPartition> answered;
    response_.topics.reserve(request_.topics.size());
    for (const auto& topic : request_.topics) {
      auto& answers = response_.topics.emplace_back();
      answers.name = topic.name;
      answers.partitions.reserve(topic.partitions.size());  // searches keep references to the entries
      if (authorise(exchange_, Operation::describe, Resource::topic, topic.name) == Verdict::denied) {
        for (const auto& asked : topic.partitions) {
          answers.partitions.push_back({asked.partition_index, ErrorCode::TOPIC_AUTHORIZATION_FAILED});
        }
        continue;
      }
      for (const auto& asked : topic.partitions) {
        TopicPartition name{topic.name, PartitionId{asked.partition_index}};
        bool repeated = duplicates_.contains(name);
        if (repeated && !answered.insert(name).second) continue;
        auto& into = answers.partitions.emplace_back();
        into.partition_index = asked.partition_index;
        into.error_code = repeated ? ErrorCode::INVALID_REQUEST : look_up(name, asked, into);
      }
      if (answers.partitions.empty() && !topic.partitions.empty()) response_.topics.pop_back();
    }
    std::vector<IoPool::Task> tasks;
    for (Search& entry : searches_) {
      tasks.push_back({entry.partition->read_lane(), [self = shared_from_this(), &entry] {
                         const MeteredWork work(self->exchange_.meter());
                         self->search_on_pool(entry);
                       }});
    }
    broker_.io_pool().post_all(std::move(tasks), [self = shared_from_this()] { self->finish(); });
  }

 private:
  struct Search {
    std::shared_ptr<Partition> partition;
    const ListOffsetsRequest::Partition& asked;
    ListOffsetsResponse::Partition& into;
    bool needs_worker = false;
  };
  using Found = Result<std::optional<storage::FoundRecord>>;

  void search_on_pool(Search& search) {
    const storage::PartitionLog& log = *search.partition->log();
    const ByteCount limit{kMaxPoolSearchBytes};
    const Found record = search.asked.timestamp == kMaxTimestamp
                             ? log.find_max_timestamp_within(limit)
                             : log.find_by_timestamp_within(TimestampMs{search.asked.timestamp}, limit);
    search.needs_worker = !record && record.error().code == Errc::limit;
    if (!search.needs_worker) search.into.error_code = found(search, record);
  }

  void search_on_worker(Search& search) {
    const storage::PartitionLog& log = *search.partition->log();
    const std::int64_t timestamp = search.asked.timestamp;
    search.into.error_code =
        found(search, timestamp == kMaxTimestamp ? log.find_max_timestamp() : log.find_by_timestamp(TimestampMs{timestamp}));
  }

  void finish() {
    if (std::ranges::none_of(searches_, &Search::needs_worker)) return exchange_.answer(response_);
    broker_.scratch().worker.post(broker_.clock(), [self = shared_from_this()] {
      for (Search& search : self->searches_) {
        if (search.needs_worker) self->search_on_worker(search);
      }
      self->exchange_.answer(self->response_);
    });
  }

  void note_duplicates() {
    std::set<TopicPartition> seen;
    for (const auto& topic : request_.topics) {
      for (const auto& partition : topic.partitions) {
        TopicPartition name{topic.name, PartitionId{partition.partition_index}};
        if (!seen.insert(name).second) duplicates_.insert(name);
      }
    }
  }

  ErrorCode look_up(const TopicPartition& name, const ListOffsetsRequest::Partition& asked,
                    ListOffsetsResponse::Partition& into) {
    const bool is_extension = asked.timestamp == kExpiringEndTimestamp && request_.replica_id >= 0 &&
                              broker_.cluster_role().has_other_brokers();
    if (!is_extension && !timestamp_is_served(asked.timestamp, exchange_.version())) return ErrorCode::UNSUPPORTED_VERSION;
    if (request_.isolation_level != 0 && request_.isolation_level != 1) return ErrorCode::UNKNOWN_SERVER_ERROR;
    Located located = locate(broker_, name.topic, name.partition);
    if (!located.partition) return located.error;
    Partition& partition = *located.partition;
    if (ErrorCode error = check_role(partition, asked); error != ErrorCode::NONE) return error;

    switch (asked.timestamp) {
      case kLatest:
        if (ErrorCode error = check_high_watermark(partition); error != ErrorCode::NONE) return error;
        into.offset = visible_end(partition).value;
        into.leader_epoch = partition.leadership().leader_epoch;
        return ErrorCode::NONE;
      case kEarliest:
      case kEarliestLocal:
        earliest(partition, into);
        return ErrorCode::NONE;
      case kExpiringEndTimestamp:
        into.offset = storage::expiring_end_offset(*partition.log(), broker_.clock().now()).value;
        return ErrorCode::NONE;
      case kLatestTiered:
      case kEarliestPendingUpload:
        // Nothing is ever tiered.
        return ErrorCode::NONE;
      default:
        searches_.push_back({located.partition, asked, into});
        return ErrorCode::NONE;
    }
  }

  // As in Kafka, any id but a consumer's does. A single node has no followers, and shows nobody unflushed records.
  bool sees_log_end() const {
    return broker_.cluster_role().has_followers() && request_.replica_id != kConsumerReplicaId;
  }

  ErrorCode check_role(const Partition& partition, const ListOffsetsRequest::Partition& asked) const {
    return request_.replica_id == kDebuggingReplicaId ? partition.check_replica(asked.current_leader_epoch)
                                                      : partition.check_leader(asked.current_leader_epoch);
  }

  // A new leader's high watermark can be below one that its predecessor has shown to clients (KIP-207).
  ErrorCode check_high_watermark(const Partition& partition) const {
    const Offset epoch_start = partition.leadership().epoch_start_offset;
    if (sees_log_end() || partition.log()->high_watermark() >= epoch_start) return ErrorCode::NONE;
    return exchange_.version() >= kOffsetNotAvailableFrom ? ErrorCode::OFFSET_NOT_AVAILABLE : ErrorCode::LEADER_NOT_AVAILABLE;
  }

  Offset visible_end(const Partition& partition) const {
    const storage::PartitionLog& log = *partition.log();
    if (sees_log_end()) return log.log_end_offset();
    return request_.isolation_level == 1 ? log.last_stable_offset() : log.high_watermark();
  }

  void earliest(const Partition& partition, ListOffsetsResponse::Partition& into) const {
    Offset start = partition.log()->log_start_offset();
    into.offset = start.value;
    auto first = partition.log()->earliest_epoch();
    if (first && first->start_offset <= start) into.leader_epoch = first->epoch.value;
  }

  ErrorCode found(const Search& search, const Found& record) const {
    const Partition& partition = *search.partition;
    ListOffsetsResponse::Partition& into = search.into;
    if (!record) broker_.log_failed(*partition.log(), record.error());
    if (check_role(partition, search.asked) != ErrorCode::NONE) {
      const ErrorCode error = recheck_leader(broker_, partition, search.asked.current_leader_epoch);
      if (error != ErrorCode::NONE) return error;
    }
    if (!record) return error_code_of(record.error().code);
    const ErrorCode if_not_found = check_high_watermark(partition);
    if (!*record || (*record)->offset >= visible_end(partition)) return if_not_found;
    into.offset = (*record)->offset.value;
    into.timestamp = (*record)->timestamp.value;
    if ((*record)->epoch) into.leader_epoch = (*record)->epoch->value;
    return ErrorCode::NONE;
  }

  Broker& broker_;
  Exchange exchange_;
  const ListOffsetsRequest request_;
  ListOffsetsResponse response_;
  std::vector<Search> searches_;
  std::set<TopicPartition> duplicates_;
};

// A search reads the log and may decompress a batch; the other lookups read only memory.
bool searches_a_log(const ListOffsetsRequest& request) {
  return std::ranges::any_of(request.topics, [](const auto& topic) {
    return std::ranges::any_of(topic.partitions, [](const auto& partition) {
      return partition.timestamp >= 0 || partition.timestamp == kMaxTimestamp;
    });
  });
}

}  // namespace

void handle_list_offsets(Broker& broker, Exchange exchange) {
  ListOffsetsRequest request;
  if (!exchange.decode(request)) return;
  if (broker.cluster_role().repairs_replicas() && list_offsets_of_held_replica(broker, exchange, request)) return;
  if (!RequestWorker::is_current_thread() && searches_a_log(request)) {
    return run_on_worker(broker, std::move(exchange), handle_list_offsets);
  }
  std::make_shared<ListOffsetsCall>(broker, std::move(exchange), std::move(request))->run();
}

}  // namespace cordwood::broker
