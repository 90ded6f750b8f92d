#include "broker/groups/consumer/regex_refresher.h"

#include <utility>

#include "broker/coordinator/operation.h"

namespace cordwood::broker::groups::consumer {
namespace {

std::int64_t metadata_version_of(const metadata::Image& image) {
  return image.next_offset.value - 1;
}

}  // namespace

void RegexRefresher::refresh_if_due(const std::string& group_id, const std::shared_ptr<const metadata::Image>& image,
                                    const TopicFilter& may_describe, coordinator::Operation& operation) {
  const Group& group = updater_.group(group_id);
  if (group.regex_subscribers().empty() || refreshing_.contains(group_id)) return;
  const TimestampMs now = environment_.clock.now();
  if (!is_due(group, *image, now)) return;

  refreshing_.insert(group_id);
  std::vector<std::string> regexes;
  for (const auto& [regex, subscribers] : group.regex_subscribers()) regexes.push_back(regex);
  const RegexResolution stamp{{}, metadata_version_of(*image), now.value};
  RegexResolver::Done done = [this, shard = operation.shard(), group_id, stamp](std::vector<RegexMatches> results) {
    shard.run(group_id, [&](coordinator::Operation& later) {
      refreshing_.erase(group_id);
      const auto current_image = environment_.image();
      store_results({group_id, *current_image, later}, std::move(results), stamp);
    });
  };
  operation.after_unlock([resolver = environment_.regex_resolver, regexes = std::move(regexes), image, may_describe,
                          done = std::move(done)]() mutable {
    resolver->resolve(std::move(regexes), image, may_describe, std::move(done));
  });
}

bool RegexRefresher::is_due(const Group& group, const metadata::Image& image, TimestampMs now) const {
  if (group.resolutions().empty()) return true;
  // All expressions of a group are resolved together, so any one tells when that was.
  const RegexResolution& last = group.resolutions().begin()->second;
  const TimestampMs resolved_at{last.timestamp};
  if (resolved_at > now) return true;  // the wall clock has stepped back
  if (resolved_at >= now - kMinInterval) return false;
  const std::int64_t newest =
      environment_.regex_resolver->version_with_new_topics().value_or(metadata_version_of(image));
  return group.resolutions().size() != group.regex_subscribers().size() || last.version < newest ||
         resolved_at < now - environment_.config.group_consumer_regex_refresh_interval_ms;
}

void RegexRefresher::store_results(const Scope& scope, std::vector<RegexMatches> results,
                                   const RegexResolution& stamp) {
  const Group& group = updater_.group(scope.group_id);
  const std::vector<std::string> no_topics;
  Changes changes;
  EpochBump bump = EpochBump::if_topics_changed;
  for (RegexMatches& matches : results) {
    if (!group.regex_subscribers().contains(matches.regex)) continue;
    const RegexResolution* previous = group.find_resolution(matches.regex);
    const std::vector<std::string>& previous_topics = previous != nullptr ? previous->topics : no_topics;
    if (!matches.topics) {
      environment_.logger.warn(
          "group {}: the regular expression `{:.200}` is too slow or too large to match against the topic names, so it "
          "keeps its previous {} topics; subscribe with a simpler one",
          scope.group_id, matches.regex, previous_topics.size());
      matches.topics = previous_topics;
    }
    if (*matches.topics != previous_topics) bump = EpochBump::always;
    changes.emplace_back(RegexChange{std::move(matches.regex),
                                     RegexResolution{std::move(*matches.topics), stamp.version, stamp.timestamp}});
  }
  if (changes.empty()) return;
  updater_.write(scope, std::move(changes));
  updater_.update_group_epoch(scope, bump);
}

}  // namespace cordwood::broker::groups::consumer
