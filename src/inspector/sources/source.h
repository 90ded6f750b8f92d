// inspector/sources/source.h — where the inspector's data comes from: a broker that runs, or directories that nobody may change.
//
// What is cheap is given for all topics at once; a PartitionAt, for which a log may have to be opened, for one partition. Only
// topics() and topic() of a cluster member wait for other brokers. Nothing changes a broker: that is actions.h. To read records,
// use reading/readers.h. Threads: any, several at once.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "base/types.h"
#include "base/uuid.h"
#include "broker/totals.h"
#include "broker/transactions/transaction_view.h"
#include "inspector/api.h"
#include "inspector/cluster/placement.h"
#include "inspector/sources/partition_at.h"
#include "storage/log/retention.h"

namespace cordwood::inspector {

class BrokerRequests;

// For a directory, `records` is as far as its checkpoints tell, and there is no traffic.
struct TopicFacts : broker::TopicTotals {
  bool internal = false;
  // Of a broker only: what clients have written in the last seconds.
  std::optional<double> records_per_second;
  std::optional<double> bytes_per_second;
  // The partitions whose records `records` may lack. If it is absent, these are the remote partitions.
  std::optional<std::int64_t> uncounted_partitions;
  // Of the copied segments of its replicas here. Absent unless one is tiered and its catalog is known.
  std::optional<std::int64_t> remote_storage_bytes;
};

// All topics, by name, at one time.
struct TopicTable {
  MonotonicNs taken;
  std::vector<TopicFacts> topics;
  std::int64_t groups = 0;
  const TopicFacts* find(std::string_view name) const;  // null: none
};

struct GroupMember {
  std::string id;
  std::optional<std::string> instance_id;
  std::string client_id;
  std::string host;
  std::vector<TopicPartition> assignment;  // of the consumer protocol
  std::optional<api::ConsumerMember> consumer;  // in a group of type `consumer`
  std::optional<api::ShareMember> share;
  std::optional<api::StreamsMember> streams;
};

struct GroupCommit {
  TopicPartition partition;
  Offset offset;
  std::string metadata;
  TimestampMs committed_at;
};

struct GroupFacts {
  std::string name;
  std::string state;
  std::string protocol_type;
  std::optional<std::string> assignor;
  std::optional<std::int64_t> generation;
  std::optional<std::string> leader;
  std::int64_t member_count = 0;
  std::vector<GroupMember> members;  // only where one group was asked for
  std::vector<GroupCommit> commits;  // by topic and partition
  api::GroupType type = api::GroupType::classic;
  std::optional<std::int64_t> assignment_epoch;
  std::vector<broker::PendingOffsetView> pending_offsets;
  std::vector<api::SharePartition> share_partitions;  // without the bounds of their logs
  std::optional<api::StreamsTopology> topology;
};

// What the transaction coordinator knows, or would know after a start.
struct TransactionalIds {
  std::vector<broker::transactions::TransactionView> ids;  // sorted by id
  // Why ids may be missing or outdated. A transaction can be called hanging only if this is empty.
  std::vector<std::string> warnings;
};
using TransactionFilter = std::function<bool(const broker::transactions::Transaction&)>;

// What the partitions know.
struct OpenTransactions {
  std::vector<broker::OpenTransaction> transactions;
  std::int64_t unchecked_partitions = 0;  // a later call reads these
  std::vector<std::string> warnings;
};

// Offsets of a partition, as far as they are known without opening anything.
struct PartitionBounds {
  std::optional<Offset> log_start;
  std::optional<Offset> log_end;
  std::optional<Offset> last_stable;  // only a running broker knows it
  bool is_remote = false;             // the partition exists, but only other brokers know its offsets
};

// How far the local files can be trusted to have a partition's committed records.
enum class ReplicaStanding : std::uint8_t {
  authoritative,  // this broker leads the partition, or there is no broker to ask
  in_sync,        // they have the records, but the high watermark may trail the partition's
  behind,         // the replica is absent, closed, offline or out of sync
};

struct TopicShape {
  std::optional<Uuid> topic_id;
  std::vector<PartitionId> partitions;  // ascending
};

// The inspector treats these topics as internal: it lists them last and does not change them.
inline bool has_internal_name(std::string_view topic) { return topic.starts_with("__"); }

// Reads the parameters `topic` and `partition`. Fails with Errc::invalid.
inline Result<TopicPartition> partition_named(const std::string& topic, std::int64_t partition) {
  if (partition < 0 || partition > INT32_MAX) return Error{Errc::invalid, "partition: must be 0 or more"};
  return TopicPartition{topic, PartitionId{static_cast<std::int32_t>(partition)}};
}

class Source {
 public:
  virtual ~Source() = default;

