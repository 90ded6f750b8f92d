#include "protocol/request_queue.h"

#include <algorithm>
#include <utility>

namespace cordwood::protocol {

RequestQueue::State RequestQueue::state() const {
  if (end_) return requests_.empty() ? end_->state : State::closing;
  if (muted_until_ != MonotonicNs() && clock_.monotonic() < muted_until_) return State::muted;
  if (requests_.empty()) return State::idle;
  if (login_ == Login::pending || requests_.size() >= kMaxRequests) return State::busy;
  // A request whose response waits for its turn counts too, because the client has not seen that response.
  const std::optional<std::int16_t> api = requests_.front().pipelined_api;
  const auto allows_it = [&api](const Entry& request) { return request.pipelined_api == api; };
  return api && std::ranges::all_of(requests_, allows_it) ? State::pipelining : State::busy;
}

bool RequestQueue::may_start(BytesView frame) const {
  const State now = state();
  if (now != State::pipelining) return now == State::idle;
  return frame.size() >= sizeof(std::int16_t) && requests_.front().pipelined_api == load_be<std::int16_t>(frame, 0);
}

std::uint64_t RequestQueue::start() {
  requests_.emplace_back().sequence = ++last_sequence_;
  return last_sequence_;
}

void RequestQueue::respond(std::uint64_t sequence, Payload response) {
  if (const auto request = find_running(sequence); request != requests_.end()) request->response = std::move(response);
}

void RequestQueue::respond_nothing(std::uint64_t sequence) {
  if (const auto request = find_running(sequence); request != requests_.end()) requests_.erase(request);
}

void RequestQueue::fail(std::uint64_t sequence, std::string reason) {
  const auto request = find_running(sequence);
  if (request == requests_.end()) return;
  requests_.erase(request, requests_.end());
  end_ = End{State::failed, std::move(reason)};
}

void RequestQueue::close_after(std::uint64_t sequence, std::string reason) {
  const auto request = find_running(sequence);
  if (request == requests_.end()) return;
  requests_.erase(request + 1, requests_.end());
  end_ = End{State::finished, std::move(reason)};
}

void RequestQueue::allow_pipelining(std::uint64_t sequence, std::int16_t api_key) {
  if (const auto request = find_running(sequence); request != requests_.end()) request->pipelined_api = api_key;
}

void RequestQueue::mute(DurationMs duration) {
  muted_until_ = std::max(muted_until_, clock_.monotonic() + to_ns(duration));
}

Payload* RequestQueue::next_response() {
  return !requests_.empty() && requests_.front().response ? &*requests_.front().response : nullptr;
}

std::uint64_t RequestQueue::pop_response() {
  const std::uint64_t sequence = requests_.front().sequence;
  requests_.erase(requests_.begin());
  return sequence;
}

std::vector<RequestQueue::Entry>::iterator RequestQueue::find_running(std::uint64_t sequence) {
  const auto request = std::ranges::find(requests_, sequence, &Entry::sequence);
  return request != requests_.end() && request->response ? requests_.end() : request;
}

}  // namespace cordwood::protocol
