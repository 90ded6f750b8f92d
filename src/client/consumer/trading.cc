#include "client/consumer/trading.h"

#include <algorithm>
#include <vector>

namespace cordwood::client {
namespace {

// Members are the nodes of a graph, offers its edges; a ring of trades that pays is a cycle of negative length.
class Market {
 public:
  Market(Assignment& shares, const CostOfHaving& cost) : cost_(cost) {
    for (auto& [id, share] : shares) traders_.push_back({id, share, {}});
    for (Trader& trader : traders_) make_offers(trader);
  }

  // False: no ring pays.
  bool trade_once() {
    const std::vector<Pass> ring = ring_that_pays();
    for (const Pass& pass : ring) {
      if (!pass.partition) continue;
      std::erase(traders_[pass.from].share, *pass.partition);
      traders_[pass.to].share.push_back(*pass.partition);
    }
    for (const Pass& pass : ring) make_offers(traders_[pass.from]);
    return !ring.empty();
  }

 private:
  struct Offer {
    std::int64_t change = 0;                    // of the sum of the costs
    const TopicPartition* partition = nullptr;  // in the giver's share; null: nothing is passed on
  };
  struct Trader {
    const std::string& id;
    std::vector<TopicPartition>& share;
    std::vector<std::optional<Offer>> offers;  // the best one for each trader
  };
  struct Pass {
    std::size_t from;
    std::size_t to;
    std::optional<TopicPartition> partition;
  };
  using Givers = std::vector<std::optional<std::size_t>>;  // by taker

  void make_offers(Trader& giver) const {
    giver.offers.assign(traders_.size(), std::nullopt);
    for (const TopicPartition& partition : giver.share) {
      const std::int64_t here = cost_(giver.id, partition).value_or(0);
      for (std::size_t to = 0; to < traders_.size(); ++to) {
        const auto there = cost_(traders_[to].id, partition);
        std::optional<Offer>& best = giver.offers[to];
        if (there && (!best || *there - here < best->change)) best = Offer{*there - here, &partition};
      }
    }
  }

  // To a member with one partition more, nothing need be passed on: the two then swap their sizes.
  std::optional<Offer> best_offer(std::size_t from, std::size_t to) const {
    const std::optional<Offer>& offer = traders_[from].offers[to];
    const bool may_pass_nothing = traders_[to].share.size() == traders_[from].share.size() + 1;
    if (may_pass_nothing && (!offer || offer->change >= 0)) return Offer{};
    return offer;
  }

  // Bellman and Ford's search, from all nodes at once. Empty: there is none.
  std::vector<Pass> ring_that_pays() const {
    std::vector<std::int64_t> distances(traders_.size());
    Givers givers(traders_.size());
    while (const auto last = shorten(distances, givers)) {
      if (std::vector<Pass> ring = ring_behind(*last, givers); !ring.empty()) return ring;
    }
    return {};
  }

  // One round over all edges. Answers the last node that came nearer.
  std::optional<std::size_t> shorten(std::vector<std::int64_t>& distances, Givers& givers) const {
    std::optional<std::size_t> last;
    for (std::size_t from = 0; from < traders_.size(); ++from) {
      for (std::size_t to = 0; to < traders_.size(); ++to) {
        const auto offer = best_offer(from, to);
        if (!offer || distances[from] + offer->change >= distances[to]) continue;
        distances[to] = distances[from] + offer->change;
        givers[to] = from;
        last = to;
      }
    }
    return last;
  }

  // Whoever can go back as many steps as there are nodes has come into a ring.
  std::vector<Pass> ring_behind(std::size_t node, const Givers& givers) const {
    for (std::size_t step = 0; step < givers.size(); ++step) {
      if (!givers[node]) return {};
      node = *givers[node];
    }
    std::vector<Pass> ring;
    for (std::size_t to = node; ring.empty() || to != node; to = *givers[to]) {
      ring.push_back({*givers[to], to, {}});
      if (const TopicPartition* partition = best_offer(*givers[to], to)->partition) ring.back().partition = *partition;
    }
    return ring;
  }

  const CostOfHaving& cost_;
  std::vector<Trader> traders_;
};

}  // namespace

void trade_until_cheapest(Assignment& shares, const CostOfHaving& cost) {
  Market market(shares, cost);
  while (market.trade_once()) {
  }
}

}  // namespace cordwood::client
