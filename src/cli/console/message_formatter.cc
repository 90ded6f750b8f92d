#include "cli/console/message_formatter.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <bit>
#include <charconv>
#include <variant>

#include "base/text/base64.h"
#include "base/text/strings.h"
#include "broker/groups/group_records.h"
#include "broker/transactions/transaction_records.h"
#include "cli/console/coordinator_formatter.h"
#include "cli/console/formatter_decoder.h"
#include "command/java_text.h"
#include "protocol/wire.h"

namespace cordwood::cli {
namespace {

namespace groups = broker::groups;

constexpr std::string_view kSerializationException = "org.apache.kafka.common.errors.SerializationException";

std::optional<FormatMistake> wrong_size(std::string_view who, int size) {
  return FormatMistake{std::string(kSerializationException), fmt::format("Size of data received by {} is not {}", who, size)};
}

template <class Number>
std::optional<FormatMistake> append_integer(std::string_view who, BytesView bytes, std::string& to) {
  if (bytes.size() != sizeof(Number)) return wrong_size(who, sizeof(Number));
  to += std::to_string(load_be<Number>(bytes, 0));
  return {};
}

std::optional<FormatMistake> append_string(BytesView bytes, std::string& to) {
  to += is_utf8(as_text(bytes)) ? std::string(as_text(bytes)) : repaired_utf8(as_text(bytes));
  return {};
}

std::optional<FormatMistake> append_float(BytesView bytes, std::string& to) {
  if (bytes.size() != 4) return wrong_size("Deserializer", 4);
  to += java_float(std::bit_cast<float>(load_be<std::uint32_t>(bytes, 0)));
  return {};
}

std::optional<FormatMistake> append_double(BytesView bytes, std::string& to) {
  if (bytes.size() != 8) return wrong_size("Deserializer", 8);
  to += java_double(std::bit_cast<double>(load_be<std::uint64_t>(bytes, 0)));
  return {};
}

std::optional<FormatMistake> append_boolean(BytesView bytes, std::string& to) {
  if (bytes.size() != 1) return wrong_size("BooleanDeserializer", 1);
  auto value = static_cast<std::int8_t>(bytes[0]);
  if (value != 0 && value != 1) {
    return FormatMistake{std::string(kSerializationException), fmt::format("Unexpected byte received by BooleanDeserializer: {}", value)};
  }
  to += value == 1 ? "true" : "false";
  return {};
}

// Like Java's UUID.fromString(), this pads a short group and drops the first digits of a long one.
std::optional<FormatMistake> append_uuid(BytesView bytes, std::string& to) {
  constexpr std::size_t kMaxSize = 36;
  constexpr std::size_t kDigits[] = {8, 4, 4, 4, 12};
  const auto malformed = [] { return FormatMistake{std::string(kSerializationException), "Error parsing data into UUID"}; };
  if (bytes.size() > kMaxSize) return malformed();
  const std::vector<std::string_view> pieces = split_at(as_text(bytes), '-');
  if (pieces.size() != std::size(kDigits)) return malformed();
  for (std::size_t i = 0; i < pieces.size(); ++i) {
    const char* end = pieces[i].data() + pieces[i].size();
    std::int64_t number = 0;
    const auto parsed = std::from_chars(pieces[i].data(), end, number, 16);
    if (parsed.ec != std::errc() || parsed.ptr != end) return malformed();
    const std::int64_t mask = (std::int64_t{1} << (4 * kDigits[i])) - 1;
    to += fmt::format("{}{:0{}x}", i == 0 ? "" : "-", number & mask, kDigits[i]);
  }
  return {};
}

// Printable ASCII as it is, everything else as \xNN.
std::optional<FormatMistake> append_bytes(BytesView bytes, std::string& to) {
  for (std::byte byte : bytes) {
    char c = static_cast<char>(byte);
    if (c == '\\' || c < ' ' || c > '~') {
      to += fmt::format("\\x{:02X}", static_cast<int>(byte));
    } else {
      to += c;
    }
  }
  return {};
}

std::optional<FormatMistake> append_buffer(BytesView bytes, std::string& to) {
  to += fmt::format("java.nio.HeapByteBuffer[pos=0 lim={} cap={}]", bytes.size(), bytes.size());
  return {};
}

bool is_set(const Properties& properties, std::string_view key, bool otherwise) {
  std::string text = property(properties, key, otherwise ? "true" : "false");
  return equals_ignoring_case(trim_characters(text, " \t"), "true");
}

Result<void> read_deserializer(const Properties& properties, std::string_view key, std::optional<Deserializer>& into) {
  std::string name = property(properties, key);
  if (name.empty()) return {};
  into = Deserializer::of(name);
  if (!into) return Error{Errc::invalid, fmt::format("Unable to instantiate a deserializer from {}", name)};
  return {};
}

class DefaultFormatter final : public MessageFormatter {
 public:
  static Result<std::unique_ptr<MessageFormatter>> make(const Properties& properties,
                                                        std::unique_ptr<FormatterDecoder> decoder = nullptr) {
    auto formatter = std::make_unique<DefaultFormatter>();
    formatter->decoder_ = std::move(decoder);
    formatter->schema_ids_ = is_set(properties, "print.schema.ids", false);
    formatter->schema_id_separator_ = property(properties, "schema.id.separator", formatter->schema_id_separator_);
    formatter->timestamp_ = is_set(properties, "print.timestamp", false);
    formatter->key_ = is_set(properties, "print.key", false);
    formatter->offset_ = is_set(properties, "print.offset", false);
    formatter->partition_ = is_set(properties, "print.partition", false);
    formatter->delivery_ = is_set(properties, "print.delivery", false);
    formatter->epoch_ = is_set(properties, "print.epoch", false);
    formatter->headers_ = is_set(properties, "print.headers", false);
    formatter->value_ = is_set(properties, "print.value", true);
    formatter->key_separator_ = property(properties, "key.separator", formatter->key_separator_);
    formatter->line_separator_ = property(properties, "line.separator", formatter->line_separator_);
    formatter->headers_separator_ = property(properties, "headers.separator", formatter->headers_separator_);
    formatter->null_literal_ = property(properties, "null.literal", formatter->null_literal_);
    formatter->columns_ = formatter->timestamp_ + formatter->key_ + formatter->offset_ + formatter->partition_ + formatter->delivery_ +
                          formatter->epoch_ + formatter->headers_ + formatter->value_;
    TRY(read_deserializer(properties, "key.deserializer", formatter->key_deserializer_));
    TRY(read_deserializer(properties, "value.deserializer", formatter->value_deserializer_));
    TRY(read_deserializer(properties, "headers.deserializer", formatter->headers_deserializer_));
    return std::unique_ptr<MessageFormatter>(std::move(formatter));
  }

