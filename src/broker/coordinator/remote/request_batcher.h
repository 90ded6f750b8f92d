// Combines the items that are bound for the same broker into requests of one API.
//
// An item leaves at once while its broker has few requests in flight. Otherwise it joins the next request. Requests
// that have been in flight for long stop counting towards that limit, so that a stalled partition does not delay the
// items of other partitions. An `Item` has
//   using Request, Response;
//   static constexpr metadata::VersionRange kVersions;
//   key() const;                        ordered; a request holds one item per key, because its response is keyed by it
//   void add_to(Request&) const;
//   bool fits(const Request&) const;    optional: whether it may join a request that has items already
//   static void complete(std::vector<Item>&, const Response*);   null if the request failed; called with no lock held
// Thread safety: add() is safe for all threads. Call stop() and the destructor after the loop has stopped.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <type_traits>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "base/executor.h"
#include "base/mutex.h"
#include "base/types.h"
#include "broker/coordinator/remote/broker_client.h"
#include "protocol/client_connection.h"

namespace cordwood::broker::coordinator {

template <class Item>
class RequestBatcher {
 public:
  static constexpr std::size_t kMaxItemsPerRequest = 1'000;
  // These limits are per broker.
  static constexpr std::size_t kMaxRecentRequests = 4;
  static constexpr std::size_t kMaxRequests = 64;
  static constexpr DurationMs kSlowRequestAge{100};

  // `client` runs on `loop`.
  RequestBatcher(Executor& loop, const Clock& clock, BrokerClient& client)
      : loop_(loop), clock_(clock), client_(client) {}

  // Never blocks. The item is completed exactly once, and is not sent before `not_before`.
  void add(NodeId node, Item item, MonotonicNs not_before = {}) EXCLUDES(mu_) {
    std::vector<Item> rejected;
    {
      MutexLock lock(mu_);
      if (!is_stopped_) {
        added_.push_back({node, std::move(item), not_before});
        if (added_.size() == 1) loop_.post([this] { take_added(); });
        return;
      }
      rejected.push_back(std::move(item));
    }
    Item::complete(rejected, nullptr);
  }

  // Fails all items, including those that are added later.
  void stop() EXCLUDES(mu_) {
    std::vector<Item> items;
    {
      MutexLock lock(mu_);
      is_stopped_ = true;
      for (Waiting& waiting : std::exchange(added_, {})) items.push_back(std::move(waiting.item));
    }
    for (auto& [node, queue] : std::exchange(queues_, {})) {
      for (Waiting& waiting : queue.waiting) items.push_back(std::move(waiting.item));
      for (auto& [id, request] : queue.in_flight) Item::complete(request.items, nullptr);
    }
    Item::complete(items, nullptr);
  }

 private:
  using Request = typename Item::Request;
  using Response = typename Item::Response;

  struct Waiting {
    NodeId node;
    Item item;
    MonotonicNs not_before;
  };
  struct InFlight {
    std::vector<Item> items;
    MonotonicNs sent_at;
  };
  struct Queue {
    std::vector<Waiting> waiting;
    std::map<std::uint64_t, InFlight> in_flight;  // by request id, so oldest first
    TimerId timer = 0;
  };

  void take_added() EXCLUDES(mu_) {
    std::vector<Waiting> added;
    {
      MutexLock lock(mu_);
      added.swap(added_);
    }
    for (Waiting& waiting : added) queues_[waiting.node].waiting.push_back(std::move(waiting));
    for (const auto& [node, queue] : queues_) flush(node);
  }

  // Sends what may be sent. The next response calls this again, and a timer does if something may leave earlier.
  void flush(NodeId node) {
    Queue& queue = queues_.at(node);
    if (queue.timer != 0) loop_.cancel(std::exchange(queue.timer, 0));
    while (!queue.waiting.empty() && queue.in_flight.size() < kMaxRequests) {
      const MonotonicNs now = clock_.monotonic();
      if (const MonotonicNs due = next_send_time(queue); due > now) {
        queue.timer = loop_.schedule(due, [this, node] { flush(node); });
        return;
      }
      send(node, queue, now);
    }
  }

  static MonotonicNs next_send_time(const Queue& queue) {
    const MonotonicNs first_due = std::ranges::min_element(queue.waiting, {}, &Waiting::not_before)->not_before;
    if (queue.in_flight.size() < kMaxRecentRequests) return first_due;
    const InFlight& oldest_recent = std::prev(queue.in_flight.end(), kMaxRecentRequests)->second;
    return std::max(first_due, oldest_recent.sent_at + to_ns(kSlowRequestAge));
  }

  static bool fits(const Item& item, const Request& request) {
    if constexpr (requires { item.fits(request); }) return item.fits(request);
    return true;
  }

  void send(NodeId node, Queue& queue, MonotonicNs now) {
    const std::uint64_t id = ++last_request_id_;
    InFlight& sent = queue.in_flight[id];
    sent.sent_at = now;
    Request request;
    std::set<std::remove_cvref_t<decltype(std::declval<const Item&>().key())>> keys;
    for (Waiting& waiting : std::exchange(queue.waiting, {})) {
      const bool has_place = keys.empty() || (keys.size() < kMaxItemsPerRequest && fits(waiting.item, request));
      if (waiting.not_before > now || !has_place || !keys.insert(waiting.item.key()).second) {
        queue.waiting.push_back(std::move(waiting));
        continue;
      }
      waiting.item.add_to(request);
      sent.items.push_back(std::move(waiting.item));
    }
    auto encode = [request = std::move(request)](std::int16_t version) {
      return protocol::encode_body(request, version);
    };
    const auto done = [this, node, id](Result<protocol::ResponseBody> body, std::int16_t version) {
      receive(node, id, std::move(body), version);
    };
    client_.send(node, {Request::kApiKey, Item::kVersions, std::move(encode), done});
  }

  void receive(NodeId node, std::uint64_t id, Result<protocol::ResponseBody> body, std::int16_t version) {
    Queue& queue = queues_.at(node);
    std::vector<Item> items = std::move(queue.in_flight.extract(id).mapped().items);
    // Posted, because a request can fail inside flush().
    if (!queue.waiting.empty()) loop_.post([this, node] { flush(node); });
    if (!body) return Item::complete(items, nullptr);
    const Result<protocol::Reply<Response>> reply = protocol::decode_reply<Response>(std::move(*body), version);
    Item::complete(items, reply ? &reply->message : nullptr);
  }

  Executor& loop_;
  const Clock& clock_;
  BrokerClient& client_;

  Mutex mu_;
  std::vector<Waiting> added_ GUARDED_BY(mu_);
  bool is_stopped_ GUARDED_BY(mu_) = false;

  // Used only on the loop.
  std::map<NodeId, Queue> queues_;
  std::uint64_t last_request_id_ = 0;
};

}  // namespace cordwood::broker::coordinator

// The name under which it was released.
namespace cordwood::broker::transactions {
using coordinator::RequestBatcher;
}
