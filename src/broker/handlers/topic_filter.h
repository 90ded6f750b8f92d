#pragma once

#include <string_view>

#include "broker/authorizer.h"
#include "broker/groups/caller.h"

namespace cordwood::broker {

// Returns the topics on which the sender may do `operation`. The filter refers to `exchange`. Without an authorizer it
// is empty and costs nothing.
inline groups::TopicFilter authorized_topics(const Exchange& exchange, Operation operation) {
  if (exchange.admission().authorizer == nullptr) return nullptr;
  return [&exchange, operation](std::string_view topic) {
    return authorise(exchange, operation, Resource::topic, topic) == Verdict::allowed;
  };
}

}  // namespace cordwood::broker
