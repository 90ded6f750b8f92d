#include "decoding/recognition.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "base/text/utf8.h"
#include "decoding/framing.h"
#include "decoding/limits.h"
#include "decoding/protobuf/protobuf.h"
#include "decoding/values/json_reader.h"
#include "decoding/values/json_writer.h"

namespace cordwood::decoding {
namespace {

bool is_plain_text(std::string_view text) {
  const auto is_binary = [](unsigned char c) { return c < ' ' && c != '\t' && c != '\n' && c != '\r' && c != 0x1B; };
  return std::ranges::none_of(text, is_binary) && is_utf8(text);
}

bool starts_json_container_or_string(std::string_view text) {
  const std::size_t start = text.find_first_not_of(" \t\r\n");
  return start != std::string_view::npos && std::string_view("{[\"").contains(text[start]);
}

Outcome decoded_as(Format format) {
  return {.status = Status::decoded, .format = format};
}

Outcome failed_as(Format format, std::string reason) {
  return {.status = Status::failed, .format = format, .reason = std::move(reason)};
}

Outcome shown_by_field_number(std::string reason) {
  return {.status = Status::by_field_number, .format = Format::protobuf, .reason = std::move(reason)};
}

Outcome mismatch_with(std::string_view schema, Format format, const Error& error) {
  const std::string_view verb = error.code == Errc::limit ? "cannot be read with" : "does not match";
  return failed_as(format, fmt::format("the payload {} {}: {}", verb, schema, error.what));
}

// The attempts to read one key or value. A failed attempt leaves the sink without events.
class Recognition {
 public:
  Recognition(BytesView bytes, PartSchemas& schemas, ValueSink& sink) : bytes_(bytes), schemas_(schemas), sink_(sink) {}

  Outcome run(std::span<const record::HeaderView> headers) {
    const Format format = schemas_.format();
    if (bytes_.size() > kMaxPayloadBytes) {
      return failed_as(format, fmt::format("the payload is larger than the limit of {} MiB", kMaxPayloadBytes >> 20));
    }
    if (is_primitive(format)) {
      const Result<void> read = read_primitive(format, bytes_, sink_);
      return read ? decoded_as(format) : failed_as(format, read.error().what);
    }
    const std::optional<Frame> frame = find_frame(bytes_, headers, schemas_.part());
    // Unframed Avro often starts with a zero byte, so the schema file is tried before the frame. But a frame's five
    // bytes can pass as empty fields and a length, so the frame wins if the payload after it fits too.
    if (const CompiledSchema* bound = schemas_.bound(); bound != nullptr && !(frame && frame->header_rest)) {
      const Result<void> read = attempt(bound->reader->read(bytes_, sink_));
      if (read && !(frame && fits(*frame, *bound))) return decoded_as(bound->format);
      if (!frame) return mismatch_with("its schema file", bound->format, read.error());
      sink_.reset();
    }
    Outcome outcome = frame ? read_framed(*frame) : read_unframed();
    const bool lacks_schema = outcome.status != Status::decoded && outcome.status != Status::text;
    if (const Error* error = schemas_.bound_error(); error != nullptr && lacks_schema) {
      if (outcome.status == Status::unrecognized) outcome.status = Status::failed;
      outcome.reason = "the schema file cannot be used: " + error->what;
    }
    return outcome;
  }

 private:
  Result<void> attempt(Result<void> read) {
    if (!read) sink_.reset();
    return read;
  }

  bool may_be(Format format) const { return schemas_.format() == format || schemas_.format() == Format::automatic; }

  Outcome read_framed(const Frame& frame) {
    const Result<CompiledSchema>& schema = schemas_.find(frame.id);
    Outcome outcome = schema ? read_with_schema(frame, *schema) : read_without_schema(frame, schema.error());
    outcome.schema_id = frame.id;
    if (outcome.reason.empty() || frame.header_rest || bytes_.size() != sizeof(std::int64_t)) return outcome;

    // A long starts with a zero byte too. As a key it is more common than a framed payload of three bytes.
    outcome.reason += fmt::format("; these 8 bytes may be the number {}, which the format long shows",
                                  load_be<std::int64_t>(bytes_, 0));
    const bool is_source_down = !schema && schema.error().code == Errc::io;
    if (outcome.status == Status::failed && schemas_.part() == Part::key && !is_source_down) {
      outcome.status = Status::unrecognized;
    }
    return outcome;
  }

  Outcome read_with_schema(const Frame& frame, const CompiledSchema& schema) {
    const Result<void> read = attempt(read_payload(frame, schema, sink_));
    if (read) return decoded_as(schema.format);
    return mismatch_with("schema " + schema_id_text(frame.id), schema.format, read.error());
  }

  static bool fits(const Frame& frame, const CompiledSchema& schema) {
    std::string discarded;
    JsonWriter checker(discarded, 0);
    return read_payload(frame, schema, checker).has_value();
  }

