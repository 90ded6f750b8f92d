#include "client/admin/streams_groups.h"

#include <utility>

#include "client/admin/group_call.h"

namespace cordwood::client {

Outcome<StreamsGroupDescription> describe_streams_group(Groups& groups, const std::string& group, TopologyGraph graph) {
  using protocol::ErrorCode;
  protocol::StreamsGroupDescribeRequest request;
  request.group_ids = {group};
  request.include_topology_description = graph == TopologyGraph::include;
  const auto ask = [&](Link& link) -> Outcome<StreamsGroupDescription> {
    if (request.include_topology_description && link.version_for<protocol::StreamsGroupDescribeRequest>() == 0) {
      return Failure{ErrorCode::UNSUPPORTED_VERSION,
                     "Attempted to write a non-default includeTopologyDescription at version 0"};
    }
    auto response = TRY(link.ask<protocol::StreamsGroupDescribeResponse>(request));
    if (response->groups.size() != 1) return failure_of(ErrorCode::UNKNOWN_SERVER_ERROR);
    auto& found = response.message.groups.front();
    groups.log_describe_error("DescribeStreamsGroups", group, found.error_code);
    if (found.error_code != ErrorCode::NONE) return failure_of(found.error_code, found.error_message);
    return StreamsGroupDescription{std::move(found), link.node()};
  };
  return ask_coordinator<StreamsGroupDescription>(groups.cluster(), group, "describeStreamsGroups",
                                                  groups.cluster().deadline(), ask);
}

}  // namespace cordwood::client
