#include "clients.h"

#include <fmt/format.h>

#include <algorithm>

#include "protocol/messages/produce.h"
#include "record/batch.h"

namespace cordwood::bench {
namespace {

using protocol::ErrorCode;
using protocol::Form;

constexpr std::uint8_t kNoTags = 0;
// The defaults of Java's clients.
constexpr std::int16_t kAcksAll = -1;
constexpr std::int32_t kProduceTimeoutMs = 30'000;
constexpr std::int32_t kFetchMaxWaitMs = 500;
constexpr std::int32_t kFetchMaxBytes = 50 << 20;

Error failure(std::string_view api, std::int32_t partition, std::string_view problem) {
  return {Errc::corrupt, fmt::format("{} of partition {}: {}", api, partition, problem)};
}

Error malformed(std::string_view api) {
  return {Errc::corrupt, fmt::format("a {} response is malformed or does not match its request", api)};
}

template <class T>
T& element_for(std::vector<T>& cycle, std::int64_t sequence) {
  return cycle[static_cast<std::size_t>(sequence) % cycle.size()];
}

// Advances the fetch offset past the complete batches. A broker may cut off the last batch.
Result<Counts> consume(BytesView records, protocol::FetchRequest::Partition& position) {
  Counts counts;
  record::BatchView last;
  while (records.size() >= record::kHeaderSize) {
    const std::size_t size = record::kLogOverhead + load_be<std::uint32_t>(records, record::kBatchLength);
    if (size > records.size()) break;
    last = TRY(record::BatchView::parse(records));
    if (last.base_offset().value != position.fetch_offset) {
      return failure("Fetch", position.partition,
                     fmt::format("expected offset {}, got {}", position.fetch_offset, last.base_offset().value));
    }
    position.fetch_offset = last.last_offset().value + 1;
    counts += {1, last.record_count(), static_cast<std::int64_t>(size)};
    records = records.subspan(size);
  }
  if (counts.batches > 0 && !last.crc_is_valid()) return failure("Fetch", position.partition, "wrong checksum");
  return counts;
}

}  // namespace

std::vector<PartitionGroup> groups_of(std::int64_t connection, const Options& options, const Topic& topic) {
  const std::int64_t size = options.partitions_per_request;
  const std::int64_t total = (topic.partitions() + size - 1) / size;
  const std::int64_t first = options.connections > total ? connection * total / options.connections : connection;
  std::vector<PartitionGroup> groups;
  for (std::int64_t index = first; index < total; index += options.connections) {
    groups.push_back({static_cast<std::int32_t>(index * size),
                      static_cast<std::int32_t>(std::min(size, topic.partitions() - index * size))});
  }
  return groups;
}

Producer::Producer(ProducerIdentity identity, std::span<const PreparedBatch> batches, const Topic& topic,
                   std::span<const PartitionGroup> groups)
    : identity_(identity), batches_(batches), topic_id_(topic.id) {
  for (const PartitionGroup& group : groups) {
    const auto first = topic.end_offsets.begin() + group.first;
    targets_.push_back({group, {first, first + group.count}});
  }
}

Api Producer::api() const {
  return {protocol::ProduceRequest::kApiKey, kProduceVersion};
}

const PreparedBatch& Producer::batch_for(std::int64_t sequence, std::int32_t partition) const {
  return batches_[static_cast<std::size_t>(sequence + partition) % batches_.size()];
}

// Writes the fields directly, so that each batch is copied only once.
std::int64_t Producer::write_request(std::int64_t sequence, ByteWriter& out) {
  Target& target = element_for(targets_, sequence);
  const auto [first, count] = target.group;
  const auto base_sequence = static_cast<std::int32_t>(target.records_sent & INT32_MAX);
  target.records_sent += batches_[0].records();
  out.uvarint(0);  // no transactional id
  out.i16(kAcksAll);
  out.i32(kProduceTimeoutMs);
  out.uvarint(1 + 1);
  out.uuid(topic_id_);
  out.uvarint(static_cast<std::uint64_t>(count) + 1);
  std::int64_t bytes = 0;
  for (std::int32_t partition = first; partition < first + count; ++partition) {
    const PreparedBatch& batch = batch_for(sequence, partition);
    out.i32(partition);
    out.uvarint(batch.size() + 1);
    batch.write(identity_, base_sequence, out);
    out.u8(kNoTags);
    bytes += std::ssize(batch);
  }
  out.u8(kNoTags);
  out.u8(kNoTags);
  return bytes;
}

// Reads the fields in place. Decoding into a ProduceResponse would allocate for each of a million responses per second.
Result<Counts> Producer::check(std::int64_t sequence, BytesView body) {
  Target& target = element_for(targets_, sequence);
  const auto [first, count] = target.group;
  protocol::Decoder decoder(body, Form::flexible);
  decoder.skip_tagged_fields();
  if (decoder.array_count() != 1 || decoder.uuid() != topic_id_ || decoder.array_count() != count) {
    return malformed("Produce");
  }
  Counts counts;
  for (std::int32_t i = 0; i < count; ++i) {
    const std::int32_t partition = decoder.i32();
    const auto error = static_cast<ErrorCode>(decoder.i16());
    const std::int64_t base_offset = decoder.i64();
    if (!decoder.ok() || partition < first || partition >= first + count) {
      return malformed("Produce");
    }
    if (error != ErrorCode::NONE) return failure("Produce", partition, protocol::name_of(error));
    std::int64_t& min_offset = target.min_offsets[static_cast<std::size_t>(partition - first)];
    if (base_offset < min_offset) {
      return failure("Produce", partition, fmt::format("a duplicate; offset {} was assigned before", base_offset));
    }
    const PreparedBatch& batch = batch_for(sequence, partition);
    min_offset = base_offset + batch.records();
    counts += {1, batch.records(), std::ssize(batch)};
    (void)decoder.i64();  // log_append_time_ms
    (void)decoder.i64();  // log_start_offset
    std::optional<std::string> message;
    if (decoder.array_count() > 0) return failure("Produce", partition, "records were rejected");
    decoder.nullable_string(message);
    decoder.skip_tagged_fields();
  }
  decoder.skip_tagged_fields();
  (void)decoder.i32();  // throttle_time_ms
  decoder.skip_tagged_fields();
  if (!decoder.ok() || decoder.remaining() > 0) return malformed("Produce");
  return counts;
}

Consumer::Consumer(const Options& options, const Topic& topic, std::span<const PartitionGroup> groups)
    : topic_(topic), is_tailing_(options.mode == Mode::latency) {
  const std::vector<std::int64_t>& offsets = is_tailing_ ? topic.end_offsets : topic.start_offsets;
  for (const PartitionGroup& group : groups) {
    requests_.push_back({.max_wait_ms = kFetchMaxWaitMs,
                         .min_bytes = 1,
                         .max_bytes = kFetchMaxBytes,
                         .topics = {{.topic_id = topic.id}}});
    for (std::int32_t partition = group.first; partition < group.first + group.count; ++partition) {
      requests_.back().topics[0].partitions.push_back(
          {.partition = partition,
           .fetch_offset = offsets[static_cast<std::size_t>(partition)],
           .partition_max_bytes = static_cast<std::int32_t>(options.fetch_bytes)});
    }
  }
}

Api Consumer::api() const {
  return {protocol::FetchRequest::kApiKey, kFetchVersion};
}

std::int64_t Consumer::write_request(std::int64_t sequence, ByteWriter& out) {
  protocol::Encoder encoder(Form::flexible);
  encode(element_for(requests_, sequence), encoder, kFetchVersion);
  out.bytes(encoder.take_bytes());
  return 0;
}

Result<Counts> Consumer::check(std::int64_t sequence, BytesView body) {
  auto& positions = element_for(requests_, sequence).topics[0].partitions;
  protocol::Decoder decoder(body, Form::flexible);
  decoder.skip_tagged_fields();
  decode(response_, decoder, kFetchVersion);
  if (!decoder.ok() || decoder.remaining() > 0) return malformed("Fetch");
  if (response_.error_code != ErrorCode::NONE) {
    return failure("Fetch", positions[0].partition, protocol::name_of(response_.error_code));
  }
  Counts counts;
  std::size_t partitions = 0;
  for (const auto& topic : response_.responses) {
    for (const auto& fetched : topic.partitions) {
      const std::int32_t partition = fetched.partition_index;
      const auto index = static_cast<std::size_t>(std::int64_t{partition} - positions[0].partition);
      if (topic.topic_id != topic_.id || index >= positions.size()) return malformed("Fetch");
      if (fetched.error_code != ErrorCode::NONE)
        return failure("Fetch", partition, protocol::name_of(fetched.error_code));
      if (fetched.records) counts += TRY(consume(fetched.records->bytes, positions[index]));
      if (!is_tailing_ && positions[index].fetch_offset >= fetched.high_watermark) {
        positions[index].fetch_offset = topic_.start_offsets[static_cast<std::size_t>(partition)];
      }
      ++partitions;
    }
  }
  if (partitions != positions.size()) return malformed("Fetch");
  if (counts.batches == 0 && !is_tailing_) return failure("Fetch", positions[0].partition, "no records; produce first");
  return counts;
}

}  // namespace cordwood::bench