  virtual api::Mode mode() const = 0;
  // All but version, actions and the time.
  virtual api::About about() = 0;
  virtual Placement placement() = 0;
  // Secrets are already withheld.
  virtual api::BrokerSettings broker_settings() = 0;
  // Not older than half a second, or a few seconds if leaders are slow to respond. A directory has its own schedule.
  virtual std::shared_ptr<const TopicTable> topics() = 0;
  virtual std::string cleanup_policy(const std::string& topic) = 0;
  // Errors: not_found.
  virtual Result<api::Topic> topic(const std::string& name) = 0;
  // Errors: not_found.
  virtual Result<PartitionAt> partition(const TopicPartition& partition) = 0;
  // A cheaper topic(), for callers that visit every partition. Fails with Errc::not_found.
  virtual Result<TopicShape> shape(const std::string& topic) = 0;
  // A cheaper partition() that is enough to read records. It leaves out settings and groups, and opens no log
  // unless the partition is tiered.
  virtual Result<PartitionAt> partition_files(const TopicPartition& partition) = 0;
  // Its log alone. Null: there is none, or it cannot be opened. Of a directory it may have to be opened for that.
  virtual std::shared_ptr<const storage::PartitionLog> log(const TopicPartition& partition) = 0;
  virtual PartitionBounds bounds(const TopicPartition& partition) = 0;
  // The same as consumers see it: in a cluster, the leader's if that is known.
  virtual PartitionBounds consumer_bounds(const TopicPartition& partition) {
    PartitionBounds local = bounds(partition);
    local.is_remote = !local.log_end && placement().is_remote(partition);
    return local;
  }
  virtual ReplicaStanding standing(const TopicPartition& /*partition*/) { return ReplicaStanding::authoritative; }
  // Why an `authoritative` replica may still lack records that other brokers have; empty if there is no such doubt.
  virtual std::string doubt_about(const TopicPartition& /*partition*/) { return {}; }
  // Null only if every standing is `authoritative`.
  virtual BrokerRequests* broker_requests() { return nullptr; }
  // What retention makes of its segments, oldest first; nothing where that is not known. No log is opened for it.
  // For a tiered partition these are the remote segments, because deleting a local one loses no record.
  virtual std::vector<storage::RetentionVerdict> retention(const TopicPartition& partition, TimestampMs now) = 0;
  virtual Result<std::vector<GroupFacts>> groups() = 0;
  // Why groups() may lack some of the cluster's groups.
  virtual std::vector<std::string> group_warnings() { return {}; }
  // Errors: not_found.
  virtual Result<GroupFacts> group(const std::string& name) = 0;
  virtual TransactionalIds transactional_ids(const TransactionFilter& is_wanted) = 0;
  virtual std::optional<broker::transactions::TransactionView> transaction(const std::string& id) = 0;
  virtual OpenTransactions open_transactions() = 0;
  // What moves in one partition; nothing when there is no such partition, or nothing can move.
  virtual std::optional<api::PartitionTick> partition_tick(const TopicPartition& partition) = 0;
  // Makes the running and all later reads from remote storage fail.
  virtual void stop_store_calls() {}
};

}  // namespace cordwood::inspector
