// Answers the questions for which a controller's decisions would otherwise search a whole image.
//
// Only a controller has one. It follows the newest image, on which the next decision is made.
//
// Thread safety: the controller's thread.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "broker/metadata/image_delta.h"

namespace cordwood::broker::metadata {

class DecisionIndex {
 public:
  DecisionIndex() = default;
  explicit DecisionIndex(const Image& image);

  // `before` must be the image that the index stands for.
  void apply(const Image& before, const ImageDelta& delta);

  // The number of replicas that are assigned to a log directory.
  std::size_t replicas_in(Uuid directory) const;

  // An absent field matches any ACL.
  struct AclFields {
    std::optional<std::string> resource_name;
    std::optional<std::string> principal;
    std::optional<std::string> host;
  };
  using StoredAcl = std::pair<const Uuid, AccessControlEntry>;
  // Returns the entries of `image.acls` that have these fields, and possibly others. Without a resource name and a
  // principal, it returns all.
  std::vector<const StoredAcl*> acl_candidates(const Image& image, const AclFields& fields) const;

 private:
  void add_replicas(const PartitionState& partition);
  void remove_replicas(const PartitionState& partition);
  void add_acl(Uuid id, const AccessControlEntry& acl);
  void remove_acl(Uuid id, const AccessControlEntry& acl);

  std::map<Uuid, std::size_t> replicas_by_directory_;
  // The keys are hashes, so that the texts are not stored once more.
  std::set<std::tuple<std::size_t, std::size_t, std::size_t, Uuid>> acls_by_resource_;  // name, principal, host
  std::set<std::pair<std::size_t, Uuid>> acls_by_principal_;
};

}  // namespace cordwood::broker::metadata
