#include "broker/groups/shard/write_queue.h"

#include <algorithm>
#include <set>
#include <string_view>
#include <utility>

namespace cordwood::broker::groups {

using protocol::ErrorCode;

void WriteQueue::push(Write write, ByteVector batch, std::vector<PendingResponse> responses) {
  entries_.push_back({.write = std::move(write), .batch = std::move(batch), .own_responses = std::move(responses)});
}

void WriteQueue::hold(const std::string& group, std::vector<PendingResponse>& responses) {
  if (responses.empty()) return;
  for (Id id = std::max(indexed_end_id_, first_id_); id < end_id(); ++id) {
    for (const GroupRecord& record : entry(id).write.records) last_write_[group_of(record)] = id;
  }
  indexed_end_id_ = end_id();
  const auto last = last_write_.find(group);
  if (last == last_write_.end()) return;
  for (PendingResponse& response : responses) entry(last->second).held_responses.push_back(std::move(response));
  responses.clear();
}

std::optional<WriteQueue::NextAppend> WriteQueue::next_append() {
  next_append_id_ = std::max(next_append_id_, first_id_);
  while (next_append_id_ < end_id() && entry(next_append_id_).stage != Stage::queued) ++next_append_id_;
  if (next_append_id_ == end_id()) return std::nullopt;
  return NextAppend{next_append_id_, entry(next_append_id_).batch};
}

void WriteQueue::appended(Id id, AppendOutcome outcome, Effects& effects) {
  if (outcome.error != ErrorCode::NONE) return fail_with_dependents(id, outcome.error, effects);
  entry(id).stage = outcome.is_flush_due ? Stage::flushing : Stage::finished;
  entry(id).batch = ByteVector();
}

void WriteQueue::fail_with_dependents(Id id, ErrorCode error, Effects& effects) {
  std::set<std::string_view> failed_groups;
  const auto has_failed = [&](const GroupRecord& record) { return failed_groups.contains(group_of(record)); };
  std::vector<Entry*> failed;
  for (Id later = id; later < end_id(); ++later) {
    Entry& candidate = entry(later);
    if (candidate.stage != Stage::queued) continue;
    if (later != id && std::ranges::none_of(candidate.write.records, has_failed)) continue;
    candidate.stage = Stage::finished;
    // Nothing is wrong with a dependent write itself, so its client gets an error that makes it retry.
    candidate.error = later == id ? error : ErrorCode::NOT_COORDINATOR;
    for (const GroupRecord& record : candidate.write.records) failed_groups.insert(group_of(record));
    failed.push_back(&candidate);
  }
  std::ranges::reverse(failed);
  for (const Entry* undone : failed) {
    if (undone->write.undo) undone->write.undo(undone->write.records, undone->error, effects);
  }
}

void WriteQueue::flushed(Id id, ErrorCode error) {
  entry(id).stage = Stage::finished;
  entry(id).error = error;
}

void WriteQueue::complete(Effects& effects, std::vector<ReleasedResponse>& released) {
  for (; !entries_.empty() && entries_.front().stage == Stage::finished; entries_.pop_front(), ++first_id_) {
    Entry& front = entries_.front();
    if (front.write.done) front.write.done(front.write.records, front.error, effects);
    for (PendingResponse& response : front.own_responses) released.push_back({std::move(response), front.error});
    const ErrorCode held_error = front.error == ErrorCode::NONE ? ErrorCode::NONE : ErrorCode::NOT_COORDINATOR;
    for (PendingResponse& response : front.held_responses) released.push_back({std::move(response), held_error});
    if (first_id_ >= indexed_end_id_) continue;
    for (const GroupRecord& record : front.write.records) {
      const auto last = last_write_.find(group_of(record));
      if (last != last_write_.end() && last->second == first_id_) last_write_.erase(last);
    }
  }
}

}  // namespace cordwood::broker::groups
