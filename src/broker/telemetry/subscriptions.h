// Finds out which metrics a client is to push, from the client-metrics configs in the metadata (KIP-714).
//
// Thread safety: immutable.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/clock.h"
#include "base/log.h"
#include "base/regex/re2j_pattern.h"
#include "base/uuid.h"
#include "broker/metadata/image.h"

namespace cordwood::broker::telemetry {

// The attributes that `match` can name, such as "client_id".
using ClientAttributes = std::map<std::string, std::string>;

// The union of the subscriptions that match one client.
struct ClientSubscription {
  std::int32_t id = 0;  // the same on every broker, so a client may push to another one
  DurationMs push_interval;
  std::vector<std::string> metrics;  // prefixes of metric names, or just "*"
};

class Subscriptions {
 public:
  using Configs = std::map<std::string, metadata::ConfigValues>;  // by subscription name

  // Also the longest interval that a client gets, as in Kafka.
  static constexpr DurationMs kDefaultPushInterval{300'000};

  static bool exist_in(const metadata::Image& image);
  static Configs configs_in(const metadata::Image& image);

  // A subscription whose pattern RE2 cannot match, such as one with a lookahead, is logged and matches no client.
  Subscriptions(Configs configs, Logger& logger);

  const Configs& configs() const { return configs_; }
  // It compiles regular expressions, so do not call it on an event loop.
  ClientSubscription match(Uuid instance_id, const ClientAttributes& attributes, const Clock& clock) const;

 private:
  struct Subscription {
    std::vector<std::string> metrics;
    DurationMs push_interval = kDefaultPushInterval;
    std::map<std::string, Re2jPattern> patterns;  // by attribute; all must match
  };

  static Result<Subscription> parse(const metadata::ConfigValues& values);

  Configs configs_;
  std::vector<Subscription> subscriptions_;
};

}  // namespace cordwood::broker::telemetry
