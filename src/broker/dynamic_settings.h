// The dynamic broker settings (KIP-226) that the broker applies itself, and warnings for those that nothing applies.
//
// A dynamic value of this broker takes precedence over a cluster-wide one, and that over server.properties. The
// defaults of topics are applied by configs/topic_configs.h, and log.cleaner.* by configs/cleaner_options.h. Thread
// safety: pure functions.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/types.h"
#include "broker/config.h"
#include "broker/metadata/image.h"

namespace cordwood::broker {

struct ConnectionLimitSettings {
  std::int64_t max_connections = INT32_MAX;
  std::int64_t max_connections_per_ip = INT32_MAX;
  std::string max_connections_per_ip_overrides;  // "host:count,host:count"
  bool operator==(const ConnectionLimitSettings&) const = default;
};

// Returns the limits in force. A dynamic limit that admits no connection at all is skipped: it is stored in the
// metadata log, so nobody could ever connect again to remove it.
ConnectionLimitSettings connection_limit_settings(const Config& config, const metadata::Image& image);

// Returns the producer.id.expiration.ms in force.
DurationMs producer_id_expiration(const Config& config, const metadata::Image& image);

// Returns the transaction.partition.verification.enable in force. Cheap enough to call for every request.
bool is_partition_verification_enabled(const Config& config, const metadata::Image& image);

// Returns the replica.alter.log.dirs.io.max.bytes.per.second in force, if there is one.
std::optional<std::int64_t> log_move_rate(const Config& config, const metadata::Image& image);

// Returns the num.replica.fetchers in force, which is at least 1.
std::int32_t replica_fetcher_count(const Config& config, const metadata::Image& image);

// Returns Config::remote_log with the dynamic values in force. It copies strings, so call it once for each image.
RemoteLogConfig remote_log_settings(const Config& config, const metadata::Image& image);

// Whether a dynamic value of this key takes effect.
bool is_applied_dynamically(std::string_view key);

// Returns one warning for each dynamic setting of this broker that is new or changed in `after` and has no effect.
// Pass an empty `before` to get all of them. The warnings contain no values, because those may be secrets.
std::vector<std::string> dynamic_setting_warnings(const Config& config, const metadata::Image& before,
                                                  const metadata::Image& after);

}  // namespace cordwood::broker
