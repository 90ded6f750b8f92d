#include "clients.h"

#include <fmt/format.h>

#include "base/clock.h"
#include "base/random.h"
#include "protocol/messages/produce.h"
#include "record/builder.h"

namespace cordwood::bench {
namespace {

using protocol::ErrorCode;
using protocol::Form;

constexpr std::string_view kClientId = "broker-load";
constexpr std::int64_t kMaxPrebuiltBytes = std::int64_t{2} << 30;
// The defaults of Java's clients.
constexpr std::int32_t kProduceTimeoutMs = 30'000;
constexpr std::int32_t kFetchMaxWaitMs = 500;
constexpr std::int32_t kFetchMaxBytes = 50 << 20;

template <class Message>
ByteVector encode_rest(const Message& message, std::int16_t version) {
  protocol::Encoder encoder(Form::flexible);
  encoder.i16(kClientId.size());
  encoder.raw(as_bytes(kClientId));
  encoder.uvarint(0);  // the header's tagged fields
  encode(message, encoder, version);
  return encoder.take_bytes();
}

ByteVector make_batch(const Options& options) {
  SeededRandom random(1);
  record::BatchBuilder builder({});
  ByteVector value(static_cast<std::size_t>(options.record_bytes));
  const TimestampMs now = SystemClock().now();
  for (std::int64_t i = 0; i < options.records_per_batch; ++i) {
    for (std::byte& byte : value) byte = static_cast<std::byte>(random.next());
    builder.add(now, {}, BytesView(value));
  }
  return builder.build();
}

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

Result<std::vector<PartitionGroup>> make_groups(const Options& options, const Topic& topic) {
  const ByteVector batch = options.mode == Mode::fetch ? ByteVector() : make_batch(options);
  if (std::ssize(batch) * topic.partitions() > kMaxPrebuiltBytes) {
    return Error{Errc::limit, "one batch for each partition exceeds 2 GiB; use smaller batches or fewer partitions"};
  }
  std::vector<PartitionGroup> groups;
  for (std::int64_t first = 0; first < topic.partitions(); first += options.partitions_per_request) {
    const std::int64_t count = std::min(options.partitions_per_request, topic.partitions() - first);
    PartitionGroup& group = groups.emplace_back();
    group.first = static_cast<std::int32_t>(first);
    group.count = static_cast<std::int32_t>(count);
    if (batch.empty()) continue;
    protocol::ProduceRequest request{
        .acks = -1, .timeout_ms = kProduceTimeoutMs, .topic_data = {{.topic_id = topic.id}}};
    for (std::int32_t i = 0; i < group.count; ++i) {
      request.topic_data[0].partition_data.push_back({group.first + i, protocol::Records{batch, {}}});
    }
    group.produce_request = encode_rest(request, kProduceVersion);
    group.produced = {count, count * options.records_per_batch, count * std::ssize(batch)};
  }
  return groups;
}

Producer::Producer(const Topic& topic, const std::vector<const PartitionGroup*>& groups) : topic_id_(topic.id) {
  for (const PartitionGroup* group : groups) {
    const auto first = topic.end_offsets.begin() + group->first;
    targets_.push_back({group, {first, first + group->count}});
  }
}

Request Producer::request(std::int64_t sequence) {
  return {protocol::ProduceRequest::kApiKey, kProduceVersion, element_for(targets_, sequence).group->produce_request};
}

// Reads the fields in place. Decoding into a ProduceResponse would allocate for each of a million responses per second.
Result<Counts> Producer::check(std::int64_t sequence, BytesView body) {
  auto& [group, min_offsets] = element_for(targets_, sequence);
  protocol::Decoder decoder(body, Form::flexible);
  decoder.skip_tagged_fields();
  if (decoder.array_count() != 1 || decoder.uuid() != topic_id_ || decoder.array_count() != group->count) {
    return malformed("Produce");
  }
  for (std::int32_t i = 0; i < group->count; ++i) {
    const std::int32_t partition = decoder.i32();
    const auto error = static_cast<ErrorCode>(decoder.i16());
    const std::int64_t base_offset = decoder.i64();
    if (!decoder.ok() || partition < group->first || partition >= group->first + group->count) {
      return malformed("Produce");
    }
    if (error != ErrorCode::NONE) return failure("Produce", partition, protocol::name_of(error));
    std::int64_t& min_offset = min_offsets[static_cast<std::size_t>(partition - group->first)];
    if (base_offset < min_offset) {
      return failure("Produce", partition, fmt::format("offset {} was assigned before", base_offset));
    }
    min_offset = base_offset + group->produced.records / group->count;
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
  return group->produced;
}

Consumer::Consumer(const Options& options, const Topic& topic, const std::vector<const PartitionGroup*>& groups)
    : topic_(topic), is_tailing_(options.mode == Mode::latency) {
  const std::vector<std::int64_t>& offsets = is_tailing_ ? topic.end_offsets : topic.start_offsets;
  for (const PartitionGroup* group : groups) {
    requests_.push_back({.max_wait_ms = kFetchMaxWaitMs,
                         .min_bytes = 1,
                         .max_bytes = kFetchMaxBytes,
                         .topics = {{.topic_id = topic.id}}});
    for (std::int32_t partition = group->first; partition < group->first + group->count; ++partition) {
      requests_.back().topics[0].partitions.push_back(
          {.partition = partition,
           .fetch_offset = offsets[static_cast<std::size_t>(partition)],
           .partition_max_bytes = static_cast<std::int32_t>(options.fetch_bytes)});
    }
  }
}

Request Consumer::request(std::int64_t sequence) {
  encoded_ = encode_rest(element_for(requests_, sequence), kFetchVersion);
  return {protocol::FetchRequest::kApiKey, kFetchVersion, encoded_};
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
