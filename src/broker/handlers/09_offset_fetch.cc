// OffsetFetch (key 9), versions 1-10: v2 null topics ask for all, v7 require_stable, v8 several groups, v9 member epoch,
// v10 topic ids.
#include <algorithm>
#include <functional>
#include <span>

#include "broker/api/bounded_response.h"
#include "broker/api/request_worker.h"
#include "broker/authorizer.h"
#include "broker/broker.h"
#include "broker/groups/coordinator.h"
#include "broker/groups/offsets/offset_fetch.h"
#include "broker/groups/topic_filter.h"
#include "broker/handlers/api_table.h"
#include "protocol/messages/offset_fetch.h"

namespace cordwood::broker {
namespace {

using protocol::OffsetFetchRequest;
using protocol::OffsetFetchResponse;

constexpr std::int16_t kSeveralGroupsFrom = 8;

bool asks_for_all_offsets(const OffsetFetchRequest& request, std::int16_t version) {
  if (version < kSeveralGroupsFrom) return !request.topics;
  return std::ranges::any_of(request.groups, [](const auto& group) { return !group.topics; });
}

// Returns whether the metadata of the named offsets is too large for a response. A request can name an offset with
// large metadata many times, so this looks at a slice at a time and keeps nothing.
template <class Topic>
bool has_too_much_metadata(Broker& broker, const std::string& group_id, const std::optional<std::vector<Topic>>& topics,
                           groups::Caller caller) {
  if (!topics) return false;
  std::size_t offsets = 0;
  for (const Topic& topic : *topics) offsets += topic.partition_indexes.size();
  // The metadata of this many offsets fits into a response, even if each has the longest string of the protocol.
  const auto offsets_per_slice = static_cast<std::size_t>(broker.request_limiter().max_response_bytes() / INT16_MAX);
  if (offsets <= offsets_per_slice) return false;

  caller.version = std::max(caller.version, kSeveralGroupsFrom);
  OffsetFetchRequest request;
  request.groups.emplace_back().group_id = group_id;
  OffsetFetchRequest::GroupTopic& slice = request.groups.back().topics.emplace().emplace_back();
  std::size_t bytes = 0;
  for (const Topic& topic : *topics) {
    slice.name = topic.name;
    if constexpr (requires { topic.topic_id; }) slice.topic_id = topic.topic_id;
    for (std::span<const std::int32_t> rest = topic.partition_indexes; !rest.empty();) {
      const auto part = rest.first(std::min(rest.size(), offsets_per_slice));
      rest = rest.subspan(part.size());
      slice.partition_indexes.assign(part.begin(), part.end());
      const OffsetFetchResponse response = broker.groups().fetch(request, caller);
      for (const auto& fetched : response.groups.front().topics) {
        for (const auto& partition : fetched.partitions) bytes += partition.metadata ? partition.metadata->size() : 0;
      }
      if (std::cmp_greater(bytes, broker.request_limiter().max_response_bytes())) return true;
    }
  }
  return false;
}

void fetch_offsets_of_one_group(Broker& broker, Exchange& exchange, const OffsetFetchRequest& request,
                                const groups::Caller& caller) {
  if (authorise(exchange, Operation::describe, Resource::group, request.group_id) == Verdict::denied) {
    return exchange.answer(
        groups::single_group_error(request, caller.version, protocol::ErrorCode::GROUP_AUTHORIZATION_FAILED));
  }
  if (has_too_much_metadata(broker, request.group_id, request.topics, caller)) {
    return broker.request_limiter().reject_large_response(exchange);
  }
  respond_within_limit(broker.request_limiter(), exchange, broker.groups().fetch(request, caller));
}

void fetch_offsets_of_groups(Broker& broker, Exchange& exchange, OffsetFetchRequest request,
                             const groups::Caller& caller) {
  ResponseBuilder<OffsetFetchResponse> builder(broker.request_limiter(), exchange);
  std::vector<OffsetFetchRequest::Group> asked = std::exchange(request.groups, {});
  for (OffsetFetchRequest::Group& group : asked) {
    OffsetFetchResponse fetched;
    if (authorise(exchange, Operation::describe, Resource::group, group.group_id) == Verdict::denied) {
      auto& denied = fetched.groups.emplace_back();
      denied.group_id = group.group_id;
      denied.error_code = protocol::ErrorCode::GROUP_AUTHORIZATION_FAILED;
    } else if (has_too_much_metadata(broker, group.group_id, group.topics, caller)) {
      return broker.request_limiter().reject_large_response(exchange);
    } else {
      request.groups.clear();
      request.groups.push_back(std::move(group));
      fetched = broker.groups().fetch(request, caller);
    }
    if (!builder.add(fetched)) break;
  }
  builder.respond();
}

}  // namespace

void handle_offset_fetch(Broker& broker, Exchange exchange) {
  OffsetFetchRequest request;
  if (!exchange.decode(request)) return;
  const bool is_listing = asks_for_all_offsets(request, exchange.version());
  if (is_listing && !RequestWorker::is_current_thread()) {
    return broker.request_worker().post(std::move(exchange), std::bind_front(handle_offset_fetch, std::ref(broker)));
  }
  const groups::Caller caller{.version = exchange.version(),
                              .may_use_topic = is_listing ? listed_topics(exchange)
                                                          : authorized_topics(exchange, Operation::describe)};
  if (exchange.version() < kSeveralGroupsFrom) return fetch_offsets_of_one_group(broker, exchange, request, caller);
  fetch_offsets_of_groups(broker, exchange, std::move(request), caller);
}

}  // namespace cordwood::broker
