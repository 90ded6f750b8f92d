// The addresses at which a broker looks for the active controller, and the order in which it tries them.
//
// They come from the configuration, from the voters in the metadata log, and from the responses of other controllers.
// Thread safety: one thread.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/types.h"
#include "broker/config.h"
#include "broker/metadata/image.h"
#include "protocol/client_connection.h"

namespace cordwood::broker::metadata {

class ControllerCandidates {
 public:
  // `configured` must not be empty.
  explicit ControllerCandidates(std::vector<ControllerAddress> configured);

  void set_voters(const std::vector<Voter>& voters);
  // A controller named `id` as the leader. `address` is absent if it did not say where that node is.
  void set_named_leader(NodeId id, const std::optional<protocol::NodeAddress>& address);
  // Returns the address that leads only to this node, as opposed to a bootstrap name. `named` is from a response.
  std::optional<protocol::NodeAddress> endpoint_of(NodeId id, const std::optional<protocol::NodeAddress>& named) const;
  // Prefers all other addresses until `until`. A frozen node costs a whole timeout each time that it is tried.
  void avoid(const protocol::NodeAddress& address, MonotonicNs until) { avoided_until_[address] = until; }

  // Returns the address to try after `current` has failed: the named leader, once per naming, or else the next in turn.
  protocol::NodeAddress next(const std::optional<protocol::NodeAddress>& current, MonotonicNs now);

  std::vector<protocol::NodeAddress> all() const;
  // "a:9093, b:9093"
  std::string to_string() const;

 private:
  std::vector<ControllerAddress> configured_;
  std::vector<ControllerAddress> voters_;
  std::optional<protocol::NodeAddress> named_leader_;
  bool named_leader_is_untried_ = false;
  std::map<protocol::NodeAddress, MonotonicNs> avoided_until_;
  std::size_t turn_ = 0;
};

}  // namespace cordwood::broker::metadata
