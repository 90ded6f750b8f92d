#include "client/consumer/assignors.h"

#include <algorithm>
#include <set>

#include "base/check.h"
#include "client/consumer/trading.h"
#include "protocol/consumer/codec.h"

namespace cordwood::client {
namespace {

// Members with an instance id come first, in its order: static members keep their place whatever id they get.
std::vector<std::string> in_order(const Subscriptions& members) {
  std::vector<std::string> ids;
  for (const auto& [id, subscription] : members) ids.push_back(id);
  std::ranges::sort(ids, [&](const std::string& a, const std::string& b) {
    const auto& first = members.at(a).instance_id;
    const auto& second = members.at(b).instance_id;
    if (first && second) return *first < *second;
    if (first || second) return first.has_value();
    return a < b;
  });
  return ids;
}

Assignment nothing_for(const Subscriptions& members) {
  Assignment assignment;
  for (const auto& [id, subscription] : members) assignment[id];
  return assignment;
}

bool wants(const Subscription& subscription, const std::string& topic) {
  return std::ranges::find(subscription.topics, topic) != subscription.topics.end();
}

std::set<std::string> subscribed_topics(const PartitionCounts& counts, const Subscriptions& members) {
  std::set<std::string> topics;
  for (const auto& [id, subscription] : members) {
    for (const std::string& topic : subscription.topics) {
      if (counts.contains(topic)) topics.insert(topic);
    }
  }
  return topics;
}

std::vector<TopicPartition> all_partitions(const PartitionCounts& counts, const Subscriptions& members) {
  std::vector<TopicPartition> partitions;
  for (const std::string& topic : subscribed_topics(counts, members)) {
    for (std::int32_t i = 0; i < counts.at(topic); ++i) partitions.push_back({topic, {i}});
  }
  return partitions;
}

const std::set<std::string>& racks_of(const PartitionRacks& racks, const TopicPartition& partition) {
  static const std::set<std::string> kNoRacks;
  const auto found = racks.find(partition);
  return found == racks.end() ? kNoRacks : found->second;
}

// A member without a rack is near everything.
bool is_near(const Subscription& member, const TopicPartition& partition, const PartitionRacks& racks) {
  return member.rack.empty() || racks_of(racks, partition).contains(member.rack);
}

// They do not when no taker shares a rack with a replica, or when all partitions are in the same racks.
bool racks_matter(const std::vector<TopicPartition>& partitions, const std::vector<std::string>& takers,
                  const Subscriptions& members, const PartitionRacks& racks) {
  std::set<std::string> all;
  for (const TopicPartition& partition : partitions) {
    const auto& its = racks_of(racks, partition);
    all.insert(its.begin(), its.end());
  }
  return std::ranges::any_of(takers, [&](const std::string& id) { return all.contains(members.at(id).rack); }) &&
         std::ranges::any_of(partitions, [&](const TopicPartition& one) { return racks_of(racks, one) != all; });
}

// The range rule, for topics with the same takers and the same number of partitions. A taker gets the same numbers of
// each, so that it can join them.
class RangeSharing {
 public:
  RangeSharing(std::size_t takers, std::size_t partitions)
      : least_(partitions / takers), spare_(partitions % takers), sizes_(takers), taker_of_(partitions) {}

  // `suits(taker, number)` says what may be given.
  void deal_by_taker(const auto& suits) {
    for (std::size_t taker = 0; taker < sizes_.size(); ++taker) {
      for (std::size_t number = 0; number < taker_of_.size(); ++number) offer(taker, number, suits);
    }
  }
  void deal_by_number(const auto& suits) {
    for (std::size_t number = 0; number < taker_of_.size(); ++number) {
      for (std::size_t taker = 0; taker < sizes_.size(); ++taker) offer(taker, number, suits);
    }
  }
  // Of a number that has been dealt.
  std::size_t taker_of(std::size_t number) const { return *taker_of_[number]; }

 private:
  void offer(std::size_t taker, std::size_t number, const auto& suits) {
    const std::size_t most = least_ + (spare_ > 0 ? 1 : 0);
    if (taker_of_[number] || sizes_[taker] >= most || !suits(taker, number)) return;
    taker_of_[number] = taker;
    if (++sizes_[taker] > least_) --spare_;
  }

