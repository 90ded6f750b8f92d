#include "inspector/cluster/coordinator_coverage.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <map>

#include "broker/metadata/topic_name.h"

namespace cordwood::inspector {

std::vector<std::string> coordinator_gaps(const Placement& placement, const Peers& peers, Coordinated kind) {
  const bool is_groups = kind == Coordinated::groups;
  const std::string name(is_groups ? broker::metadata::kConsumerOffsets : broker::metadata::kTransactionState);
  const auto topic = placement.image->topic(name);
  if (topic == nullptr || (is_groups && !placement.in_cluster)) return {};

  std::map<NodeId, std::size_t> led;
  for (const auto& [id, state] : topic->partitions) {
    if (state.leader) ++led[*state.leader];
  }
  std::size_t loaded = 0;
  std::size_t led_elsewhere = 0;
  std::vector<NodeId> elsewhere;
  for (const auto& entry : led) {
    const bool is_here = peers.look_at(entry.first, [&](const broker::View& view) {
      const auto status = is_groups ? view.group_coordinator_status() : view.transaction_coordinator_status();
      loaded += std::min(status.active, entry.second);
    });
    if (is_here || !placement.in_cluster || peers.cluster != nullptr) continue;
    elsewhere.push_back(entry.first);
    led_elsewhere += entry.second;
  }

  std::vector<std::string> gaps;
  if (!elsewhere.empty()) {
    gaps.push_back(fmt::format("some {} have their coordinator on {}; `{}` covers the whole cluster",
                               is_groups ? "groups" : "transactional ids", broker_words(elsewhere),
                               is_groups ? "kafka-consumer-groups" : "kafka-transactions"));
  }
  if (loaded + led_elsewhere < topic->partitions.size()) {
    gaps.push_back(
        fmt::format("only {} of the {} partitions of {} are loaded here", loaded, topic->partitions.size(), name));
  }
  return gaps;
}

}  // namespace cordwood::inspector
