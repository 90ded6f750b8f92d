// The lower bounds of the broker's times for rolling a segment.
//
// Kafka defines these keys without a range, and checks them later (KafkaConfig.validateValues) with other texts.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "broker/configs/broker_configs.h"

namespace cordwood::broker::configs {

// Returns Kafka's error if `text` is a number that is too small for the key `name`. Other keys and texts pass.
inline std::optional<std::string> check_roll_limit(std::string_view name, const std::string& text) {
  if (name != "log.roll.ms" && name != "log.roll.jitter.ms") return std::nullopt;
  const int minimum = name == "log.roll.ms" ? 1 : 0;
  const auto value = read_config_value(*find_broker_key(name), text);
  if (!value || value->integer >= minimum) return std::nullopt;
  return std::string(name) + " must be greater than or equal to " + std::to_string(minimum);
}

}  // namespace cordwood::broker::configs
