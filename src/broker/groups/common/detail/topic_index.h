// The ids of the groups that refer to each topic, so that deleting a topic visits no other group.
//
// `Topic` is a name or an id. Thread safety: none; the shard's lock guards it.
#pragma once

#include <map>
#include <set>
#include <string>

namespace cordwood::broker::groups::common {

template <class Topic>
class TopicIndex {
 public:
  // Adding a pair twice, or removing one that is absent, changes nothing.
  void add(const Topic& topic, const std::string& group) { groups_[topic].insert(group); }
  void remove(const Topic& topic, const std::string& group) {
    const auto found = groups_.find(topic);
    if (found == groups_.end()) return;
    found->second.erase(group);
    if (found->second.empty()) groups_.erase(found);
  }

  const std::set<std::string>& groups_of(const Topic& topic) const {
    static const std::set<std::string> kNone;
    const auto found = groups_.find(topic);
    return found == groups_.end() ? kNone : found->second;
  }
  const std::map<Topic, std::set<std::string>>& all() const { return groups_; }

 private:
  std::map<Topic, std::set<std::string>> groups_;  // holds no empty sets
};

}  // namespace cordwood::broker::groups::common
