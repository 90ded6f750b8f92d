// client/consumer/trading.h — makes an even sharing of partitions as cheap as can be, by trades that keep it as even.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "client/consumer/assignors.h"

namespace cordwood::client {

// What it costs that a member has a partition; nothing when it may not have it.
using CostOfHaving = std::function<std::optional<std::int64_t>(const std::string& member, const TopicPartition&)>;

// `shares` must be as even as can be, and give nobody what it may not have. Members pass partitions on in rings until
// no ring lowers the sum of the costs: then no sharing that is as even is cheaper.
void trade_until_cheapest(Assignment& shares, const CostOfHaving& cost);

}  // namespace cordwood::client
