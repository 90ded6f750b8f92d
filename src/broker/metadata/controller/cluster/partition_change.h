// Turns the wanted state of a partition into a PartitionChangeRecord, by the rules of Apache Kafka 4.4.0.
//
// Every change of a partition goes through change_partition(), which does the following in order:
//
//   1. It completes a reassignment whose new replicas are in sync.
//   2. It updates the eligible leader replicas (ELR, KIP-966): the replicas that left the ISR when that took it below
//      min.insync.replicas. The high watermark has stood still since, so they hold every committed record.
//   3. It elects a leader: the present one, a member of the ISR, a member of the ELR if the ISR is empty, the last
//      known leader if both are empty, and finally any replica if the election is unclean. A replica's directory counts
//      as it was before this change.
//   4. It raises the leader epoch if the leader changes or a replica is removed.
//
// Thread safety: pure functions.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "broker/metadata/controller/cluster/draft.h"
#include "broker/metadata/image.h"

namespace cordwood::broker::metadata::cluster {

// The values of PartitionState::leader_recovery_state.
inline constexpr std::int8_t kLeaderRecovered = 0;
inline constexpr std::int8_t kLeaderRecovering = 1;

enum class Election : std::uint8_t {
  by_topic_setting,  // `unclean` with unclean.leader.election.enable, otherwise `clean`
  clean,
  preferred,  // like `clean`, but the first replica goes before the present leader
  unclean,
};

struct ChangeOptions {
  Election election = Election::by_topic_setting;
  std::optional<NodeId> leaving;    // this broker cannot be elected, although the image may show it as active
  bool leaving_is_unclean = false;  // it may have lost records, so it does not stay eligible either
};

// `target` is the partition's present state with changes to its replicas, directories, ISR, adding and removing
// replicas or leader recovery state. Its directories are parallel to the present replicas. Returns whether a record was
// added.
bool change_partition(Draft& draft, const TopicState& topic, PartitionId index, PartitionState target,
                      const ChangeOptions& options = {});

// Takes `options.leaving` out of the ISR and, if necessary, elects another leader.
void leave_partition(Draft& draft, const TopicState& topic, PartitionId index, const ChangeOptions& options);

// A record for this partition that changes nothing yet.
PartitionChangeRecord empty_change(const TopicState& topic, PartitionId index);

// Whether the broker is registered, unfenced and not in controlled shutdown.
bool is_active(const Image& image, NodeId broker);
// A directory that has not been assigned yet counts as online.
bool is_online_directory(const BrokerRegistration& broker, Uuid directory);
// Returns kUnassignedDirectory if the broker is no replica or the partition has no directories.
Uuid replica_directory(const PartitionState& partition, NodeId replica);

// Calls `visit(topic, index, partition)` for every partition, in the order of topic names.
template <class Visit>
void visit_partitions(const Image& image, const Visit& visit) {
  for (const auto& [name, topic] : image.topics) {
    for (const auto& [index, partition] : topic->partitions) visit(*topic, index, partition);
  }
}

}  // namespace cordwood::broker::metadata::cluster
