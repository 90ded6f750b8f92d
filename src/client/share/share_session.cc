#include "client/share/share_session.h"

#include <algorithm>
#include <limits>
#include <utility>

namespace cordwood::client {
namespace {

constexpr std::int32_t kFinalShareSessionEpoch = -1;

// Partitions are visited in order, so the entry of a topic is the last one or is new.
template <class Topics>
auto& share_topic_entry(Topics& topics, Uuid topic_id) {
  if (topics.empty() || topics.back().topic_id != topic_id) topics.emplace_back().topic_id = topic_id;
  return topics.back();
}

}  // namespace

bool ShareSession::has_acknowledgements() const {
  return std::ranges::any_of(unsent_, [](const auto& entry) { return !entry.second.sorted().empty(); });
}

std::int64_t ShareSession::unsent_record_count() const {
  std::int64_t count = 0;
  for (const auto& [partition, acknowledgements] : unsent_) count += acknowledgements.record_count();
  return count;
}

std::int32_t ShareSession::take_epoch() {
  return std::exchange(epoch_, epoch_ == std::numeric_limits<std::int32_t>::max() ? 1 : epoch_ + 1);
}

template <class Request>
void ShareSession::add_partitions(Request& request) {
  for (const auto& [partition, acknowledgements] : std::exchange(unsent_, {})) {
    auto& entry = share_topic_entry(request.topics, partition.topic_id).partitions.emplace_back();
    entry.partition_index = partition.partition;
    for (const Acknowledgements::Range& range : acknowledgements.sorted()) {
      entry.acknowledgement_batches.push_back({.first_offset = range.first.value,
                                               .last_offset = range.last.value,
                                               .acknowledge_types = {static_cast<std::int8_t>(range.type)}});
    }
  }
}

protocol::ShareFetchRequest ShareSession::next_fetch(const std::set<SharePartition>& wanted) {
  protocol::ShareFetchRequest request;
  request.share_session_epoch = take_epoch();
  // Naming a partition adds it to the session, even if the request names it only to acknowledge records.
  for (const auto& [partition, acknowledgements] : unsent_) partitions_.insert(partition);
  for (const SharePartition& partition : wanted) {
    if (!partitions_.contains(partition)) unsent_.try_emplace(partition);
  }
  for (const SharePartition& partition : partitions_) {
    if (wanted.contains(partition)) continue;
    share_topic_entry(request.forgotten_topics_data, partition.topic_id).partitions.push_back(partition.partition);
  }
  partitions_ = wanted;
  add_partitions(request);
  return request;
}

protocol::ShareAcknowledgeRequest ShareSession::next_acknowledge() {
  protocol::ShareAcknowledgeRequest request;
  request.share_session_epoch = take_epoch();
  std::erase_if(unsent_, [](const auto& entry) { return entry.second.sorted().empty(); });
  add_partitions(request);
  return request;
}

protocol::ShareAcknowledgeRequest ShareSession::close() {
  protocol::ShareAcknowledgeRequest request = next_acknowledge();
  request.share_session_epoch = kFinalShareSessionEpoch;
  *this = {};
  return request;
}

}  // namespace cordwood::client
