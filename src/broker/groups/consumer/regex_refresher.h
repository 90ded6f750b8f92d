// Keeps the resolved regular expressions of one shard's consumer groups up to date.
//
// As in Kafka, a heartbeat starts a refresh of all the group's expressions, with the permissions of its sender, if one
// is unresolved, a topic was created, or group.consumer.regex.refresh.interval.ms has passed. The result is written
// later, and raises the group epoch if it differs.
// Thread safety: none; the shard's lock guards it. It must live as long as its shard is loaded.
#pragma once

#include <memory>
#include <set>
#include <string>
#include <vector>

#include "base/types.h"
#include "broker/groups/consumer/group_updater.h"
#include "broker/groups/consumer/regex_resolver.h"
#include "broker/groups/environments.h"
#include "broker/metadata/image.h"

namespace cordwood::broker::groups::consumer {

class RegexRefresher {
 public:
  // The shortest time between two refreshes of a group.
  static constexpr DurationMs kMinInterval{10'000};

  RegexRefresher(GroupUpdater& updater, const Environment& environment)
      : updater_(updater), environment_(environment) {}

  void refresh_if_due(const std::string& group_id, const std::shared_ptr<const metadata::Image>& image,
                      const TopicFilter& may_describe, coordinator::Operation& operation);

 private:
  bool is_due(const Group& group, const metadata::Image& image, TimestampMs now) const;
  // `stamp` has the version and the timestamp for the results.
  void store_results(const Scope& scope, std::vector<RegexMatches> results, const RegexResolution& stamp);

  GroupUpdater& updater_;
  const Environment& environment_;
  std::set<std::string> refreshing_;  // group ids
};

}  // namespace cordwood::broker::groups::consumer
