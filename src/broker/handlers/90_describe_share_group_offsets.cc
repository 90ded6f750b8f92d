// DescribeShareGroupOffsets (key 90), versions 0-1. Version 1 adds the lag (KIP-1226).
//
// The groups are described one after another, so the memory for a request with many of them stays bounded.
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "broker/api/bounded_response.h"
#include "broker/api/request_worker.h"
#include "broker/authorizer.h"
#include "broker/broker.h"
#include "broker/groups/coordinator.h"
#include "broker/groups/feature_activation.h"
#include "broker/groups/share/async_loop.h"
#include "broker/groups/share/offset_reader.h"
#include "broker/handlers/api_table.h"
#include "protocol/error_text.h"
#include "protocol/messages/describe_share_group_offsets.h"

namespace cordwood::broker {
namespace {

class ShareOffsetsCall : public std::enable_shared_from_this<ShareOffsetsCall> {
 public:
  ShareOffsetsCall(Broker& broker, Exchange exchange, protocol::DescribeShareGroupOffsetsRequest request)
      : broker_(broker),
        exchange_(std::move(exchange)),
        request_(std::move(request)),
        builder_(broker.request_limiter(), exchange_) {}

  void run() {
    const auto self = shared_from_this();
    groups::share::for_each_async(
        request_.groups.size(), 1,
        [self](std::size_t index, const Continuation& next) { self->describe(self->request_.groups[index], next); },
        [self] { self->builder_.respond(); });
  }

 private:
  using Continuation = groups::share::Continuation;
  using DescribedOffsets = groups::share::DescribedOffsets;
  using DescribedTopics = std::vector<groups::share::DescribedTopicOffsets>;
  using ErrorCode = protocol::ErrorCode;

  void describe(groups::share::OffsetsQuery& query, const Continuation& next) {
    if (is_too_large_) return next();
    if (const ErrorCode error = check_group(query.group_id); error != ErrorCode::NONE) {
      add({.group_id = query.group_id, .error_code = error});
      return next();
    }
    auto finish = [this, lists_topics = query.topics.has_value(), denied = take_denied_topics(query),
                   next](DescribedOffsets described) {
      if (!lists_topics) {
        std::erase_if(described.topics, [&](const auto& topic) { return !may_describe(topic.topic_name); });
      } else if (described.error_code == ErrorCode::NONE) {
        described.topics.insert(described.topics.end(), denied.begin(), denied.end());
      }
      add(std::move(described));
      // This may be the thread of an event loop, which must not work through the remaining groups.
      if (request_.groups.size() == 1) return next();
      broker_.request_worker().post(next);
    };
    groups::share::describe_start_offsets(broker_.groups().share_admin(), query, std::move(finish));
  }

  ErrorCode check_group(const std::string& group_id) const {
    if (!broker_.groups().features().is_available(groups::GroupFeature::share)) return ErrorCode::UNSUPPORTED_VERSION;
    const bool is_denied = authorise(exchange_, Operation::describe, Resource::group, group_id) == Verdict::denied;
    return is_denied ? ErrorCode::GROUP_AUTHORIZATION_FAILED : ErrorCode::NONE;
  }

  bool may_describe(const std::string& topic) const {
    return authorise(exchange_, Operation::describe, Resource::topic, topic) == Verdict::allowed;
  }

  // Removes the topics that the client may not describe from `query`, and returns their part of the response.
  DescribedTopics take_denied_topics(groups::share::OffsetsQuery& query) const {
    DescribedTopics denied;
    if (!query.topics) return denied;
    std::erase_if(*query.topics, [&](const auto& topic) {
      if (may_describe(topic.topic_name)) return false;
      denied.push_back({.topic_name = topic.topic_name});
      const ErrorCode error = ErrorCode::TOPIC_AUTHORIZATION_FAILED;
      for (const std::int32_t index : topic.partitions) {
        denied.back().partitions.push_back({.partition_index = index,
                                            .start_offset = -1,
                                            .error_code = error,
                                            .error_message = std::string(protocol::default_message(error))});
      }
      return true;
    });
    return denied;
  }

  void add(DescribedOffsets described) {
    protocol::DescribeShareGroupOffsetsResponse single;
    single.groups.push_back(std::move(described));
    is_too_large_ = !builder_.add(single);
  }

  Broker& broker_;
  Exchange exchange_;
  protocol::DescribeShareGroupOffsetsRequest request_;
  ResponseBuilder<protocol::DescribeShareGroupOffsetsResponse> builder_;
  bool is_too_large_ = false;
};

}  // namespace

void handle_describe_share_group_offsets(Broker& broker, Exchange exchange) {
  protocol::DescribeShareGroupOffsetsRequest request;
  if (!exchange.decode(request)) return;
  std::make_shared<ShareOffsetsCall>(broker, std::move(exchange), std::move(request))->run();
}

}  // namespace cordwood::broker
