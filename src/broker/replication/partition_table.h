// broker/replication/partition_table.h — every partition this broker holds; follows the Image.
//
// Threads: lookups are safe for all and do not contend with each other; apply() comes from the controller's
// thread.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <shared_mutex>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "base/log.h"
#include "base/threads/read_mostly_mutex.h"
#include "broker/metadata/image_delta.h"
#include "broker/replication/partition.h"
#include "broker/replication/partition_warnings.h"
#include "storage/manager/log_manager.h"

namespace cordwood::broker {

class ReplicaHealer;

// The traffic since the broker started. It includes partitions that have left, so that no number drops.
struct TrafficTotals {
  Partition::Traffic all;
  std::map<Uuid, Partition::Traffic> by_topic;  // without deleted topics
};

class PartitionTable {
 public:
  // `config_of` gives a topic's log settings under an image (overrides over broker defaults).
  using ConfigOf = std::function<storage::LogConfig(const metadata::Image&, const std::string& topic)>;
  PartitionTable(NodeId this_node, storage::LogManager& logs, ConfigOf config_of, Logger& logger);
  // A cluster member replaces a lost log by an empty one if the partition has other replicas.
  enum class Deployment : std::uint8_t { single_node, cluster_member };
  PartitionTable(NodeId this_node, storage::LogManager& logs, ConfigOf config_of, Logger& logger,
                 Deployment deployment);

  // The image of the start. What it knows has a log already: where none is found, and a log directory is missing, none
  // is made in its place, and the partition is not served.
  void begin_with(const std::shared_ptr<const metadata::Image>& image);
  // Makes logs for new partitions, applies leadership, updates configs, deletes logs of removed topics. A partition
  // whose log is still loading comes into the table with log_loaded().
  void apply(const metadata::ImageChange& change);
  // For released programs (compat/).
  void apply_image(const metadata::Image& before, const std::shared_ptr<const metadata::Image>& after);
  // The log of the partition has been opened, or never will be, or its creation is due to be tried again.
  void log_loaded(const TopicPartition& partition, const metadata::Image& image);

  // Null when this broker holds no such partition.
  std::shared_ptr<Partition> find(const TopicPartition& partition) const;
  std::shared_ptr<Partition> find(std::string_view topic, PartitionId partition) const;
  std::shared_ptr<Partition> find(Uuid topic_id, PartitionId partition) const;
  std::vector<std::shared_ptr<Partition>> all() const;
  // Whether it is ours and its log is still loading: it answers soon.
  bool is_loading(std::string_view topic, PartitionId partition) const;
  // Whether it is ours and its log was not found or could not be created. A partition that the table lacks for any
  // other reason, such as one whose log is being created, says nothing about the disks.
  bool has_failed(std::string_view topic, PartitionId partition) const;
  std::size_t loading() const { return loading_count_.load(std::memory_order_acquire); }

  TrafficTotals traffic() const;
  // How often an unclean election has made this broker a leader.
  std::uint64_t unclean_elections() const { return unclean_elections_.load(std::memory_order_relaxed); }

  // The replicas, by topic id, that the controller must not elect. Call it on the thread of apply().
  using Withheld = std::set<std::pair<Uuid, PartitionId>>;
  const Withheld& withheld() const;

  // The rest is internal; see repair/replica_healer.h. A cluster member sets the healer before begin_with().
  void set_healer(ReplicaHealer* healer) { healer_ = healer; }
  ReplicaHealer* healer() const { return healer_; }  // null on a single node
  // Asks the healer again whether the replica may be in the table.
  void review(const TopicPartition& partition, const metadata::Image& image);
  // Takes the replica out of the table, and leaves its log alone.
  void withdraw(const TopicPartition& partition);
  // How often that has happened. Safe for all threads.
  std::uint64_t withdrawals() const { return withdrawals_.load(std::memory_order_acquire); }

 private:
  // Looked up without making a string first.
  struct ByName {
    std::string_view topic;
    PartitionId partition;
    friend bool operator==(const ByName&, const ByName&) = default;
  };
  struct ById {
    Uuid topic_id;
    PartitionId partition;
    friend bool operator==(const ById&, const ById&) = default;
  };
  struct Hash {
    std::size_t operator()(const ByName& key) const noexcept {
      return std::hash<std::string_view>{}(key.topic) * 31 + static_cast<std::size_t>(key.partition.value);
    }
    std::size_t operator()(const ById& key) const noexcept {
      return std::hash<Uuid>{}(key.topic_id) * 31 + static_cast<std::size_t>(key.partition.value);
    }
  };

  enum class IsNew { no, yes };
  void add(const metadata::TopicState& topic, PartitionId id, const metadata::PartitionState& state,
           const metadata::Image& image, IsNew is_new);
  void follow(const metadata::ImageChange& change, IsNew what_is_added);
  void drop_replica(const metadata::TopicState& topic, PartitionId id);
  // `old` is null for a new partition.
  void follow_replica(const metadata::TopicState& topic, PartitionId id, const metadata::PartitionState* old,
                      const metadata::Image& image, IsNew what_is_added);
  // Why a partition that is not new must not get an empty log; nothing when it may have one.
  std::optional<std::string> why_no_log(const metadata::PartitionState& state) const;
  bool can_be_refilled(const metadata::PartitionState& state) const;
  bool is_held(const TopicPartition& partition) const;
  Result<std::shared_ptr<storage::PartitionLog>> find_or_create_log(const metadata::TopicState& topic, PartitionId id,
                                                                    const metadata::Image& image, IsNew is_new);
  void apply_state(Partition& partition, const metadata::PartitionState& state);
  void remove(const std::shared_ptr<Partition>& partition);
  void erase_by_id(const Partition& partition);  // with mu_ held
  void remove_log(const TopicPartition& partition);
  void set_loading(const TopicPartition& partition, bool loading);
  void set_failed(const TopicPartition& partition, bool failed);
  // Gives the logs of every topic whose effective settings changed the new ones.
  void apply_configs(const metadata::ImageDelta& delta, const metadata::Image& after);

  NodeId this_node_;
  storage::LogManager& logs_;
  ConfigOf config_of_;
  Logger& logger_;
  Deployment deployment_;
  // Used by the controller's thread only.
  PartitionWarnings warnings_{logger_};
  std::map<TopicPartition, IsNew> failed_creations_;
  mutable Withheld withheld_;
  std::atomic<ReplicaHealer*> healer_ = nullptr;
  std::atomic<std::uint64_t> withdrawals_ = 0;
  mutable ReadMostlyMutex mu_;
  // Each key's text points into its Partition's name.
  std::unordered_map<ByName, std::shared_ptr<Partition>, Hash> by_name_;
  std::unordered_map<ById, std::shared_ptr<Partition>, Hash> by_id_;
  std::set<TopicPartition> loading_;  // by mu_
  std::set<TopicPartition> failed_;   // by mu_
  std::atomic<std::size_t> loading_count_{0};
  TrafficTotals departed_;  // by mu_; of the partitions that have left by_id_
  std::atomic<std::uint64_t> unclean_elections_ = 0;
};

}  // namespace cordwood::broker
