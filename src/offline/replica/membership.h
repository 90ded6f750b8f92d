// Whether log directories belong to a single node or to a cluster, as far as their own files show.
//
// A member's metadata is a copy that may be out of date, and other brokers may have records that its logs lack. The
// tools must therefore not apply a single node's rules to it. Thread safety: these functions only read.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "base/types.h"
#include "broker/config.h"
#include "broker/metadata/image.h"
#include "io/file_system.h"

namespace cordwood::offline {

enum class NodeRole {
  unknown,      // There is no readable metadata log, and no other evidence.
  single_node,  // The only controller and the only broker.
  member,       // A broker whose cluster has other controllers.
  controller,   // A controller of other brokers. It may also be a broker, if it is the only controller.
};

struct Membership {
  NodeRole role = NodeRole::unknown;
  NodeId node_id;
  std::shared_ptr<const broker::metadata::Image> image;  // Null if the metadata is absent or unreadable.

  // `directories` belong to one node. `settings` may name its separate metadata.log.dir.
  static Membership of(io::FileSystem& fs, std::span<const io::Path> directories, const broker::Config& settings = {});

  bool is_member() const { return role == NodeRole::member; }
  // On a member, this is also true for a partition that its copy of the metadata does not know.
  bool has_other_replicas(const TopicPartition& partition) const;
  std::optional<LeaderEpoch> leader_epoch(const TopicPartition& partition) const;
};

// Returns an entry for each of `directories`, which may belong to several nodes and may repeat.
std::map<io::Path, Membership> memberships_of(io::FileSystem& fs, std::span<const io::Path> directories,
                                              const broker::Config& settings = {});

// Returns the warnings for a tool that copies `partitions` out of a member, and none for any other node.
std::vector<std::string> describe_copy_of_replicas(const Membership& membership,
                                                   std::span<const TopicPartition> partitions);

}  // namespace cordwood::offline
