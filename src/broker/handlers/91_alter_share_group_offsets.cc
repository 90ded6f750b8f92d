// AlterShareGroupOffsets (key 91), version 0. It sets the start offsets of a share group without members.
#include <cstddef>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "broker/authorizer.h"
#include "broker/broker.h"
#include "broker/groups/coordinator.h"
#include "broker/groups/feature_activation.h"
#include "broker/groups/share/offset_changes.h"
#include "broker/handlers/api_table.h"
#include "protocol/error_text.h"
#include "protocol/messages/alter_share_group_offsets.h"

namespace cordwood::broker {
namespace {

using AlteredShareTopics = std::vector<protocol::AlterShareGroupOffsetsResponse::AlterShareGroupOffsetsResponseTopic>;

void reject_share_alteration(Exchange& exchange, protocol::ErrorCode error) {
  exchange.answer(protocol::AlterShareGroupOffsetsResponse{
      .error_code = error, .error_message = std::string(protocol::default_message(error))});
}

// Removes the denied and the unknown topics from `request`, and returns their part of the response.
AlteredShareTopics take_unalterable_topics(const Exchange& exchange, const metadata::Image& image,
                                           protocol::AlterShareGroupOffsetsRequest& request) {
  using protocol::ErrorCode;
  AlteredShareTopics rejected;
  std::erase_if(request.topics, [&](const auto& asked) {
    const bool is_denied = authorise(exchange, Operation::read, Resource::topic, asked.topic_name) == Verdict::denied;
    const auto topic = image.topic(asked.topic_name);
    if (topic && !is_denied) return false;
    if (asked.partitions.empty()) return true;
    const ErrorCode error = is_denied ? ErrorCode::TOPIC_AUTHORIZATION_FAILED : ErrorCode::UNKNOWN_TOPIC_OR_PARTITION;
    rejected.push_back({asked.topic_name, topic ? topic->id : Uuid{}, {}});
    for (const auto& partition : asked.partitions) {
      rejected.back().partitions.push_back(
          {partition.partition_index, error, std::string(protocol::default_message(error))});
    }
    return true;
  });
  return rejected;
}

// A topic that the request repeats has one entry, at its first position.
AlteredShareTopics merge_repeated_topics(AlteredShareTopics topics) {
  AlteredShareTopics merged;
  std::map<std::string, std::size_t> positions;
  for (auto& topic : topics) {
    const auto [position, is_first] = positions.try_emplace(topic.topic_name, merged.size());
    if (is_first) {
      merged.push_back(std::move(topic));
    } else {
      auto& partitions = merged[position->second].partitions;
      partitions.insert(partitions.end(), topic.partitions.begin(), topic.partitions.end());
    }
  }
  return merged;
}

}  // namespace

void handle_alter_share_group_offsets(Broker& broker, Exchange exchange) {
  using protocol::ErrorCode;
  protocol::AlterShareGroupOffsetsRequest request;
  if (!exchange.decode(request)) return;
  if (!broker.groups().features().is_available(groups::GroupFeature::share)) {
    return reject_share_alteration(exchange, ErrorCode::UNSUPPORTED_VERSION);
  }
  if (authorise(exchange, Operation::read, Resource::group, request.group_id) == Verdict::denied) {
    return reject_share_alteration(exchange, ErrorCode::GROUP_AUTHORIZATION_FAILED);
  }
  AlteredShareTopics rejected = take_unalterable_topics(exchange, *broker.image(), request);

  const auto waiting = std::make_shared<Exchange>(std::move(exchange));
  const auto respond = [waiting, rejected = std::move(rejected)](protocol::AlterShareGroupOffsetsResponse response) {
    if (response.error_code == ErrorCode::NONE) {
      response.responses.insert(response.responses.begin(), rejected.begin(), rejected.end());
      response.responses = merge_repeated_topics(std::move(response.responses));
    }
    waiting->answer(response);
  };
  // A request that cannot create a group is no first use.
  if (request.group_id.empty() || request.topics.empty())
    return groups::share::alter_start_offsets(broker.groups().share_admin(), request, respond);
  broker.groups().features().enable_on_first_use(
      groups::GroupFeature::share, [&broker, waiting, respond, request = std::move(request)](bool is_enabled) {
        if (is_enabled) return groups::share::alter_start_offsets(broker.groups().share_admin(), request, respond);
        reject_share_alteration(*waiting, broker.groups().features().first_use_error(groups::GroupFeature::share));
      });
}

}  // namespace cordwood::broker
