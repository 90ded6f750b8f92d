// The four kinds of group that share the ids of one group coordinator.
#pragma once

#include <cstdint>

namespace cordwood::broker {

enum class GroupType : std::uint8_t { classic, consumer, share, streams };

// As ListGroups spells it.
constexpr const char* group_type_name(GroupType type) {
  switch (type) {
    case GroupType::consumer:
      return "consumer";
    case GroupType::share:
      return "share";
    case GroupType::streams:
      return "streams";
    case GroupType::classic:
      break;
  }
  return "classic";
}

}  // namespace cordwood::broker
