// cordoned.log.dirs (KIP-1066): log directories that keep their replicas but get no new ones.
//
// The broker applies the setting when it chooses a directory. It also reports the directories to the controller, which
// places no replica on a broker that has cordoned all of them. Thread safety: pure functions.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/config.h"
#include "broker/metadata/image.h"

namespace cordwood::broker::configs {

inline constexpr const char* kCordonedLogDirsKey = "cordoned.log.dirs";

// Returns the entries of log.dirs that are cordoned. A stored value may also name a directory that has been removed.
std::vector<std::string> cordoned_log_dirs(const Config& config, const metadata::Image& image);

// Returns Kafka's message if `value` is invalid. A controller passes a `config` without log directories, because only
// the broker knows them.
std::optional<std::string> check_cordoned_log_dirs(const Config& config, std::string_view value);

// The absolute path that DescribeLogDirs reports for an entry of log.dirs. Requests may use either spelling.
std::string described_log_dir(const std::string& path);

}  // namespace cordwood::broker::configs
