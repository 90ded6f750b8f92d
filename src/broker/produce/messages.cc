#include "broker/produce/messages.h"

#include <algorithm>
#include <compare>
#include <cstddef>
#include <span>
#include <string>
#include <tuple>
#include <type_traits>

#include "base/threads/spares.h"

namespace cordwood::broker {

using protocol::ProduceRequest;
using protocol::ProduceResponse;

namespace {

class ProduceLayout {
 public:
  ProduceLayout(ProduceMessages& messages, TopicsNamed naming) : messages_(messages), naming_(naming) {}

  // Topics without partitions do not count.
  bool has_repeats() const {
    if (messages_.entries.size() < 2) return false;
    Reused<std::vector<const Topic*>> topics;
    Reused<std::vector<std::int32_t>> indexes;
    for (const Topic& topic : messages_.request.topic_data) {
      indexes.clear();
      for (const auto& partition : topic.partition_data) indexes.push_back(partition.index);
      std::ranges::sort(indexes);
      if (std::ranges::adjacent_find(indexes) != indexes.end()) return true;
      if (!indexes.empty()) topics.push_back(&topic);
    }
    std::ranges::sort(topics, [this](const Topic* a, const Topic* b) { return std::is_lt(compare(a, b)); });
    const auto is_repeat = [this](const Topic* a, const Topic* b) { return is_same(a, b); };
    return std::ranges::adjacent_find(topics, is_repeat) != topics.end();
  }

  void sort_and_drop_repeats() {
    std::vector<ProduceEntry>& entries = messages_.entries;
    std::ranges::sort(entries, [this](const ProduceEntry& a, const ProduceEntry& b) {
      if (const std::strong_ordering order = compare(a.topic, b.topic); std::is_neq(order)) return std::is_lt(order);
      return std::tuple(a.data->index, a.topic, a.data) < std::tuple(b.data->index, b.topic, b.data);
    });
    // Going backwards keeps the last entry of each partition.
    const auto kept = std::unique(entries.rbegin(), entries.rend(), [this](const auto& a, const auto& b) {
      return is_same(a.topic, b.topic) && a.data->index == b.data->index;
    });
    entries.erase(entries.begin(), kept.base());
  }

  // The vectors of the response shrink only at the end, so that their elements keep their capacity.
  void shape_response() {
    // The results stay where they are when `topics` grows.
    static_assert(std::is_nothrow_move_constructible_v<ProduceResponse::Topic>);
    std::vector<ProduceResponse::Topic>& topics = messages_.response.responses;
    std::size_t used = 0;
    for (std::span<ProduceEntry> rest = messages_.entries; !rest.empty(); ++used) {
      const Topic* const topic = rest.front().topic;
      std::size_t count = 1;
      while (count < rest.size() && is_same(rest[count].topic, topic)) ++count;
      ProduceResponse::Topic& into = used < topics.size() ? topics[used] : topics.emplace_back();
      into.name = topic->name;
      into.topic_id = topic->topic_id;
      into.partition_responses.resize(count);
      for (std::size_t i = 0; i < count; ++i) rest[i].result = &into.partition_responses[i];
      rest = rest.subspan(count);
    }
    topics.resize(used);
  }

 private:
  using Topic = ProduceRequest::Topic;

  std::strong_ordering compare(const Topic* a, const Topic* b) const {
    if (a == b) return std::strong_ordering::equal;
    return naming_ == TopicsNamed::by_id ? a->topic_id <=> b->topic_id : a->name <=> b->name;
  }
  bool is_same(const Topic* a, const Topic* b) const { return std::is_eq(compare(a, b)); }

  ProduceMessages& messages_;
  TopicsNamed naming_;
};

template <class Topic, class Element>
std::size_t capacity_of_topics(const std::vector<Topic>& topics, std::vector<Element> Topic::* partitions) {
  std::size_t bytes = topics.capacity() * sizeof(Topic);
  for (const Topic& topic : topics) bytes += topic.name.capacity() + (topic.*partitions).capacity() * sizeof(Element);
  return bytes;
}

void drop_error_texts(ProduceResponse::Partition& result) {
  result.record_errors = std::vector<ProduceResponse::RecordError>();
  result.error_message.reset();
}

}  // namespace

void ProduceMessages::lay_out(TopicsNamed naming) {
  for (const ProduceRequest::Topic& topic : request.topic_data) {
    for (const ProduceRequest::Partition& data : topic.partition_data) entries.push_back({&topic, &data});
  }
  ProduceLayout layout(*this, naming);
  if (layout.has_repeats()) layout.sort_and_drop_repeats();
  layout.shape_response();
  reset_results();
}

void ProduceMessages::reset_results() {
  response.throttle_time_ms = 0;
  response.node_endpoints.clear();
  for (const ProduceEntry& entry : entries) {
    ProduceResponse::Partition& result = *entry.result;
    result.index = entry.data->index;
    result.error_code = protocol::ErrorCode::NONE;
    result.base_offset = -1;
    result.log_append_time_ms = -1;
    result.log_start_offset = -1;
    result.current_leader = {};
    drop_error_texts(result);
  }
}

ProduceMessages::Lease ProduceMessages::take() {
  std::unique_ptr<ProduceMessages> messages = Spares<std::unique_ptr<ProduceMessages>>::take();
  if (!messages) messages = std::make_unique<ProduceMessages>();
  return Lease(messages.release());
}

void ProduceMessages::Release::operator()(ProduceMessages* messages) const {
  std::unique_ptr<ProduceMessages> owned(messages);
  // Error texts can be large, and are not worth keeping.
  for (const ProduceEntry& entry : owned->entries) {
    if (entry.has_failed()) drop_error_texts(*entry.result);
  }
  owned->entries.clear();
  const std::size_t bytes = sizeof(ProduceMessages) + owned->entries.capacity() * sizeof(ProduceEntry) +
                            (owned->request.transactional_id ? owned->request.transactional_id->capacity() : 0) +
                            capacity_of_topics(owned->request.topic_data, &ProduceRequest::Topic::partition_data) +
                            capacity_of_topics(owned->response.responses, &ProduceResponse::Topic::partition_responses);
  Spares<std::unique_ptr<ProduceMessages>>::keep(owned, bytes);
}

}  // namespace cordwood::broker
