// client/consumer/consumer.h — reads records of partitions: given by hand, or by a group that shares them out.
//
// Behaves as Kafka's consumer with either group protocol (seen on Kafka 4.4.0) but has no thread of its own:
// poll() takes part in the group, fetches, and hands out records. While the caller keeps away from poll(), nobody sends
// heartbeats: a member that is slower than its session loses its partitions, unless it calls stay_in_group(). Records
// are handed out in the order of offsets within a partition; control records and, with read_committed, records of
// aborted transactions are left out.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/clock.h"
#include "base/random.h"
#include "client/cluster.h"
#include "client/consumer/group_member.h"
#include "client/consumer/membership.h"
#include "client/metrics.h"
#include "client/node_links.h"
#include "client/topic_lookup.h"
#include "protocol/messages/fetch.h"
#include "record/record.h"

namespace cordwood::client {

enum class OffsetReset { earliest, latest, by_duration, none };
enum class Isolation : std::int8_t { read_uncommitted = 0, read_committed = 1 };

struct ConsumerOptions {
  GroupOptions group;  // without a group id: no commits
  SocketBuffers socket_buffers;
  OffsetReset reset = OffsetReset::latest;
  DurationMs reset_duration{0};  // by_duration begins with the first record that is at most so old
  Isolation isolation = Isolation::read_uncommitted;
  std::int32_t fetch_min_bytes = 1;
  DurationMs fetch_max_wait{500};
  std::int32_t fetch_max_bytes = 50 * MiB;
  std::int32_t max_partition_fetch_bytes = 1 * MiB;
  bool check_crcs = true;
  bool create_topics = true;  // allow.auto.create.topics
  bool exclude_internal_topics = true;
  bool auto_commit = true;
  DurationMs auto_commit_interval{5'000};
  DurationMs metadata_max_age{300'000};
  DurationMs retry_backoff{100};
  DurationMs retry_backoff_max{1'000};
};

class ConsumerListener : public MembershipListener {
 public:
  // Called for every Metadata response. The list is empty if no topic had an error.
  virtual void metadata_mistakes(std::int32_t correlation_id, const std::vector<TopicMistake>& mistakes) = 0;
  // The position of a partition lay outside of its log, or was never set, and was reset.
  virtual void position_reset(const TopicPartition& partition, Offset to) = 0;
  virtual void partitions_assigned(const std::vector<TopicPartition>& partitions) = 0;
  virtual void partitions_revoked(const std::vector<TopicPartition>& partitions) = 0;
  virtual void read_denied(const TopicPartition& /*partition*/) {}
  // A fetch got UNKNOWN_SERVER_ERROR, as when a remote segment cannot be read. It is repeated.
  virtual void fetch_failed(const TopicPartition& /*partition*/, Offset /*offset*/) {}
  // The client is not authorized to commit its positions, so the next member will read the same records again.
  virtual void commit_denied(const Failure& /*failure*/) {}
  // Consumer::stay_in_group() has stopped the heartbeats. Called on its thread, at most once per poll.
  virtual void poll_interval_exceeded() {}
};

// Views live until the visitor returns.
struct ConsumedRecord {
  std::string_view topic;
  PartitionId partition;
  record::TimestampType timestamp_type;
  std::int32_t leader_epoch;  // -1: unknown
  const record::RecordView& record;
  std::optional<std::int16_t> delivery_count = {};  // only in a share group
};

class Consumer {
 public:
  using Visitor = std::function<record::Walk(const ConsumedRecord&)>;

  // `clock` and `listener` must outlive it. `random` supplies the member id. Does no I/O.
  Consumer(ClusterOptions cluster, ConsumerOptions options, const Clock& clock, Random& random, ConsumerListener& listener);

  // Which partitions to read, and from where. Without a position: the group's committed one, else as `reset` says.
  void assign(const std::vector<TopicPartition>& partitions);
  void seek(const TopicPartition& partition, Offset to);
  void seek_by_reset(const TopicPartition& partition, OffsetReset to);
  // Takes part in the group, which shares out these topics, or those whose names `wanted` accepts.
  void subscribe(std::vector<std::string> topics);
  void subscribe(std::function<bool(std::string_view)> wanted);

  // Hands out what has been fetched, and waits up to `patience` when that is nothing. A visitor that stops has had its
  // record; the next poll goes on behind it. Answers how many records were handed out.
  // Failures: what cannot get better by waiting.
  Outcome<std::int64_t> poll(DurationMs patience, const Visitor& visit);

  // For a caller that has been held up for `held_up`, between polls or in its visitor: sends a heartbeat when one is
  // due, and leaves the group once max.poll.interval.ms is over. Touches neither positions nor records.
  void stay_in_group(DurationMs held_up);

  // Commits the positions reached and waits for the answer, at most `patience`.
  void commit(DurationMs patience);
  // Commits when it commits by itself, and leaves the group.
  void close(DurationMs patience);

  std::optional<Offset> position(const TopicPartition& partition) const;
  const ConsumerMetrics& metrics() const { return metrics_; }
  // How long it has spent joining its group.
  DurationMs joining_time() const { return member_ ? member_->joining_time() : DurationMs{0}; }

 private:
  // Fetched batches of a partition, in the frame that they came in.
  struct Fetched {
    std::shared_ptr<const ByteVector> frame;
    BytesView batches;
    std::vector<protocol::FetchResponse::AbortedTransaction> aborted;
    std::set<std::int64_t> aborting;  // producers whose transaction at hand was aborted
  };
  // A follower that the leader has told this consumer to fetch from (KIP-392).
  struct ReadReplica {
    std::int32_t node = -1;
    std::int32_t leader_epoch = -1;
    MonotonicNs expires{0};
  };
  struct State {
    std::optional<Offset> position;  // of the next record to hand out
    std::int32_t leader_epoch = -1;  // of the record before it
    Offset fetch_position{0};        // of the next record to ask for
    std::int32_t validated_epoch = -1;  // of the leader whose log is known to contain the position (KIP-320)
    std::optional<OffsetReset> reset;
    bool committed_unknown = false;  // the group's committed offset must be asked for first
    bool under_way = false;
    std::uint64_t seek_count = 0;  // answers to fetches from before are dropped
    std::deque<Fetched> fetched;
    MonotonicNs not_before{0};
    std::optional<ReadReplica> read_replica;
  };
  struct Request {
    std::int16_t version = 0;
    MonotonicNs sent{0};
    std::map<TopicPartition, std::uint64_t> partitions;  // with their seek_count
    // Empty for a fetch. For OffsetForLeaderEpoch, the current leader epochs that it was sent with.
    std::map<TopicPartition, std::int32_t> validated_epochs;
  };

  Outcome<Nothing> update_metadata(MonotonicNs deadline);
  Outcome<Nothing> update_group(MonotonicNs deadline);
  std::vector<TopicPartition> partitions_not_in(const std::vector<TopicPartition>& kept) const;
  void drop_partitions(const std::vector<TopicPartition>& partitions);
  Outcome<Nothing> take_assignment(const std::vector<TopicPartition>& partitions);
  Outcome<Nothing> update_positions(MonotonicNs deadline);
  // A partition is fetched from a new leader only after this has checked its position for a truncation.
  Outcome<Nothing> validate_positions();
  Outcome<Nothing> send_validation(std::int32_t node, const Positions& positions);
  Outcome<Nothing> receive_validation(std::int32_t node, Link& link);
  std::vector<std::string> without_position() const;
  Outcome<Nothing> reset_positions(std::int32_t node, const std::vector<TopicPartition>& partitions);
  std::int64_t timestamp_of(OffsetReset reset) const;
  // The read replica while it is valid, or else the leader. Null if there is no leader.
  const Node* fetch_source(const TopicPartition& partition, State& state);
  void prefer_replica(const TopicPartition& partition, State& state, std::int32_t node);
  Outcome<Nothing> send_fetches();
  Outcome<Nothing> receive(std::int32_t node);
  Outcome<Nothing> take(const TopicPartition& partition, const protocol::FetchResponse::Partition& answer,
                        const std::shared_ptr<const ByteVector>& frame);
  Outcome<std::int64_t> hand_out(const Visitor& visit);
  Outcome<bool> hand_out_batches(const TopicPartition& partition, State& state, Fetched& fetched, const Visitor& visit,
                                 std::int64_t& count);
  void place(State& state, Offset at, std::int32_t leader_epoch = -1);
  void link_lost(std::int32_t node);
  TopicLayout layout_of(const std::vector<std::string>& topics) const;
  TopicLayout layout_to_share(const std::vector<std::string>& topics);
  std::vector<std::string> topics_to_watch() const;
  // A backoff that ended by `last_attempt` has had its retry, and is not due again.
  DurationMs until_due(MonotonicNs deadline, MonotonicNs last_attempt) const;
  void look_at_topics();
  std::map<TopicPartition, Position> positions() const;

  Cluster cluster_;
  NodeLinks links_;
  ConsumerOptions options_;
  const Clock& clock_;
  ConsumerListener& listener_;
  std::unique_ptr<Membership> member_;  // null without a group
  std::vector<std::string> topics_;
  std::function<bool(std::string_view)> wanted_;
  bool subscribed_ = false;
  bool has_reported_slow_poll_ = false;
  ConsumerMetrics metrics_;
  Lookup known_;
  MonotonicNs learnt_{0};
  bool metadata_wanted_ = true;
  MonotonicNs next_metadata_{0};
  int metadata_attempts_ = 0;
  MonotonicNs next_commit_{0};
  std::vector<std::string> group_topics_;  // of all members, when this one led
  TopicLayout shared_out_;                 // by this member, when it led
  std::vector<TopicPartition> order_;      // of states_, as Java's consumer walks them
  std::map<TopicPartition, State> states_;
  std::map<std::int32_t, Request> requests_;
  // Counts over all partitions, so that a partition that is assigned again does not accept an earlier fetch.
  std::uint64_t seek_count_ = 0;
};

}  // namespace cordwood::client
