#include "datadir/group_json_lists.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "datadir/rendering.h"

namespace cordwood::offline {

std::string topic_names_as_json(const std::vector<std::string>& names) {
  std::string out = "[";
  for (const std::string& name : names) {
    if (out.size() > 1) out += ',';
    append_json_string(out, name);
  }
  return out + "]";
}

std::string assignment_as_json(const broker::groups::assignors::Assignment& assignment) {
  std::string out = "[";
  for (const auto& [topic_id, partitions] : assignment) {
    if (out.size() > 1) out += ',';
    JsonLine topic(out);
    topic.text("topic_id", topic_id.to_string()).raw("partitions", fmt::format("[{}]", fmt::join(partitions, ",")));
    topic.end_inner();
  }
  return out + "]";
}

}  // namespace cordwood::offline
