// Reads records as a member of a share group (KIP-932), and acknowledges each of them.
//
// The consumer has no thread of its own. poll() sends the heartbeats, and keeps one share session and at most one
// request in flight with each leader. It fetches from a leader only after the previous records have been handed out, so
// that their acknowledgements travel with that fetch. Delivery is at least once: if a session is lost, the leader
// delivers its unacknowledged records again. Thread safety: none.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "base/random.h"
#include "client/consumer/consumer.h"
#include "client/metrics.h"
#include "client/node_links.h"
#include "client/share/acquired_records.h"
#include "client/share/share_member.h"
#include "client/share/share_session.h"
#include "client/topic_lookup.h"

namespace cordwood::client {

enum class AcquireMode : std::int8_t {
  batch_optimized = 0,  // a leader may exceed max_poll_records to complete a batch
  record_limit = 1,
};

struct ShareConsumerOptions {
  ConsumerOptions common;  // its settings for offsets, isolation and assignors do not apply
  std::int32_t max_poll_records = 500;
  AcquireMode acquire_mode = AcquireMode::batch_optimized;
  // The number of records that the caller will take in all. The consumer then acquires no more than that, because every
  // acquisition counts towards a record's delivery limit. Leaders before Kafka 4.2 may still complete a batch.
  std::optional<std::int64_t> max_records;
};

class ShareConsumerListener : public MembershipListener {
 public:
  // Called for every Metadata response. The list is empty if no topic had an error.
  virtual void metadata_errors(std::int32_t correlation_id, const std::vector<TopicMistake>& errors) = 0;
  virtual void read_denied(const TopicPartition& partition) = 0;
  // The leader has not confirmed some acknowledgements, so their records may be delivered again.
  virtual void acknowledgements_failed(std::int32_t node, const Failure& failure) = 0;
};

// Identifies a record that poll() has handed out.
struct Receipt {
  std::int32_t node = -1;
  SharePartition partition;
  Offset offset;
};

class ShareConsumer {
 public:
  using Visitor = std::function<record::Walk(const ConsumedRecord&, const Receipt&)>;

  // `clock` and `listener` must outlive it. `random` supplies the member id. Does no I/O.
  ShareConsumer(ClusterOptions cluster, ShareConsumerOptions options, std::vector<std::string> topics,
                const Clock& clock, Random& random, ShareConsumerListener& listener);

  // Hands out acquired records, and waits up to `timeout` if there are none. Returns their number. If `visit` stops,
  // the next poll continues after that record. Fails with an error that a retry cannot resolve.
  Outcome<std::int64_t> poll(DurationMs timeout, const Visitor& visit);

  // Call it at most once for a record, in the visitor or before the next poll() or close(), which send it.
  void acknowledge(const Receipt& receipt, AcknowledgeType type);

  // For a caller that has been blocked for `held_up`, between polls or in its visitor. Sends a heartbeat if one is due,
  // or leaves the group after max.poll.interval.ms.
  void stay_in_group(DurationMs held_up);

  // Sends the remaining acknowledgements and waits for their confirmation. It then leaves the group. The leaders
  // release the records that were not acknowledged.
  void close(DurationMs timeout);

  const ShareConsumerMetrics& metrics() const { return metrics_; }

 private:
  struct InFlight {
    std::int16_t api_key = 0;
    std::int16_t version = 0;
    MonotonicNs sent{0};
    std::int64_t max_records = 0;
    std::int64_t acknowledged_records = 0;
  };
  struct Leader {
    ShareSession session;
    std::optional<InFlight> in_flight;
    std::deque<std::pair<SharePartition, AcquiredRecords>> acquired;
    MonotonicNs not_before{0};
    MonotonicNs last_fetch{0};
  };
  using PartitionsByLeader = std::map<std::int32_t, std::set<SharePartition>>;

  Outcome<Nothing> update_metadata(MonotonicNs deadline);
  std::optional<TopicPartition> name_of(const SharePartition& partition) const;
  PartitionsByLeader assignment_by_leader();
  Outcome<Nothing> send_requests();
  Outcome<Nothing> send_fetch(std::int32_t node, const PartitionsByLeader& assignment, std::int64_t max_records);
  template <class Request>
  void send(std::int32_t node, Request request, InFlight in_flight);
  Outcome<Nothing> receive_responses(DurationMs timeout);
  Outcome<Nothing> receive_fetch(std::int32_t node, Link& link);
  void receive_acknowledge(std::int32_t node, Link& link);
  void report_unconfirmed(std::int32_t node, std::int64_t records, const Failure& failure);
  void drop_session(std::int32_t node, const Failure& failure);
  Outcome<std::int64_t> hand_out(const Visitor& visit);
  DurationMs until_due(MonotonicNs deadline) const;

  Cluster cluster_;
  NodeLinks links_;
  ShareConsumerOptions options_;
  std::vector<std::string> topics_;
  const Clock& clock_;
  ShareConsumerListener& listener_;
  ShareMember member_;
  Lookup metadata_;
  MonotonicNs metadata_expiry_{0};  // 0 if it is outdated
  MonotonicNs next_metadata_{0};    // no lookup is sent before
  int metadata_attempts_ = 0;       // since the last records arrived
  std::map<std::int32_t, Leader> leaders_;
  ShareConsumerMetrics metrics_;
};

}  // namespace cordwood::client
