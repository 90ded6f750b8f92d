// Creates a topic, or changes its settings, by the rules that apply to a Kafka admin client.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "base/result.h"
#include "cordwood/cordwood.h"
#include "cordwood/engine.h"

namespace cordwood::embedding {

struct WantedTopic {
  std::string name;
  std::optional<std::int32_t>
      partitions;  // If absent, a new topic gets one, and an existing topic may have any number.
  Settings settings;
};

// Returns when the topic is durable and its logs use the settings. Errors are those of Store::create_topic().
Result<void> set_up_topic(Engine& engine, const WantedTopic& topic);

// Fails with Errc::invalid for a topic that only the broker may write to.
Result<void> reject_internal_topic(const std::string& name);

}  // namespace cordwood::embedding
