#include "broker/metadata/controller/striped_placement.h"

#include <algorithm>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "base/check.h"

namespace cordwood::broker::metadata {
namespace {

// std::shuffle differs between standard libraries, and a seed must give the same placement everywhere.
template <class Item>
void shuffle_items(std::vector<Item>& items, Random& random) {
  for (std::size_t size = items.size(); size > 1; --size) {
    if (const std::size_t other = random.below(size); other != size - 1) std::swap(items[size - 1], items[other]);
  }
}

}  // namespace

bool is_fully_cordoned(const BrokerRegistration& broker) {
  if (broker.log_dirs.empty() || !broker.cordoned_log_dirs) return false;
  return std::ranges::all_of(
      broker.log_dirs, [&](Uuid directory) { return std::ranges::count(*broker.cordoned_log_dirs, directory) > 0; });
}

StripedPlacement::StripedPlacement(const Image& image, Random& random) : random_(random) {
  std::map<std::optional<std::string>, Rack> by_name;
  for (const auto& [id, broker] : image.brokers) {
    if ((broker.in_controlled_shutdown && !broker.fenced) || is_fully_cordoned(broker)) continue;
    Rack& rack = by_name[broker.rack];
    (broker.fenced ? rack.fenced : rack.unfenced).push_back(id);
    ++brokers_;
    if (!broker.fenced) ++unfenced_brokers_;
  }
  for (auto& [name, rack] : by_name) racks_.push_back(std::move(rack));
}

void StripedPlacement::shuffle() {
  shuffle_items(racks_, random_);
  for (Rack& rack : racks_) {
    shuffle_items(rack.unfenced, random_);
    shuffle_items(rack.fenced, random_);
  }
}

std::vector<NodeId> StripedPlacement::next(std::size_t replication_factor) {
  CHECK(unfenced_brokers_ > 0 && replication_factor >= 1 && replication_factor <= brokers_);
  // A new order for each round keeps a broker from having the same followers for all of its partitions.
  if (placed_++ % unfenced_brokers_ == 0) shuffle();
  std::ranges::rotate(racks_, std::ranges::find_if(racks_, [](const Rack& rack) { return !rack.unfenced.empty(); }));

  std::vector<NodeId> replicas;
  for (std::size_t depth = 0; replicas.size() < replication_factor; ++depth) {
    for (std::size_t i = 0; i < racks_.size() && replicas.size() < replication_factor; ++i) {
      const Rack& rack = racks_[i];
      const std::size_t position = (i == 0 ? rack.times_first : rack.times_later) + depth;
      if (depth < rack.unfenced.size()) {
        replicas.push_back(rack.unfenced[position % rack.unfenced.size()]);
      } else if (depth < rack.unfenced.size() + rack.fenced.size()) {
        replicas.push_back(rack.fenced[position % rack.fenced.size()]);
      }
    }
  }
  ++racks_.front().times_first;
  for (std::size_t i = 1; i < std::min(racks_.size(), replication_factor); ++i) ++racks_[i].times_later;
  std::ranges::rotate(racks_, racks_.begin() + 1);
  return replicas;
}

}  // namespace cordwood::broker::metadata
