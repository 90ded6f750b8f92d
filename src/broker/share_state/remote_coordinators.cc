#include "broker/share_state/remote_coordinators.h"

#include <algorithm>
#include <map>
#include <utility>
#include <vector>

#include "broker/coordinator/remote/request_batcher.h"
#include "broker/share_state/messages.h"
#include "protocol/messages/delete_share_group_state.h"
#include "protocol/messages/initialize_share_group_state.h"
#include "protocol/messages/read_share_group_state.h"
#include "protocol/messages/read_share_group_state_summary.h"
#include "protocol/messages/write_share_group_state.h"

namespace cordwood::broker::share_state {
namespace remote_parts {

using protocol::ErrorCode;

// An item of RequestBatcher.
template <class RequestType, class ResponseType>
struct Item {
  using Request = RequestType;
  using Response = ResponseType;
  static constexpr metadata::VersionRange kVersions{Request::kMinVersion, Request::kMaxVersion};

  std::pair<Uuid, PartitionId> key() const { return {command->key.topic_id, command->key.partition}; }
  bool fits(const Request& request) const { return request.group_id == command->key.group; }

  void add_to(Request& request) const {
    request.group_id = command->key.group;
    const Uuid topic_id = command->key.topic_id;
    auto topic = std::ranges::find(request.topics, topic_id, [](const auto& entry) { return entry.topic_id; });
    if (topic == request.topics.end()) topic = request.topics.insert(topic, {.topic_id = topic_id});
    auto& entry = topic->partitions.emplace_back();
    entry.partition = command->key.partition.value;
    put_state_in_entry(command->state, entry);
  }

  static void complete(std::vector<Item>& items, const Response* response) {
    if (response == nullptr) {
      const Status lost{ErrorCode::NETWORK_EXCEPTION, "The server disconnected before a response was received."};
      for (const Item& item : items) item.done({.status = lost});
      return;
    }
    std::map<std::pair<Uuid, PartitionId>, Reply> replies;
    for (const auto& topic : response->results) {
      for (const auto& entry : topic.partitions) {
        Reply& reply = replies[{topic.topic_id, PartitionId{entry.partition}}];
        reply.status = {entry.error_code, entry.error_message};
        if (reply.status.is_ok()) reply.state = state_in_entry(entry);
      }
    }
    for (const Item& item : items) {
      if (const auto found = replies.find(item.key()); found != replies.end()) {
        item.done(std::move(found->second));
      } else {
        item.done(
            {.status = {ErrorCode::UNKNOWN_SERVER_ERROR, "The share coordinator did not respond for the partition."}});
      }
    }
  }

  const Command* command = nullptr;
  ReplyCallback done;
};

template <class Request, class Response>
using Batcher = coordinator::RequestBatcher<Item<Request, Response>>;

}  // namespace remote_parts

struct RemoteCoordinators::Batchers {
  Batchers(protocol::ClientLoop& loop, const Clock& clock, coordinator::BrokerClient& client)
      : initialize(loop, clock, client),
        read(loop, clock, client),
        write(loop, clock, client),
        read_summary(loop, clock, client),
        remove(loop, clock, client) {}

  remote_parts::Batcher<protocol::InitializeShareGroupStateRequest, protocol::InitializeShareGroupStateResponse>
      initialize;
  remote_parts::Batcher<protocol::ReadShareGroupStateRequest, protocol::ReadShareGroupStateResponse> read;
  remote_parts::Batcher<protocol::WriteShareGroupStateRequest, protocol::WriteShareGroupStateResponse> write;
  remote_parts::Batcher<protocol::ReadShareGroupStateSummaryRequest, protocol::ReadShareGroupStateSummaryResponse>
      read_summary;
  remote_parts::Batcher<protocol::DeleteShareGroupStateRequest, protocol::DeleteShareGroupStateResponse> remove;
};

RemoteCoordinators::RemoteCoordinators(protocol::ClientLoop& loop, const Clock& clock,
                                       coordinator::BrokerClient& client)
    : batchers_(std::make_unique<Batchers>(loop, clock, client)) {}

RemoteCoordinators::~RemoteCoordinators() = default;

void RemoteCoordinators::submit(NodeId node, const Command& command, ReplyCallback done) {
  switch (command.action) {
    case Action::initialize:
      return batchers_->initialize.add(node, {&command, std::move(done)});
    case Action::read:
      return batchers_->read.add(node, {&command, std::move(done)});
    case Action::write:
      return batchers_->write.add(node, {&command, std::move(done)});
    case Action::read_summary:
      return batchers_->read_summary.add(node, {&command, std::move(done)});
    case Action::remove:
      return batchers_->remove.add(node, {&command, std::move(done)});
  }
}

void RemoteCoordinators::stop() {
  batchers_->initialize.stop();
  batchers_->read.stop();
  batchers_->write.stop();
  batchers_->read_summary.stop();
  batchers_->remove.stop();
}

}  // namespace cordwood::broker::share_state
