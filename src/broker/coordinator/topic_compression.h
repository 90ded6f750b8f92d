// The compression of the batches that a coordinator writes to its internal topic.
#pragma once

#include <cstdint>
#include <string_view>

#include "broker/common/service_environment.h"
#include "broker/configs/broker_configs.h"
#include "record/compression.h"

namespace cordwood::broker::coordinator {

// `key` is a static setting with a codec's id. An unknown id is logged, and means no compression.
inline record::CompressionSettings topic_compression(const ServiceEnvironment& env, std::string_view key) {
  const std::int64_t id =
      configs::effective_broker_value(env.config, metadata::Image(), key).value_or(configs::ConfigValue{}).integer;
  if (id >= 0 && id <= static_cast<std::int64_t>(record::Codec::zstd)) return {.codec = static_cast<record::Codec>(id)};
  env.logger.warn("{}={} is ignored; use 0 (none), 1 (gzip), 2 (snappy), 3 (lz4) or 4 (zstd)", key, id);
  return {};
}

}  // namespace cordwood::broker::coordinator