  std::optional<FormatMistake> write(const client::ConsumedRecord& consumed, Output& out) override {
    const record::RecordView& record = consumed.record;
    int left = columns_;
    auto separate = [&] { out.write(--left > 0 ? key_separator_ : line_separator_); };
    if (timestamp_) {
      if (record.timestamp == kNoTimestamp) {
        out.write("NO_TIMESTAMP");
      } else {
        bool appended = consumed.timestamp_type == record::TimestampType::log_append_time;
        out.print("{}:{}", appended ? "LogAppendTime" : "CreateTime", record.timestamp);
      }
      separate();
    }
    if (partition_) {
      out.print("Partition:{}", consumed.partition);
      separate();
    }
    if (offset_) {
      out.print("Offset:{}", record.offset);
      separate();
    }
    if (delivery_) {
      out.print("Delivery:{}", consumed.delivery_count ? std::to_string(*consumed.delivery_count) : "NOT_PRESENT");
      separate();
    }
    if (epoch_) {
      out.write("Epoch:NOT_PRESENT");
      separate();
    }
    if (headers_) {
      for (std::size_t i = 0; i < record.headers.size(); ++i) {
        out.print("{}{}:", i == 0 ? "" : std::string_view(headers_separator_), record.headers[i].key);
        if (auto mistake = write_field(headers_deserializer_, record.headers[i].value, out)) return mistake;
      }
      if (record.headers.empty()) out.write("NO_HEADERS");
      separate();
    }
    if (key_) {
      if (auto mistake = write_part(consumed, decoding::Part::key, out)) return mistake;
      separate();
    }
    if (value_) {
      if (auto mistake = write_part(consumed, decoding::Part::value, out)) return mistake;
      out.write(line_separator_);
    }
    return {};
  }

  void use_cluster(const client::ClusterOptions& cluster) override {
    if (decoder_) decoder_->use_cluster(cluster);
  }