  static Result<void> read_payload(const Frame& frame, const CompiledSchema& schema, ValueSink& sink) {
    if (schema.format == Format::protobuf) {
      const ProtobufFrame protobuf = TRY(ProtobufFrame::parse(frame));
      const PayloadReader* reader = schema.reader.get();
      if (schema.messages) reader = TRY(schema.messages->message_at(protobuf.indexes()));
      return reader->read(protobuf.message(), sink);
    }
    Result<void> read = schema.reader->read(frame.payload, sink);
    if (read || !schema.is_avro_bytes) return read;
    // For the schema "bytes", Confluent's serializers leave out the length, while Avro's own encoder writes it.
    sink.reset();
    sink.bytes(frame.payload);
    return {};
  }

  Outcome read_without_schema(const Frame& frame, const Error& cause) {
    std::string reason = cause.what;
    if (const CompiledSchema* bound = schemas_.bound()) {
      const Result<void> read = attempt(read_payload(frame, *bound, sink_));
      if (read) return decoded_as(bound->format);
      reason += "; " + mismatch_with("its schema file", bound->format, read.error()).reason;
    }
    // A single digit is also a small number in Avro, and a single zero byte an empty Protobuf message.
    const bool is_telling = frame.payload.size() > 1 || schemas_.format() != Format::automatic;
    // The length of an Avro string can look like a blank, and its digits like a number.
    const std::string_view text = as_text(frame.payload);
    const bool is_padded = text.find_first_of(" \n") == 0 && !starts_json_container_or_string(text);
    if (schemas_.format() == Format::json || (is_telling && !is_padded && may_be(Format::json))) {
      const Result<void> read = attempt(read_json(text, sink_));
      if (read) return {.status = Status::decoded, .format = Format::json, .reason = std::move(reason)};
      if (read.error().code == Errc::limit) return failed_as(Format::json, reason + "; " + read.error().what);
    }
    if (is_telling && may_be(Format::protobuf)) {
      const Result<ProtobufFrame> protobuf = ProtobufFrame::parse(frame);
      if (protobuf && (!protobuf->message().empty() || schemas_.format() == Format::protobuf) &&
          attempt(read_protobuf_by_field_number(protobuf->message(), sink_))) {
        return shown_by_field_number(std::move(reason));
      }
    }
    return failed_as(schemas_.format(), std::move(reason));
  }

  Outcome read_unframed() {
    constexpr std::string_view kNoSchema = "there is no schema id and no schema file";
    switch (schemas_.format()) {
      case Format::avro:
        return failed_as(Format::avro, std::string(kNoSchema));
      case Format::protobuf: {
        const Result<void> read = attempt(read_protobuf_by_field_number(bytes_, sink_));
        return read ? shown_by_field_number(std::string(kNoSchema)) : failed_as(Format::protobuf, read.error().what);
      }
      case Format::json: {
        const Result<void> read = attempt(read_json(text_without_mark(), sink_));
        return read ? decoded_as(Format::json) : failed_as(Format::json, read.error().what);
      }
      default:
        return guess_unframed();
    }
  }

  Outcome guess_unframed() {
    const std::string_view text = text_without_mark();
    // Text such as 17 or true stays text, as StringSerializer wrote it.
    if (starts_json_container_or_string(text)) {
      const Result<void> read = attempt(read_json(text, sink_));
      if (read) return decoded_as(Format::json);
      if (read.error().code == Errc::limit) return failed_as(Format::json, read.error().what);
      // Log lines start with a bracket or a quote too, but hardly with a brace.
      if (text.starts_with('{') || text.starts_with("[{")) {
        return {.status = Status::unrecognized, .reason = read.error().what};
      }
    }
    if (is_plain_text(text)) return {.status = Status::text};
    // Binary keys are mostly numbers or hashes, and some of those would pass as Protobuf.
    if (schemas_.part() == Part::value && attempt(read_protobuf_by_field_number(bytes_, sink_))) {
      return shown_by_field_number("the bytes look like Protobuf, but there is no schema id and no schema file");
    }
    return {.status = Status::unrecognized,
            .reason = "the bytes are not text and have no schema id; choose a format or a schema file"};
  }

  std::string_view text_without_mark() const {
    constexpr std::string_view kByteOrderMark = "\xEF\xBB\xBF";
    const std::string_view text = as_text(bytes_);
    return text.starts_with(kByteOrderMark) ? text.substr(kByteOrderMark.size()) : text;
  }

  BytesView bytes_;
  PartSchemas& schemas_;
  ValueSink& sink_;
};

}  // namespace

Outcome recognize_and_read(BytesView bytes, std::span<const record::HeaderView> headers, PartSchemas& schemas,
                           ValueSink& sink) {
  return Recognition(bytes, schemas, sink).run(headers);
}

}  // namespace cordwood::decoding
