// Serves the five APIs of the share coordinator (keys 83 to 87), which have the same layout. Only brokers send them, so
// they need CLUSTER_ACTION. As in Kafka, they do not depend on share.version.
#pragma once

#include <algorithm>
#include <cstddef>
#include <map>
#include <memory>
#include <utility>

#include "base/mutex.h"
#include "broker/authorizer.h"
#include "broker/exchange.h"
#include "broker/share_state/coordinator.h"
#include "broker/share_state/messages.h"

namespace cordwood::broker {

// Collects the replies of a request's partitions, and responds after the last. Thread safety: safe for all threads.
template <class Response>
class ShareStateCall {
 public:
  explicit ShareStateCall(Exchange exchange) : exchange_(std::move(exchange)) {}

  // Returns the callback for one entry. A partition that is named twice gets one result, that of its last entry.
  static share_state::ReplyCallback expect(const std::shared_ptr<ShareStateCall>& call, const share_state::Key& key) {
    const MutexLock lock(call->mu_);
    Slot& slot = call->results_[key.topic_id][key.partition];
    ++call->pending_;
    return
        [call, &slot, entry = ++slot.entries](share_state::Reply reply) { call->note(slot, entry, std::move(reply)); };
  }

  // Call it once, after the last expect().
  void finish_one() {
    Response response;
    {
      const MutexLock lock(mu_);
      if (--pending_ > 0) return;
      for (const auto& [topic_id, partitions] : results_) {
        auto& topic = response.results.emplace_back();
        topic.topic_id = topic_id;
        for (const auto& [partition, slot] : partitions) fill(topic.partitions.emplace_back(), partition, slot.reply);
      }
    }
    exchange_.answer(response);
  }

 private:
  struct Slot {
    std::size_t entries = 0;
    share_state::Reply reply;
  };

  void note(Slot& slot, std::size_t entry, share_state::Reply reply) {
    {
      const MutexLock lock(mu_);
      if (entry == slot.entries) slot.reply = std::move(reply);
    }
    finish_one();
  }

  template <class Entry>
  static void fill(Entry& entry, PartitionId partition, const share_state::Reply& reply) {
    entry.partition = partition.value;
    entry.error_code = reply.status.error;
    entry.error_message = reply.status.message;
    if (reply.status.is_ok()) share_state::put_state_in_entry(reply.state, entry);
  }

  Exchange exchange_;
  Mutex mu_;
  std::map<Uuid, std::map<PartitionId, Slot>> results_ GUARDED_BY(mu_);
  std::size_t pending_ GUARDED_BY(mu_) = 1;  // the handler counts as one
};

template <class Response, class Request>
Response denied_share_state_response(const Request& request) {
  Response response;
  for (const auto& topic : request.topics) {
    auto& result = response.results.emplace_back();
    result.topic_id = topic.topic_id;
    for (const auto& entry : topic.partitions) {
      result.partitions.push_back({.partition = entry.partition,
                                   .error_code = protocol::ErrorCode::CLUSTER_AUTHORIZATION_FAILED,
                                   .error_message = "Cluster authorization failed."});
    }
  }
  return response;
}

template <class Request, class Response>
void serve_share_state_request(share_state::Coordinator& coordinator, Exchange exchange, share_state::Action action) {
  Request request;
  if (!exchange.decode(request)) return;
  if (authorise(exchange, Operation::cluster_action, Resource::cluster, kClusterResource) == Verdict::denied) {
    return exchange.answer(denied_share_state_response<Response>(request));
  }
  // Kafka responds to these with no results at all.
  const bool has_empty_topic =
      std::ranges::any_of(request.topics, [](const auto& topic) { return topic.partitions.empty(); });
  if (request.group_id.empty() || (has_empty_topic && action != share_state::Action::initialize)) {
    return exchange.answer(Response{});
  }
  const auto call = std::make_shared<ShareStateCall<Response>>(std::move(exchange));
  share_state::Command command{.action = action, .key = {.group = request.group_id}};
  for (const auto& topic : request.topics) {
    command.key.topic_id = topic.topic_id;
    for (const auto& entry : topic.partitions) {
      command.key.partition = PartitionId{entry.partition};
      command.state = share_state::state_in_entry(entry);
      coordinator.submit(command, ShareStateCall<Response>::expect(call, command.key));
    }
  }
  call->finish_one();
}

}  // namespace cordwood::broker