 private:
  // As in Confluent's formatters, a deserializer replaces decoding, and is not applied to a null.
  std::optional<FormatMistake> write_part(const client::ConsumedRecord& consumed, decoding::Part part, Output& out) {
    const bool is_key = part == decoding::Part::key;
    const std::optional<Deserializer>& deserializer = is_key ? key_deserializer_ : value_deserializer_;
    const std::optional<BytesView>& stored = is_key ? consumed.record.key : consumed.record.value;
    if (!decoder_) return write_field(deserializer, stored, out);
    if (deserializer) return write_field(stored ? deserializer : std::nullopt, stored, out);
    const FormatterDecoder::Decoded& decoded = decoder_->decode(consumed, part);
    out.write(decoded.json.empty() ? stored.value_or(as_bytes(null_literal_)) : as_bytes(decoded.json));
    if (schema_ids_) {
      out.write(schema_id_separator_);
      out.write(decoded.schema_id ? decoding::schema_id_text(*decoded.schema_id) : null_literal_);
    }
    return {};
  }

  // A null is printed by its literal, and what Java does with it comes first: the literal itself is deserialized.
  std::optional<FormatMistake> write_field(const std::optional<Deserializer>& deserializer, const std::optional<BytesView>& field,
                                           Output& out) {
    BytesView bytes = field.value_or(as_bytes(null_literal_));
    if (!deserializer) {
      out.write(bytes);
      return {};
    }
    text_.clear();
    if (auto mistake = deserializer->append(bytes, text_)) return mistake;
    out.write(text_);
    return {};
  }

  bool timestamp_ = false;
  bool key_ = false;
  bool offset_ = false;
  bool partition_ = false;
  bool delivery_ = false;
  bool epoch_ = false;
  bool headers_ = false;
  bool value_ = true;
  int columns_ = 1;
  std::string key_separator_ = "\t";
  std::string line_separator_ = "\n";
  std::string headers_separator_ = ",";
  std::string null_literal_ = "null";
  std::optional<Deserializer> key_deserializer_;
  std::optional<Deserializer> value_deserializer_;
  std::optional<Deserializer> headers_deserializer_;
  std::unique_ptr<FormatterDecoder> decoder_;  // null in Kafka's own formatter
  bool schema_ids_ = false;
  std::string schema_id_separator_ = "\t";
  std::string text_;
};

class JsonFormatter final : public MessageFormatter {
 public:
  static Result<std::unique_ptr<MessageFormatter>> make(const Properties& properties,
                                                        std::unique_ptr<FormatterDecoder> decoder = nullptr) {
    auto formatter = std::make_unique<JsonFormatter>();
    formatter->decoder_ = std::move(decoder);
    TRY(read_deserializer(properties, "key.deserializer", formatter->key_deserializer_));
    TRY(read_deserializer(properties, "value.deserializer", formatter->value_deserializer_));
    return std::unique_ptr<MessageFormatter>(std::move(formatter));
  }

  std::optional<FormatMistake> write(const client::ConsumedRecord& consumed, Output& out) override {
    const record::RecordView& record = consumed.record;
    line_ = "{\"topic\":";
    append_jackson_string(line_, consumed.topic);
    const bool appended = consumed.timestamp_type == record::TimestampType::log_append_time;
    fmt::format_to(std::back_inserter(line_), ",\"partition\":{},\"offset\":{},\"timestamp\":{},\"timestampType\":\"{}\",\"headers\":[",
                   consumed.partition, record.offset, record.timestamp, appended ? "LogAppendTime" : "CreateTime");
    for (std::size_t i = 0; i < record.headers.size(); ++i) {
      line_ += i == 0 ? "{\"key\":" : ",{\"key\":";
      append_jackson_string(line_, repaired_utf8(record.headers[i].key));
      (void)append_field("value", record.headers[i].value, {});
      line_ += '}';
    }
    line_ += ']';
    if (consumed.delivery_count) fmt::format_to(std::back_inserter(line_), ",\"deliveryCount\":{}", *consumed.delivery_count);
    if (auto mistake = append_part(consumed, decoding::Part::key)) return mistake;
    if (auto mistake = append_part(consumed, decoding::Part::value)) return mistake;
    line_ += "}\n";
    out.write(line_);
    return {};
  }

  void use_cluster(const client::ClusterOptions& cluster) override {
    if (decoder_) decoder_->use_cluster(cluster);
  }