  std::size_t least_;
  std::size_t spare_;  // so many takers may still get one more
  std::vector<std::size_t> sizes_;
  std::vector<std::optional<std::size_t>> taker_of_;
};

// Topics with the same takers and the same number of partitions.
struct AlikeTopics {
  std::vector<std::string> names;
  std::vector<std::string> takers;
  std::size_t partitions = 0;
  bool racks_matter = false;
};

std::vector<AlikeTopics> alike_topics(const PartitionCounts& counts, const Subscriptions& members,
                                      const PartitionRacks& racks) {
  std::vector<AlikeTopics> kinds;
  const std::vector<std::string> order = in_order(members);
  for (const std::string& topic : subscribed_topics(counts, members)) {
    std::vector<std::string> takers = order;
    std::erase_if(takers, [&](const std::string& id) { return !wants(members.at(id), topic); });
    std::vector<TopicPartition> partitions;
    for (std::int32_t i = 0; i < counts.at(topic); ++i) partitions.push_back({topic, {i}});
    auto kind = std::ranges::find_if(
        kinds, [&](const AlikeTopics& one) { return one.partitions == partitions.size() && one.takers == takers; });
    if (kind == kinds.end()) kind = kinds.insert(kind, AlikeTopics{{}, takers, partitions.size()});
    kind->names.push_back(topic);
    kind->racks_matter |= racks_matter(partitions, takers, members, racks);
  }
  return kinds;
}

// The orders of dealing are those that give what Kafka 4.4.0's assignor gives.
RangeSharing share_ranges(const AlikeTopics& topics, bool racks_matter_anywhere, const Subscriptions& members,
                          const PartitionRacks& racks) {
  const auto near_in_all = [&](std::size_t taker, std::size_t number) {
    return std::ranges::all_of(topics.names, [&](const std::string& topic) {
      return is_near(members.at(topics.takers[taker]), {topic, {static_cast<std::int32_t>(number)}}, racks);
    });
  };
  RangeSharing sharing(topics.takers.size(), topics.partitions);
  if (topics.names.size() > 1 && racks_matter_anywhere) {
    sharing.deal_by_number(near_in_all);
  } else if (topics.racks_matter) {
    sharing.deal_by_taker(near_in_all);
  }
  sharing.deal_by_taker([](std::size_t, std::size_t) { return true; });
  return sharing;
}

// What the eager sticky assignor of Kafka's client tells: partitions and their generation; of the cooperative one, the
// generation alone.
void read_sticky_data(BytesView user_data, Subscription& subscription) {
  ByteReader generation_alone(user_data);
  const std::int32_t generation = generation_alone.i32();
  if (generation_alone.ok() && generation_alone.remaining() == 0) {
    if (subscription.generation < 0) subscription.generation = generation;
    return;
  }
  protocol::Decoder reader(user_data, protocol::Form::classic);
  std::vector<TopicPartition> owned = protocol::consumer::read_partition_list(reader);
  const std::int32_t owned_in = reader.i32();
  if (!reader.ok() || reader.remaining() > 0) return;
  subscription.owned = std::move(owned);
  subscription.generation = owned_in;
}

// The sticky rule. Two steps: everybody keeps what it owns as far as it is fair, then the rest is dealt out.
class StickySharing {
 public:
  StickySharing(const PartitionCounts& counts, const Subscriptions& members) : members_(members) {
    for (TopicPartition& partition : all_partitions(counts, members)) free_.insert(std::move(partition));
    shares_ = nothing_for(members);
  }

  Assignment share(const PartitionRacks& racks) {
    keep_owned();
    deal_out();
    balance();
    send_home();
    const auto has_rack = [](const auto& member) { return !member.second.rack.empty(); };
    if (!racks.empty() && std::ranges::any_of(members_, has_rack)) bring_near(racks);
    return shares_;
  }

 private:
  std::size_t size_of(const std::string& member) const { return shares_.at(member).size(); }

  // Of several that claim a partition the one with the newest generation owns it; among equals nobody does.
  void keep_owned() {
    struct Claim {
      std::string member;
      std::int32_t generation;
      bool disputed = false;
    };
    std::map<TopicPartition, Claim> claims;
    std::int32_t newest = -1;
    for (const auto& [id, subscription] : members_) newest = std::max(newest, subscription.generation);
    for (const auto& [id, subscription] : members_) {
      for (const TopicPartition& partition : subscription.owned) {
        if (!free_.contains(partition) || !wants(subscription, partition.topic)) continue;
        auto [place, fresh] = claims.try_emplace(partition, Claim{id, subscription.generation});
        Claim& claim = place->second;
        if (fresh) continue;
        if (subscription.generation > claim.generation) {
          claim = {id, subscription.generation};
        } else if (subscription.generation == claim.generation) {
          claim.disputed = true;
        }
      }
    }
    for (const auto& [partition, claim] : claims) {
      if (claim.disputed) continue;
      shares_[claim.member].push_back(partition);
      homes_[partition] = claim.member;
      free_.erase(partition);
    }
  }

