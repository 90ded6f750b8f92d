#include "broker/handlers/produce_layout.h"

#include <algorithm>
#include <compare>
#include <cstddef>
#include <tuple>
#include <vector>

#include "base/threads/spares.h"

namespace cordwood::broker {
namespace {

class ProduceLayout {
 public:
  ProduceLayout(ProduceScratch& scratch, TopicsNamed naming)
      : topics_(scratch.request.topic_data), entries_(scratch.entries), response_(scratch.response), naming_(naming) {}

  void list_entries() {
    entries_.clear();
    for (std::uint32_t t = 0; t < topics_.size(); ++t) {
      for (std::uint32_t p = 0; p < topics_[t].partition_data.size(); ++p) entries_.push_back({t, p});
    }
  }

  // Topics without partitions do not count.
  bool has_repeats() const {
    if (entries_.size() < 2) return false;
    Reused<std::vector<std::uint32_t>> topics;
    Reused<std::vector<std::int32_t>> indexes;
    for (std::uint32_t t = 0; t < topics_.size(); ++t) {
      indexes.clear();
      for (const auto& partition : topics_[t].partition_data) indexes.push_back(partition.index);
      std::ranges::sort(indexes);
      if (std::ranges::adjacent_find(indexes) != indexes.end()) return true;
      if (!indexes.empty()) topics.push_back(t);
    }
    std::ranges::sort(topics, [this](std::uint32_t a, std::uint32_t b) { return std::is_lt(compare_topics(a, b)); });
    const auto is_same = [this](std::uint32_t a, std::uint32_t b) { return is_same_topic(a, b); };
    return std::ranges::adjacent_find(topics, is_same) != topics.end();
  }

  void sort_and_drop_repeats() {
    std::ranges::sort(entries_, [this](const Entry& a, const Entry& b) {
      if (const std::strong_ordering order = compare_topics(a.topic, b.topic); std::is_neq(order))
        return std::is_lt(order);
      return std::tuple(index_of(a), a.topic, a.partition) < std::tuple(index_of(b), b.topic, b.partition);
    });
    // Going backwards keeps the last entry of each partition.
    const auto kept = std::unique(entries_.rbegin(), entries_.rend(), [this](const Entry& a, const Entry& b) {
      return is_same_topic(a.topic, b.topic) && index_of(a) == index_of(b);
    });
    entries_.erase(entries_.begin(), kept.base());
  }

  // The vectors of the response shrink only at the end, so that their elements keep their capacity.
  void shape_response() {
    response_.throttle_time_ms = 0;
    response_.node_endpoints.clear();
    std::uint32_t topics = 0;
    for (std::size_t next = 0; next < entries_.size(); ++topics) {
      const std::uint32_t topic = entries_[next].topic;
      std::uint32_t partitions = 0;
      for (; next < entries_.size() && is_same_topic(entries_[next].topic, topic); ++next) {
        entries_[next].response_topic = topics;
        entries_[next].response_partition = partitions++;
      }
      if (topics == response_.responses.size()) response_.responses.emplace_back();
      protocol::ProduceResponse::Topic& into = response_.responses[topics];
      into.name = topics_[topic].name;
      into.topic_id = topics_[topic].topic_id;
      into.partition_responses.resize(partitions);
    }
    response_.responses.resize(topics);
  }

 private:
  using Entry = ProduceScratch::Entry;

  std::strong_ordering compare_topics(std::uint32_t a, std::uint32_t b) const {
    if (a == b) return std::strong_ordering::equal;
    if (naming_ == TopicsNamed::by_id) return topics_[a].topic_id <=> topics_[b].topic_id;
    return topics_[a].name <=> topics_[b].name;
  }
  bool is_same_topic(std::uint32_t a, std::uint32_t b) const { return std::is_eq(compare_topics(a, b)); }
  std::int32_t index_of(const Entry& entry) const { return topics_[entry.topic].partition_data[entry.partition].index; }

  const std::vector<protocol::ProduceRequest::Topic>& topics_;
  std::vector<Entry>& entries_;
  protocol::ProduceResponse& response_;
  TopicsNamed naming_;
};

}  // namespace

void lay_out_produce(ProduceScratch& scratch, TopicsNamed naming) {
  ProduceLayout layout(scratch, naming);
  layout.list_entries();
  if (layout.has_repeats()) layout.sort_and_drop_repeats();
  layout.shape_response();
}

}  // namespace cordwood::broker
