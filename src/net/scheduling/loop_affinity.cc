#include "net/scheduling/loop_affinity.h"

#include <algorithm>
#include <variant>

namespace cordwood::net {

bool LoopAffinity::may_follow_waker(const protocol::Payload& response) {
  const auto is_range = [](const protocol::Payload::Piece& piece) { return std::holds_alternative<FileRange>(piece); };
  return std::ranges::any_of(response.pieces, is_range) && response.size() <= kMaxResponseBytes;
}

void LoopAffinity::vote(const Executor* waker) {
  const Executor* const chosen = waker != nullptr ? waker : home_;
  if (lead_ == 0) {
    if (chosen == current_) return;
    candidate_ = chosen;
  }
  lead_ = chosen == candidate_ ? std::min(lead_ + 1, needed_lead()) : lead_ - 1;
}

void LoopAffinity::note_move(const Executor& to) {
  current_ = &to;
  lead_ = 0;
  if (!is_home(to)) lead_to_leave_ = std::min(2 * lead_to_leave_, kMaxLead);
}

}  // namespace cordwood::net