  // Each free partition goes to the member with the least of those that want its topic; the topics with the fewest
  // takers first.
  void deal_out() {
    std::map<std::string, std::vector<std::string>> takers;
    for (const auto& [id, subscription] : members_) {
      for (const std::string& topic : std::set<std::string>(subscription.topics.begin(), subscription.topics.end())) {
        takers[topic].push_back(id);
      }
    }
    std::vector<TopicPartition> order(free_.begin(), free_.end());
    std::ranges::stable_sort(order, {},
                             [&](const TopicPartition& partition) { return takers.at(partition.topic).size(); });
    for (const TopicPartition& partition : order) {
      const auto& candidates = takers.at(partition.topic);
      auto least = std::ranges::min_element(candidates, {}, [&](const std::string& id) { return size_of(id); });
      shares_[*least].push_back(partition);
    }
    free_.clear();
  }

  // Until there is no chain any more: then no other sharing is more even.
  void balance() {
    std::vector<std::string> by_size;
    for (const auto& [id, share] : shares_) by_size.push_back(id);
    while (true) {
      std::ranges::stable_sort(by_size, {}, [&](const std::string& id) { return size_of(id); });
      const auto has_moved = [&](const std::string& giver) {
        return size_of(giver) >= size_of(by_size.front()) + 2 && move_along_chain(giver, by_size);
      };
      if (std::none_of(by_size.rbegin(), by_size.rend(), has_moved)) return;
    }
  }

  // The shortest chain of members, each of which has a partition that the next one wants, from `giver` to one with at
  // least two less: each passes one on. `by_size`: all members, those with least first. False: there is none.
  bool move_along_chain(const std::string& giver, const std::vector<std::string>& by_size) {
    std::map<std::string, std::string> before{{giver, ""}};
    std::vector<std::string> reached{giver};
    for (std::size_t i = 0; i < reached.size(); ++i) {
      const std::string from = reached[i];
      for (const std::string& taker : by_size) {
        if (before.contains(taker) || !has_for(from, taker)) continue;
        before[taker] = from;
        reached.push_back(taker);
        if (size_of(giver) < size_of(taker) + 2) continue;
        for (std::string to = taker; to != giver; to = before[to]) move_one(before[to], to);
        return true;
      }
    }
    return false;
  }

  // Balancing may have moved more than it had to: what can go back to its owner without making the sizes less even
  // does.
  void send_home() {
    for (bool moved = true; moved;) {
      moved = false;
      for (auto& [holder, share] : shares_) {
        for (std::size_t i = 0; i < share.size(); ++i) {
          const auto home = homes_.find(share[i]);
          if (home == homes_.end() || home->second == holder || size_of(home->second) >= share.size()) continue;
          shares_[home->second].push_back(share[i]);
          share.erase(share.begin() + static_cast<std::ptrdiff_t>(i));
          moved = true;
          break;
        }
      }
    }
  }

  // One partition in another rack costs more than all moves together.
  void bring_near(const PartitionRacks& racks) {
    const auto far = static_cast<std::int64_t>(homes_.size()) + 1;
    trade_until_cheapest(shares_,
                         [&](const std::string& id, const TopicPartition& partition) -> std::optional<std::int64_t> {
                           const Subscription& member = members_.at(id);
                           if (!wants(member, partition.topic)) return {};
                           const auto home = homes_.find(partition);
                           const bool moves = home != homes_.end() && home->second != id;
                           return (is_near(member, partition, racks) ? 0 : far) + (moves ? 1 : 0);
                         });
  }

  bool has_for(const std::string& giver, const std::string& taker) const {
    const Subscription& wanting = members_.at(taker);
    return std::ranges::any_of(shares_.at(giver),
                               [&](const TopicPartition& partition) { return wants(wanting, partition.topic); });
  }

  void move_one(const std::string& giver, const std::string& taker) {
    auto& from = shares_[giver];
    const Subscription& wanting = members_.at(taker);
    // The last one that it got: what it owned longest stays.
    const auto found = std::find_if(from.rbegin(), from.rend(),
                                    [&](const TopicPartition& partition) { return wants(wanting, partition.topic); });
    CHECK(found != from.rend(), "{} has nothing for {}", giver, taker);
    shares_[taker].push_back(*found);
    from.erase(std::next(found).base());
  }

