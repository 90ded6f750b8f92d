#include "broker/replication/follower/fetch_session_client.h"

#include <algorithm>
#include <tuple>
#include <utility>
#include <vector>

namespace cordwood::broker {

void FetchSessionClient::set(const FollowerKey& key, const FollowerPosition& position, std::uint64_t rank) {
  Entry& entry = entries_[key];
  entry.rank = rank;
  if (entry.wanted == position) return;
  if (!entry.wanted) ++wanted_count_;
  entry.wanted = position;
  changed_.insert(key);
}

void FetchSessionClient::remove(const FollowerKey& key) {
  const auto found = entries_.find(key);
  if (found == entries_.end() || !found->second.wanted) return;
  --wanted_count_;
  found->second.wanted.reset();
  found->second.was_removed = true;
  changed_.insert(key);
}

void FetchSessionClient::fill(protocol::FetchRequest& request) {
  const bool is_full = is_next_request_full();
  needs_full_request_ = false;
  epoch_ = is_full ? 0 : epoch_ % INT32_MAX + 1;
  // A full request that names the old session closes it.
  request.session_id = id_;
  request.session_epoch = epoch_;
  if (is_full) {
    for (auto& [key, entry] : entries_) {
      entry.sent.reset();
      changed_.insert(key);
    }
  }

  std::vector<std::pair<FollowerKey, const Entry*>> named;
  for (const FollowerKey& key : std::exchange(changed_, {})) {
    const auto found = entries_.find(key);
    Entry& entry = found->second;
    if (entry.wanted) {
      if (std::exchange(entry.was_removed, false) || entry.sent != entry.wanted) named.emplace_back(key, &entry);
      entry.sent = entry.wanted;
      continue;
    }
    if (entry.sent) {
      auto& forgotten = request.forgotten_topics_data;
      if (forgotten.empty() || forgotten.back().topic_id != key.topic_id)
        forgotten.push_back({.topic_id = key.topic_id});
      forgotten.back().partitions.push_back(key.partition.value);
    }
    entries_.erase(found);
  }

  std::ranges::sort(named, {}, [](const auto& item) { return std::tie(item.second->rank, item.first); });
  for (const auto& [key, entry] : named) {
    if (request.topics.empty() || request.topics.back().topic_id != key.topic_id) {
      request.topics.push_back({.topic_id = key.topic_id});
    }
    const FollowerPosition& position = *entry->sent;
    request.topics.back().partitions.push_back(
        {.partition = key.partition.value,
         .current_leader_epoch = position.leader_epoch.value,
         .fetch_offset = position.fetch_offset.value,
         .last_fetched_epoch = position.last_fetched_epoch.value_or(LeaderEpoch{-1}).value,
         .log_start_offset = position.log_start_offset.value,
         .partition_max_bytes = partition_max_bytes_});
  }
}

void FetchSessionClient::on_response(const protocol::FetchResponse& response) {
  if (response.error_code == protocol::ErrorCode::NONE) {
    id_ = response.session_id;
    return;
  }
  if (response.error_code == protocol::ErrorCode::FETCH_SESSION_ID_NOT_FOUND) id_ = 0;
  reset();
}

bool FetchSessionClient::is_current(const FollowerKey& key) const {
  const auto found = entries_.find(key);
  return found != entries_.end() && found->second.sent && found->second.sent == found->second.wanted;
}

}  // namespace cordwood::broker
