#include "broker/tiering/metadata/shard_access.h"

#include <fmt/format.h>

#include <string>

#include "remote_log/catalog/metadata_record.h"

namespace cordwood::broker::tiering {

Error shard_error(PartitionId shard, protocol::ErrorCode code) {
  using protocol::ErrorCode;
  const std::string what = fmt::format("{}-{} returned {}", remote_log::kMetadataTopic, shard, protocol::name_of(code));
  switch (code) {
    case ErrorCode::OFFSET_OUT_OF_RANGE:
      return {Errc::out_of_range, what};
    case ErrorCode::CORRUPT_MESSAGE:
      return {Errc::corrupt, what};
    case ErrorCode::TOPIC_AUTHORIZATION_FAILED:
      return {Errc::invalid,
              what + ". Allow the brokers' principal to read and write the topic, or make it a super user"};
    default:
      return {Errc::io, what};
  }
}

}  // namespace cordwood::broker::tiering
