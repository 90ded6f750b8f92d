#include "broker/metadata/observer/controller_candidates.h"

#include <algorithm>
#include <utility>

#include "base/check.h"

namespace cordwood::broker::metadata {

using protocol::NodeAddress;

ControllerCandidates::ControllerCandidates(std::vector<ControllerAddress> configured)
    : configured_(std::move(configured)) {
  CHECK(!configured_.empty(), "a cluster member needs the address of a controller");
}

void ControllerCandidates::set_voters(const std::vector<Voter>& voters) {
  voters_.clear();
  for (const Voter& voter : voters) {
    for (const Endpoint& endpoint : voter.endpoints) voters_.push_back({voter.id, endpoint.host, endpoint.port});
  }
}

std::optional<NodeAddress> ControllerCandidates::endpoint_of(NodeId id, const std::optional<NodeAddress>& named) const {
  const auto address_in = [id](const std::vector<ControllerAddress>& nodes) -> std::optional<NodeAddress> {
    const auto found = std::ranges::find_if(nodes, [id](const ControllerAddress& node) { return node.id == id; });
    return found == nodes.end() ? std::nullopt : std::optional<NodeAddress>({found->host, found->port});
  };
  // controller.quorum.voters says how this broker reaches the node, which may differ from what the node advertises.
  if (std::optional<NodeAddress> configured = address_in(configured_)) return configured;
  return named ? named : address_in(voters_);
}

void ControllerCandidates::set_named_leader(NodeId id, const std::optional<NodeAddress>& address) {
  named_leader_ = endpoint_of(id, address);
  named_leader_is_untried_ = named_leader_.has_value();
}

NodeAddress ControllerCandidates::next(const std::optional<NodeAddress>& current, MonotonicNs now) {
  std::erase_if(avoided_until_, [now](const auto& entry) { return entry.second <= now; });
  if (std::exchange(named_leader_is_untried_, false) && named_leader_ && named_leader_ != current &&
      !avoided_until_.contains(*named_leader_)) {
    return *named_leader_;
  }
  const std::vector<NodeAddress> addresses = all();
  for (std::size_t i = 0; i < addresses.size(); ++i) {
    const NodeAddress& address = addresses[turn_++ % addresses.size()];
    if (!avoided_until_.contains(address)) return address;
  }
  return addresses[turn_++ % addresses.size()];
}

std::vector<NodeAddress> ControllerCandidates::all() const {
  std::vector<NodeAddress> addresses;
  const auto add = [&](NodeAddress address) {
    if (std::ranges::count(addresses, address) == 0) addresses.push_back(std::move(address));
  };
  for (const ControllerAddress& node : configured_) add({node.host, node.port});
  for (const ControllerAddress& node : voters_) add({node.host, node.port});
  if (named_leader_) add(*named_leader_);
  return addresses;
}

std::string ControllerCandidates::to_string() const {
  std::string text;
  for (const NodeAddress& address : all()) text += (text.empty() ? "" : ", ") + address.to_string();
  return text;
}

}  // namespace cordwood::broker::metadata
