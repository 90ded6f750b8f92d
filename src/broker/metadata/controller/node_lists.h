// Set operations on the short lists of node ids in a partition. All of them keep the order of the first list.
#pragma once

#include <algorithm>
#include <cstdint>
#include <iterator>
#include <vector>

#include "base/types.h"

namespace cordwood::broker::metadata {

inline bool contains(const std::vector<NodeId>& nodes, NodeId node) {
  return std::ranges::find(nodes, node) != nodes.end();
}

inline bool contains_all(const std::vector<NodeId>& nodes, const std::vector<NodeId>& wanted) {
  return std::ranges::all_of(wanted, [&](NodeId node) { return contains(nodes, node); });
}

inline std::vector<NodeId> without(std::vector<NodeId> nodes, NodeId node) {
  std::erase(nodes, node);
  return nodes;
}

inline std::vector<NodeId> those_in(std::vector<NodeId> nodes, const std::vector<NodeId>& wanted) {
  std::erase_if(nodes, [&](NodeId node) { return !contains(wanted, node); });
  return nodes;
}

inline std::vector<NodeId> those_not_in(std::vector<NodeId> nodes, const std::vector<NodeId>& unwanted) {
  std::erase_if(nodes, [&](NodeId node) { return contains(unwanted, node); });
  return nodes;
}

inline std::vector<NodeId> union_of(std::vector<NodeId> nodes, const std::vector<NodeId>& more) {
  for (NodeId node : more) {
    if (!contains(nodes, node)) nodes.push_back(node);
  }
  return nodes;
}

inline std::vector<NodeId> node_ids(const std::vector<std::int32_t>& numbers) {
  std::vector<NodeId> nodes;
  std::ranges::transform(numbers, std::back_inserter(nodes), [](std::int32_t number) { return NodeId{number}; });
  return nodes;
}

}  // namespace cordwood::broker::metadata