 private:
  std::optional<FormatMistake> append_part(const client::ConsumedRecord& consumed, decoding::Part part) {
    const bool is_key = part == decoding::Part::key;
    const std::optional<Deserializer>& deserializer = is_key ? key_deserializer_ : value_deserializer_;
    const std::optional<BytesView>& stored = is_key ? consumed.record.key : consumed.record.value;
    const std::string_view name = decoding::part_name(part);
    if (!decoder_ || deserializer) return append_field(name, stored, deserializer);
    const FormatterDecoder::Decoded& decoded = decoder_->decode(consumed, part);
    if (decoded.json.empty()) {
      (void)append_field(name, stored, {});
    } else {
      line_ += fmt::format(",\"{}\":{}", name, decoded.json);
    }
    if (decoded.schema_id) {
      const std::string id = decoding::schema_id_text(*decoded.schema_id);
      line_ += std::holds_alternative<Uuid>(*decoded.schema_id) ? fmt::format(",\"{}_schema_guid\":\"{}\"", name, id)
                                                                : fmt::format(",\"{}_schema_id\":{}", name, id);
    }
    if (!decoded.error.empty()) {
      line_ += fmt::format(",\"{}_error\":", name);
      append_jackson_string(line_, repaired_utf8(decoded.error));
    }
    return {};
  }

  std::optional<FormatMistake> append_field(std::string_view name, const std::optional<BytesView>& field, const std::optional<Deserializer>& deserializer) {
    if (!field) {
      line_ += fmt::format(",\"{}\":null", name);
      return {};
    }
    text_.clear();
    if (deserializer) {
      if (auto mistake = deserializer->append(*field, text_)) return mistake;
    } else if (!is_utf8(as_text(*field))) {
      line_ += fmt::format(",\"{}_base64\":\"{}\"", name, to_base64(*field));
      return {};
    } else {
      text_ = as_text(*field);
    }
    line_ += fmt::format(",\"{}\":", name);
    append_jackson_string(line_, text_);
    return {};
  }

  std::optional<Deserializer> key_deserializer_;
  std::optional<Deserializer> value_deserializer_;
  std::unique_ptr<FormatterDecoder> decoder_;  // may be null
  std::string line_;
  std::string text_;
};

class SilentFormatter final : public MessageFormatter {
 public:
  std::optional<FormatMistake> write(const client::ConsumedRecord&, Output&) override { return {}; }
};

std::string jackson_string(std::string_view text) {
  std::string json;
  append_jackson_string(json, text);
  return json;
}
std::string quoted_or_null(const std::optional<std::string>& text) { return text ? jackson_string(*text) : "null"; }

class OffsetsFormatter final : public CoordinatorFormatter {
  std::optional<std::string> key_of(std::int16_t type, protocol::Decoder& decoder) const override {
    if (type != 0 && type != 1) return {};
    groups::OffsetCommitKey key;
    decode(key, decoder, 0);
    return fmt::format("{{\"group\":{},\"topic\":{},\"partition\":{}}}", jackson_string(key.group), jackson_string(key.topic), key.partition);
  }
  std::optional<std::string> value_of(std::int16_t, std::int16_t version, BytesView bytes) const override {
    using Value = groups::OffsetCommitValue;
    if (version < Value::kMinVersion || version > Value::kMaxVersion) return std::string(kUnknown);
    auto value = read<Value>(version, bytes);
    if (!value) return {};
    std::string json = fmt::format("{{\"offset\":{}", value->offset);
    if (version >= 3) json += fmt::format(",\"leaderEpoch\":{}", value->leader_epoch);
    json += fmt::format(",\"metadata\":{},\"commitTimestamp\":{}", jackson_string(value->metadata), value->commit_timestamp);
    if (version == 1) json += fmt::format(",\"expireTimestamp\":{}", value->expire_timestamp);
    if (version >= 4 && value->topic_id != Uuid{}) json += fmt::format(",\"topicId\":\"{}\"", value->topic_id.to_string());
    return json + "}";
  }
};

class GroupMetadataFormatter final : public CoordinatorFormatter {
  std::optional<std::string> key_of(std::int16_t type, protocol::Decoder& decoder) const override {
    if (type != groups::GroupMetadataKey::kRecordId) return {};
    groups::GroupMetadataKey key;
    decode(key, decoder, 0);
    return fmt::format("{{\"group\":{}}}", jackson_string(key.group));
  }
  std::optional<std::string> value_of(std::int16_t, std::int16_t version, BytesView bytes) const override {
    using Value = groups::GroupMetadataValue;
    if (version < Value::kMinVersion || version > Value::kMaxVersion) return std::string(kUnknown);
    auto value = read<Value>(version, bytes);
    if (!value) return {};
    std::vector<std::string> members;
    for (const Value::Member& member : value->members) {
      std::string json = fmt::format("{{\"memberId\":{}", jackson_string(member.member_id));
      if (version >= 3) json += fmt::format(",\"groupInstanceId\":{}", quoted_or_null(member.group_instance_id));
      json += fmt::format(",\"clientId\":{},\"clientHost\":{}", jackson_string(member.client_id), jackson_string(member.client_host));
      if (version >= 1) json += fmt::format(",\"rebalanceTimeout\":{}", member.rebalance_timeout);
      json += fmt::format(",\"sessionTimeout\":{},\"subscription\":\"{}\",\"assignment\":\"{}\"}}", member.session_timeout,
                          to_base64(member.subscription), to_base64(member.assignment));
      members.push_back(std::move(json));
    }
    std::string json = fmt::format("{{\"protocolType\":{},\"generation\":{},\"protocol\":{},\"leader\":{}", jackson_string(value->protocol_type),
                                   value->generation, quoted_or_null(value->protocol), quoted_or_null(value->leader));
    if (version >= 2) json += fmt::format(",\"currentStateTimestamp\":{}", value->current_state_timestamp);
    return json + fmt::format(",\"members\":[{}]}}", fmt::join(members, ","));
  }
};

// The records of __transaction_state.
class TransactionLogFormatter final : public CoordinatorFormatter {
  using Value = broker::transactions::TransactionLogValue;

