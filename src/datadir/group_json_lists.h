// The JSON arrays that the records of several group types have in common.
#pragma once

#include <string>
#include <vector>

#include "broker/groups/assignors/assignment.h"

namespace cordwood::offline {

// ["orders","payments"]
std::string topic_names_as_json(const std::vector<std::string>& names);

// [{"topic_id":"...","partitions":[0,1]}]
std::string assignment_as_json(const broker::groups::assignors::Assignment& assignment);

}  // namespace cordwood::offline