  const Subscriptions& members_;
  std::set<TopicPartition> free_;
  std::map<TopicPartition, std::string> homes_;  // who owned it until now, and may again
  Assignment shares_;
};

}  // namespace

Assignment assign_ranges(const PartitionCounts& counts, const Subscriptions& members, const PartitionRacks& racks) {
  Assignment assignment = nothing_for(members);
  const std::vector<AlikeTopics> kinds = alike_topics(counts, members, racks);
  const bool racks_matter_anywhere = std::ranges::any_of(kinds, &AlikeTopics::racks_matter);
  for (const AlikeTopics& topics : kinds) {
    const RangeSharing sharing = share_ranges(topics, racks_matter_anywhere, members, racks);
    for (const std::string& topic : topics.names) {
      for (std::size_t number = 0; number < topics.partitions; ++number) {
        assignment[topics.takers[sharing.taker_of(number)]].push_back({topic, {static_cast<std::int32_t>(number)}});
      }
    }
  }
  return assignment;
}

Assignment assign_round_robin(const PartitionCounts& counts, const Subscriptions& members, const PartitionRacks&) {
  Assignment assignment = nothing_for(members);
  const std::vector<std::string> order = in_order(members);
  std::size_t turn = 0;
  for (const TopicPartition& partition : all_partitions(counts, members)) {
    while (!wants(members.at(order[turn % order.size()]), partition.topic)) ++turn;
    assignment[order[turn++ % order.size()]].push_back(partition);
  }
  return assignment;
}

Assignment assign_sticky(const PartitionCounts& counts, const Subscriptions& members, const PartitionRacks& racks) {
  return StickySharing(counts, members).share(racks);
}

Assignment assign_cooperatively(const PartitionCounts& counts, const Subscriptions& members,
                                const PartitionRacks& racks) {
  Assignment assignment = assign_sticky(counts, members, racks);
  std::map<TopicPartition, std::string> owners;
  for (const auto& [id, subscription] : members) {
    for (const TopicPartition& partition : subscription.owned) owners[partition] = id;
  }
  for (auto& [id, share] : assignment) {
    std::erase_if(share, [&](const TopicPartition& partition) {
      auto owner = owners.find(partition);
      return owner != owners.end() && owner->second != id;
    });
  }
  return assignment;
}

ByteVector encode_subscription(const Subscription& subscription, StickyProtocol protocol) {
  const bool is_eager = protocol == StickyProtocol::eager;
  protocol::consumer::ConsumerProtocolSubscription message;
  const std::set<std::string> topics(subscription.topics.begin(), subscription.topics.end());
  message.topics.assign(topics.begin(), topics.end());
  if (protocol != StickyProtocol::none) {
    protocol::Encoder user_data(protocol::Form::classic);
    if (is_eager) protocol::consumer::write_partition_list(subscription.owned, user_data);
    user_data.i32(subscription.generation);
    message.user_data = user_data.take_bytes();
  }
  if (!is_eager) protocol::consumer::set_owned_partitions(message, subscription.owned);
  message.generation_id = subscription.generation;
  if (!subscription.rack.empty()) message.rack_id = subscription.rack;
  return protocol::consumer::write_subscription(message);
}

Result<Subscription> decode_subscription(BytesView bytes) {
  auto message = protocol::consumer::read_subscription(bytes);
  if (!message) return Error{Errc::corrupt, "a member's subscription cannot be parsed"};
  Subscription subscription;
  subscription.owned = protocol::consumer::owned_partitions(*message);
  subscription.topics = std::move(message->topics);
  subscription.generation = message->generation_id;
  subscription.rack = message->rack_id.value_or("");
  if (subscription.owned.empty() && message->user_data) read_sticky_data(*message->user_data, subscription);
  return subscription;
}

ByteVector encode_assignment(const std::vector<TopicPartition>& partitions) {
  return protocol::consumer::write_assignment(partitions);
}

Result<std::vector<TopicPartition>> decode_assignment(BytesView bytes) {
  auto partitions = protocol::consumer::read_assigned_partitions(bytes);
  if (!partitions) return Error{Errc::corrupt, "the assignment cannot be parsed"};
  return std::move(*partitions);
}

}  // namespace cordwood::client