  static std::string status_name(std::int8_t status) {
    constexpr const char* kNames[] = {"Empty",          "Ongoing",       "PrepareCommit", "PrepareAbort",
                                      "CompleteCommit", "CompleteAbort", "Dead",          "PrepareEpochFence"};
    return status >= 0 && status < std::ssize(kNames) ? kNames[status] : std::to_string(status);
  }
  static std::string partitions_json(const Value& value) {
    if (!value.transaction_partitions) return "null";
    std::vector<std::string> topics;
    for (const auto& topic : *value.transaction_partitions) {
      topics.push_back(fmt::format("{{\"topic\":{},\"partitionIds\":[{}]}}", jackson_string(topic.topic), fmt::join(topic.partition_ids, ",")));
    }
    return fmt::format("[{}]", fmt::join(topics, ","));
  }

  std::optional<std::string> key_of(std::int16_t type, protocol::Decoder& decoder) const override {
    if (type != broker::transactions::TransactionLogKey::kRecordId) return {};
    broker::transactions::TransactionLogKey key;
    decode(key, decoder, 0);
    return fmt::format("{{\"transactionalId\":{}}}", jackson_string(key.transactional_id));
  }
  std::optional<std::string> value_of(std::int16_t, std::int16_t version, BytesView bytes) const override {
    if (version < Value::kMinVersion || version > Value::kMaxVersion) return std::string(kUnknown);
    auto value = read<Value>(version, bytes);
    if (!value) return {};
    // Kafka leaves out a tagged field that has its default value.
    const auto tagged = [](std::string_view name, std::int64_t number, std::int64_t absent) {
      return number == absent ? std::string() : fmt::format(",\"{}\":{}", name, number);
    };
    return fmt::format(
        "{{\"producerId\":{}{}{},\"producerEpoch\":{}{},\"transactionTimeoutMs\":{},\"transactionStatus\":\"{}\","
        "\"transactionPartitions\":{},\"transactionLastUpdateTimestampMs\":{},\"transactionStartTimestampMs\":{}{}}}",
        value->producer_id, tagged("previousProducerId", value->previous_producer_id, -1),
        tagged("nextProducerId", value->next_producer_id, -1), value->producer_epoch,
        tagged("nextProducerEpoch", value->next_producer_epoch, -1), value->transaction_timeout_ms,
        status_name(value->transaction_status), partitions_json(*value), value->transaction_last_update_timestamp_ms,
        value->transaction_start_timestamp_ms, tagged("clientTransactionVersion", value->client_transaction_version, 0));
  }
};

}  // namespace

std::optional<FormatMistake> CoordinatorFormatter::write(const client::ConsumedRecord& consumed, Output& out) {
  const record::RecordView& record = consumed.record;
  if (!record.key || record.key->size() < 2) return {};
  ByteReader prefix(*record.key);
  std::int16_t type = prefix.i16();
  auto could_not = [&](std::string_view why) {
    return FormatMistake{"java.lang.RuntimeException", fmt::format("Could not read record at offset {} due to: {}", record.offset, why)};
  };
  protocol::Decoder key(prefix.rest(), protocol::Form::classic);
  std::optional<std::string> key_json = key_of(type, key);
  if (!key_json) return {};
  if (!key.ok()) return could_not("the key cannot be parsed");
  std::string value_json = "null";
  if (record.value) {
    ByteReader value_prefix(*record.value);
    std::int16_t version = value_prefix.i16();
    if (!value_prefix.ok()) return could_not("the value cannot be parsed");
    auto data = value_of(type, version, value_prefix.rest());
    if (!data) return could_not("the value cannot be parsed");
    value_json = fmt::format("{{\"version\":{},\"data\":{}}}", version, *data);
  }
  out.print("{{\"key\":{{\"type\":{},\"data\":{}}},\"value\":{}}}", type, *key_json, value_json);
  return {};
}

std::optional<Deserializer> Deserializer::of(std::string_view java_class) {
  constexpr std::string_view kPackage = "org.apache.kafka.common.serialization.";
  if (!java_class.starts_with(kPackage)) return {};
  std::string_view name = java_class.substr(kPackage.size());
  if (name == "StringDeserializer") return Deserializer(append_string);
  if (name == "LongDeserializer") {
    return Deserializer([](BytesView bytes, std::string& to) { return append_integer<std::int64_t>("LongDeserializer", bytes, to); });
  }
  if (name == "IntegerDeserializer") {
    return Deserializer([](BytesView bytes, std::string& to) { return append_integer<std::int32_t>("IntegerDeserializer", bytes, to); });
  }
  if (name == "ShortDeserializer") {
    return Deserializer([](BytesView bytes, std::string& to) { return append_integer<std::int16_t>("ShortDeserializer", bytes, to); });
  }
  if (name == "FloatDeserializer") return Deserializer(append_float);
  if (name == "DoubleDeserializer") return Deserializer(append_double);
  if (name == "BooleanDeserializer") return Deserializer(append_boolean);
  if (name == "UUIDDeserializer") return Deserializer(append_uuid);
  if (name == "BytesDeserializer" || name == "ByteArrayDeserializer") return Deserializer(append_bytes);
  if (name == "ByteBufferDeserializer") return Deserializer(append_buffer);
  return {};
}

Result<std::unique_ptr<MessageFormatter>> make_formatter(std::string_view java_class, const Properties& properties) {
  constexpr std::string_view kPackage = "org.apache.kafka.tools.consumer.";
  std::string_view name = java_class.starts_with(kPackage) ? java_class.substr(kPackage.size()) : std::string_view();
  std::unique_ptr<MessageFormatter> formatter;
  if (name == "DefaultMessageFormatter" || name == "LoggingMessageFormatter") return DefaultFormatter::make(properties);
  if (name == "NoOpMessageFormatter") formatter = std::make_unique<SilentFormatter>();
  if (name == "OffsetsMessageFormatter") formatter = std::make_unique<OffsetsFormatter>();
  if (name == "GroupMetadataMessageFormatter") formatter = std::make_unique<GroupMetadataFormatter>();
  if (name == "TransactionLogMessageFormatter") formatter = std::make_unique<TransactionLogFormatter>();
  if (name == "ShareGroupMessageFormatter") formatter = make_share_group_formatter();
  if (name == "group.share.ShareGroupStateMessageFormatter") formatter = make_share_state_formatter();
  if (formatter == nullptr) return Error{Errc::not_found, std::string(java_class)};
  return formatter;
}

Result<std::unique_ptr<MessageFormatter>> make_json_formatter(const Properties& properties) { return JsonFormatter::make(properties); }

Result<std::unique_ptr<MessageFormatter>> make_chosen_formatter(const Options& options, Properties properties,
                                                                Session& session) {
  for (const std::string_view key : {"key.deserializer", "value.deserializer", "headers.deserializer"}) {
    const std::string name = property(properties, key);
    if (name.empty() || Deserializer::of(name)) continue;
    log_line(session, Level::error, fmt::format("Unable to instantiate a deserializer from {}", name));
    session.err.print("java.lang.ClassNotFoundException: {}\n", name);
    properties.emplace_back(key, "");
  }
  const std::string name = options.has("formatter") ? options.values("formatter").back() : std::string(kDefaultFormatter);
  if (is_decoding_formatter(name)) {
    std::unique_ptr<FormatterDecoder> decoder = TRY(FormatterDecoder::open(properties, session));
    if (options.has("json")) return JsonFormatter::make(properties, std::move(decoder));
    return DefaultFormatter::make(properties, std::move(decoder));
  }
  if (options.has("json")) return make_json_formatter(properties);
  return make_formatter(name, properties);
}

}  // namespace cordwood::cli
