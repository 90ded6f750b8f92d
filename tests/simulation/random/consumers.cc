#include <algorithm>
#include <set>

#include "protocol/messages/offset_commit.h"
#include "protocol/messages/offset_fetch.h"
#include "remote_log/stores/faulty_store.h"
#include "storage/log/tiering/log_tiering.h"
#include "workload.h"

namespace cordwood::broker::simulation::randomized {
namespace {

class Consumer final : public Actor {
 public:
  Consumer(World& world, const TopicPartition& partition, Isolation isolation)
      : Actor(world, fmt::format("{}-reader-{}", isolation == Isolation::read_committed ? "committed" : "uncommitted",
                                 partition.partition)),
        partition_(partition),
        isolation_(isolation) {}

  void start() override {
    const NodeId node = world_.one_in(3) ? world_.any_broker() : leader(partition_);
    if (isolation_ == Isolation::read_committed && !is_finishing_ && world_.one_in(4)) {
      const Offset start = std::min(position_, world_.history.requested_log_start(partition_));
      position_ = world_.is_tiered && world_.one_in(3) ? start : Offset{world_.between(start.value, position_.value)};
    }
    was_sent_to_leader_ = world_.is_tiered && leads(node);
    protocol::FetchRequest request = fetch_request(partition_, position_, isolation_);
    request.min_bytes = 1;
    request.max_wait_ms = is_finishing_ ? 0 : 400;
    // A broker checks a file range before it sends it, so a fault in between reaches the client.
    send<protocol::FetchResponse>(node, request, kFetchVersion,
                                  [this, node, faults = world_.disk_faults[node]](const auto* response) {
                                    completed(node, world_.disk_faults[node] == faults ? response : nullptr);
                                  });
  }

 private:
  void completed(NodeId node, const protocol::FetchResponse* response) {
    const ErrorCode error =
        response == nullptr ? ErrorCode::NETWORK_EXCEPTION : response->responses.at(0).partitions.at(0).error_code;
    if (error == ErrorCode::OFFSET_OUT_OF_RANGE) {
      check_out_of_range(node);
      // The records have been deleted, or the replica lags.
      position_ = std::max(position_, world_.history.requested_log_start(partition_));
    } else if (is_failed_remote_read(error)) {
      ++world_.coverage["failed remote reads"];
    } else if (error != ErrorCode::NONE) {
      expect_retriable(error, "Fetch");
    }
    if (error != ErrorCode::NONE) return retry(error, [this] { start(); });

    const Offset from = position_;
    position_ = world_.history.fetched(partition_, node, from, isolation_, response->responses[0].partitions[0]);
    if (position_ > from && node != world_.cluster.image()->partition(partition_)->leader) {
      ++world_.coverage["reads from followers"];
    }
    const std::shared_ptr<Partition> replica = world_.is_tiered ? world_.replica(node, partition_) : nullptr;
    if (position_ > from && replica != nullptr && replica->log()->tiering().is_only_remote(from)) {
      ++world_.coverage[isolation_ == Isolation::read_committed ? "committed remote reads" : "remote reads"];
    }
    if (is_finishing_ && position_ < world_.history.committed_end(partition_)) return retry(error, [this] { start(); });
    pause_or_stop(500, [this] { start(); });
  }

  bool leads(NodeId node) {
    const std::shared_ptr<Partition> replica = world_.replica(node, partition_);
    return replica != nullptr && replica->leadership().is_leader && !world_.is_stale(node, partition_);
  }

  // The store may have failed, returned corrupt bytes, or lost the segment to a deletion during the read.
  bool is_failed_remote_read(ErrorCode error) {
    if (!world_.is_tiered || (error != ErrorCode::UNKNOWN_SERVER_ERROR && error != ErrorCode::CORRUPT_MESSAGE)) {
      return false;
    }
    return world_.cluster.remote_store().injected_faults() > 0 ||
           position_ < world_.history.requested_log_start(partition_);
  }

  // A real consumer would reset its position, and skip the records in remote storage.
  void check_out_of_range(NodeId node) {
    if (!was_sent_to_leader_ || !leads(node) || position_ < world_.history.requested_log_start(partition_)) return;
    world_.history.violated(Invariant::acknowledged_is_kept,
                            fmt::format("broker {} leads {}, and says that offset {} is out of range", node,
                                        partition_.to_string(), position_));
  }

  TopicPartition partition_;
  Isolation isolation_;
  bool was_sent_to_leader_ = false;  // only in tiered runs
  Offset position_;
};

class OffsetCommitter final : public Actor {
 public:
  explicit OffsetCommitter(World& world) : Actor(world, "committer") {}

  void start() override {
    protocol::OffsetCommitRequest request{.group_id = name()};
    auto& topic = request.topics.emplace_back();
    topic.name = world_.data[0].topic;
    topic.partitions.emplace_back().committed_offset = ++last_sent_;
    send<protocol::OffsetCommitResponse>(leader(world_.offsets), request, 9, [this](const auto* response) {
      if (response == nullptr) {
        lost_commits_.insert(last_sent_);
        return retry(ErrorCode::NETWORK_EXCEPTION, [this] { read_back(); });
      }
      if (const ErrorCode error = response->topics.at(0).partitions.at(0).error_code; error != ErrorCode::NONE) {
        expect_retriable(error, "OffsetCommit");
        return retry(error, [this] { read_back(); });
      }
      ++world_.coverage["offset commits"];
      floor_ = last_sent_;
      world_.after(is_finishing_ ? 0 : world_.between(0, 600), [this] { read_back(); });
    });
  }

 private:
  void read_back() {
    protocol::OffsetFetchRequest request{.group_id = name()};
    request.topics.emplace().push_back({world_.data[0].topic, {0}});
    const NodeId node = leader(world_.offsets);
    const bool is_current = !world_.is_stale(node, world_.offsets);
    send<protocol::OffsetFetchResponse>(node, request, 7, [this, node, is_current](const auto* response) {
      ErrorCode error = response == nullptr ? ErrorCode::NETWORK_EXCEPTION : response->error_code;
      if (error == ErrorCode::NONE) error = response->topics.at(0).partitions.at(0).error_code;
      if (error != ErrorCode::NONE) {
        expect_retriable(error, "OffsetFetch");
        return retry(error, [this] { read_back(); });
      }
      if (is_current) check(node, response->topics[0].partitions[0].committed_offset);
      if (floor_ < last_sent_) return start();
      pause_or_stop(100, [this] { start(); });
    });
  }

  void check(NodeId node, std::int64_t offset) {
    if (offset > last_sent_ || (offset < floor_ && !lost_commits_.contains(offset))) {
      world_.history.violated(Invariant::offsets_never_go_back,
                              fmt::format("broker {} returned the offset {} after {}", node, offset, floor_));
    }
    floor_ = std::max(floor_, offset);
  }

  std::int64_t last_sent_ = 0;
  std::int64_t floor_ = -1;              // the highest offset that was acknowledged or read
  std::set<std::int64_t> lost_commits_;  // Their connections failed, so they may arrive after later commits.
};

}  // namespace

std::unique_ptr<Actor> consumer(World& world, const TopicPartition& partition, Isolation isolation) {
  return std::make_unique<Consumer>(world, partition, isolation);
}

std::unique_ptr<Actor> offset_committer(World& world) {
  return std::make_unique<OffsetCommitter>(world);
}

}  // namespace cordwood::broker::simulation::randomized
