// Tells the controller which log directory holds each replica of this broker, through AssignReplicasToDirs (KIP-858).
//
// The controller uses that to move the right leaderships when a directory fails, and elects no replica whose recorded
// directory is not online. The assigner compares the metadata with the logs, and reports each difference until the
// controller has accepted it.
//
// Thread safety: use it on the control loop only. Stop that loop before destroying the assigner.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "base/types.h"
#include "base/uuid.h"
#include "broker/metadata/image_delta.h"
#include "broker/replication/partition_table.h"

namespace cordwood::broker {

class Broker;

class DirectoryAssigner {
 public:
  explicit DirectoryAssigner(Broker& broker) : broker_(broker) {}

  // Call it after PartitionTable has applied `image`. The replicas that the table has `withheld` are reported as lost.
  void on_image(std::shared_ptr<const metadata::Image> image, PartitionTable::Withheld withheld);
  // The same, with the delta from the previous image.
  void apply(std::shared_ptr<const metadata::Image> image, const metadata::ImageDelta& delta,
             PartitionTable::Withheld withheld);
  // Compares one partition again, because its log was opened or a move of it has ended.
  void check(const TopicPartition& partition);
  // Sends the replica's report once more, although the controller has recorded it.
  void repeat(Uuid topic_id, PartitionId partition);
  // Compares all partitions again, because a directory has failed.
  void check_all();
  // Reports that the log is about to move to `directory`. `done` runs when the controller has recorded that.
  void announce_move(const TopicPartition& partition, Uuid directory, std::function<void()> done);
  // Runs `done` as soon as nothing is left to report.
  void when_idle(std::function<void()> done);

 private:
  using Replica = std::pair<Uuid, PartitionId>;  // the topic id and the partition
  using Assignments = std::map<Replica, Uuid>;
  struct Pending {
    Uuid directory;
    std::vector<std::function<void()>> waiters;
    bool is_repeat = false;  // a request that is already outstanding does not count
  };

  bool is_supported() const;
  // `old` is null for a new partition.
  void compare_changed(const metadata::TopicState& topic, PartitionId id, const metadata::PartitionState* old);
  void compare(const metadata::TopicState& topic, PartitionId id, const metadata::PartitionState& state);
  // Absent while the replica has no log and may still get one.
  std::optional<Uuid> actual_directory(const metadata::TopicState& topic, PartitionId id, Uuid recorded) const;
  void send();
  void on_reported(const Assignments& accepted, const std::optional<Error>& failure);

  Broker& broker_;
  std::shared_ptr<const metadata::Image> image_;
  PartitionTable::Withheld withheld_;
  std::map<Replica, Pending> pending_;
  std::vector<std::function<void()>> idle_waiters_;
  bool is_busy_ = false;  // a request is outstanding, or its retry is scheduled
  DurationMs backoff_{0};
};

}  // namespace cordwood::broker
