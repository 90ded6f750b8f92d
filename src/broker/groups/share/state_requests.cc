#include "broker/groups/share/state_requests.h"

#include <algorithm>
#include <cstddef>
#include <memory>
#include <utility>

#include "broker/groups/share/async_loop.h"

namespace cordwood::broker::groups::share {
namespace {

using share_state::Key;
using share_state::Status;

// Bounds the memory and the queues that one call fills, whatever the number of partitions.
constexpr std::size_t kMaxStateRequestsInFlight = 256;

void send_each(const std::string& group_id, StateRequests requests,
               std::function<void(const Key&, StateRequest&, share_state::Persister::Done)> send,
               StateRequestsDone done) {
  const auto shared = std::make_shared<StateRequests>(std::move(requests));
  const auto start = [shared, group_id, send = std::move(send)](std::size_t index, Continuation next) {
    StateRequest& request = (*shared)[index];
    send(Key{group_id, request.topic_id, PartitionId{request.partition}}, request,
         [&request, next = std::move(next)](const Status& status) {
           request.status = status;
           next();
         });
  };
  for_each_async(shared->size(), kMaxStateRequestsInFlight, start,
                 [shared, done = std::move(done)] { done(std::move(*shared)); });
}

}  // namespace

StateRequests to_state_requests(const PartitionsByTopic& topics) {
  StateRequests requests;
  for (const auto& [topic_id, topic] : topics) {
    for (const std::int32_t partition : topic.partitions) requests.push_back({topic_id, partition});
  }
  return requests;
}

const StateRequest* find_failure(const StateRequests& requests) {
  const auto failed =
      std::ranges::find_if(requests, [](const StateRequest& request) { return !request.status.is_ok(); });
  return failed == requests.end() ? nullptr : &*failed;
}

void initialize_states(share_state::Persister& persister, const std::string& group_id, StateRequests requests,
                       StateRequestsDone done) {
  const auto send = [&persister](const Key& key, StateRequest& request, share_state::Persister::Done finish) {
    persister.initialize(key, request.state.state_epoch, request.state.start_offset, std::move(finish));
  };
  send_each(group_id, std::move(requests), send, std::move(done));
}

void read_state_summaries(share_state::Persister& persister, const std::string& group_id, StateRequests requests,
                          StateRequestsDone done) {
  const auto send = [&persister](const Key& key, StateRequest& request, share_state::Persister::Done finish) {
    persister.read_summary(
        key, [&request, finish = std::move(finish)](const Status& status, share_state::PartitionState state) {
          request.state = std::move(state);
          finish(status);
        });
  };
  send_each(group_id, std::move(requests), send, std::move(done));
}

void remove_states(share_state::Persister& persister, const std::string& group_id, StateRequests requests,
                   StateRequestsDone done) {
  const auto send = [&persister](const Key& key, StateRequest&, share_state::Persister::Done finish) {
    persister.remove(key, std::move(finish));
  };
  send_each(group_id, std::move(requests), send, std::move(done));
}

}  // namespace cordwood::broker::groups::share
