// Builds the filters with which the group coordinator authorizes topics.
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

// The same for DESCRIBE in a listing, where a topic that is left out is not logged as a denial.
inline groups::TopicFilter listed_topics(const Exchange& exchange) {
  if (exchange.admission().authorizer == nullptr) return nullptr;
  return [&exchange](std::string_view topic) {
    return authorize_quietly(exchange, Operation::describe, Resource::topic, topic) == Verdict::allowed;
  };
}

}  // namespace cordwood::broker
