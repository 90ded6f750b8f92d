// The vocabulary of the tables of settings that override a broker default: topic_config_table.inc and
// group_config_table.inc. A table is included in a namespace that says `using namespace override_table`.
#pragma once

#include <string_view>

#include "broker/configs/broker_configs.h"
#include "broker/configs/config_value.h"

namespace cordwood::broker::configs::override_table {

using namespace rules;
using enum ConfigType;
using enum Effect;

inline constexpr const char* kNoDefault = nullptr;
inline constexpr bool shown = true;
inline constexpr bool hidden = false;

// Converts one row of a table. `Key` is TopicKey or GroupKey.
template <class Key>
constexpr Key make_row(std::string_view name, ConfigType type, const char* default_value, ValueRule rule,
                       const char* broker_key, bool is_shown, Effect effect) {
  return {{name, type, default_value, rule}, broker_key, is_shown, effect};
}

}  // namespace cordwood::broker::configs::override_table
