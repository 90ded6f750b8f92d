// Builds the requests of simple clients, and reads the records of their responses.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/result.h"
#include "base/types.h"
#include "protocol/messages/create_topics.h"
#include "protocol/messages/fetch.h"
#include "protocol/messages/produce.h"
#include "record/builder.h"

namespace cordwood::broker::simulation {

// The newest versions that name topics instead of giving their ids.
inline constexpr std::int16_t kProduceVersion = 12;
inline constexpr std::int16_t kFetchVersion = 12;

enum class Acks : std::int16_t { leader = 1, all = -1 };
enum class Isolation : std::int8_t { read_uncommitted = 0, read_committed = 1 };

// The replicas of each partition, the preferred leader first.
using Assignment = std::vector<std::vector<std::int32_t>>;
using TopicConfigs = std::map<std::string, std::string>;

protocol::CreateTopicsRequest create_topic_request(const std::string& topic, const Assignment& assignment,
                                                   const TopicConfigs& configs = {});

// A batch of records without keys.
ByteVector make_batch(const std::vector<std::string>& values, TimestampMs timestamp,
                      const record::BatchOptions& options = {});

// The request points into `batch`.
protocol::ProduceRequest produce_request(const TopicPartition& partition, BytesView batch, Acks acks = Acks::all,
                                         DurationMs timeout = {30'000});

// A consumer's request without a session. It does not wait for records.
protocol::FetchRequest fetch_request(const TopicPartition& partition, Offset offset,
                                     Isolation isolation = Isolation::read_uncommitted);

struct FetchedRecord {
  Offset offset;
  std::string value;
  bool operator==(const FetchedRecord&) const = default;
};

struct FetchedRecords {
  std::vector<FetchedRecord> records;
  Offset next_offset;  // where a consumer continues
};

// Returns what a consumer that fetched from `offset` passes to its application. It skips markers, the aborted
// transactions that the response lists, and an incomplete last batch. Errors: corrupt.
Result<FetchedRecords> read_fetched_records(const protocol::FetchResponse::Partition& response, Offset offset);

}  // namespace cordwood::broker::simulation
