// A decoder on an in-memory file system, with a registry's topic that the test fills.
#pragma once

#include <fmt/format.h>

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/text/json_string.h"
#include "decoding/decoder.h"
#include "io/memory_file_system.h"

namespace cordwood::decoding {

using TestProperties = std::map<std::string, std::string>;

inline Result<DecodingSettings> parse_test_settings(const TestProperties& properties, std::string_view prefix = {}) {
  security::Settings settings;
  for (const auto& [key, value] : properties) settings.set(key, value);
  return DecodingSettings::parse(settings, prefix);
}

inline std::string avro_long(std::int64_t value) {
  ByteWriter writer;
  writer.varlong(value);
  return std::string(as_text(writer.view()));
}

inline std::string avro_string(std::string_view text) {
  return avro_long(std::ssize(text)) + std::string(text);
}

inline std::string framed(std::int32_t id, std::string_view payload) {
  ByteWriter writer;
  writer.u8(0);
  writer.i32(id);
  writer.text(payload);
  return std::string(as_text(writer.view()));
}

inline std::string json_quoted(std::string_view text) {
  std::string json;
  append_json_string(json, text, JsonStyle::http);
  return json;
}

struct TestDecoded : Outcome {
  std::string json;
};

class TestDecoder {
 public:
  explicit TestDecoder(const TestProperties& properties = {})
      : decoder(parse_test_settings(properties).value(), {fs, clock, logger},
                [this](SchemaRecordSink& sink) { return feed(sink); }) {}

  void write_file(const std::string& path, std::string_view text) {
    fs.create_directories(std::string(io::parent_of(path))).value();
    io::write_file_atomically(fs, path, as_bytes(text)).value();
  }

  void add_record(std::optional<std::string> key, std::optional<std::string> value) {
    records_.emplace_back(std::move(key), std::move(value));
  }

  static std::string schema_key(std::string_view subject, int version) {
    return fmt::format(R"({{"keytype":"SCHEMA","subject":"{}","version":{},"magic":1}})", subject, version);
  }

  // `more` is empty, or further members with a leading comma.
  void add_schema(int id, std::string_view subject, int version, std::string_view schema, std::string_view more = {}) {
    add_record(schema_key(subject, version), fmt::format(R"({{"subject":"{}","version":{},"id":{},"schema":{}{}}})",
                                                         subject, version, id, json_quoted(schema), more));
  }

  // Each call uses a new session, as a request to the inspector does.
  TestDecoded decode(const RecordData& record, Part part, FormatChoice formats = {}) const {
    TestDecoded decoded;
    static_cast<Outcome&>(decoded) = DecoderSession(decoder, formats).append_json(record, part, decoded.json);
    return decoded;
  }
  TestDecoded value(std::string_view bytes, std::string_view topic = "t") const {
    return decode({.topic = topic, .value = as_bytes(bytes)}, Part::value);
  }
  TestDecoded key(std::string_view bytes, Format format = Format::automatic) const {
    return decode({.topic = "t", .key = as_bytes(bytes)}, Part::key, {.key = format});
  }

  io::MemFileSystem fs;
  ManualClock clock;
  MemoryLogger logger;
  Decoder decoder;
  int feed_calls = 0;
  std::optional<Error> feed_error;

 private:
  Result<void> feed(SchemaRecordSink& sink) {
    ++feed_calls;
    if (feed_error) return *feed_error;
    const auto view = [](const std::optional<std::string>& text) {
      return text ? std::optional(as_bytes(*text)) : std::nullopt;
    };
    for (const auto& [record_key, record_value] : std::exchange(records_, {})) {
      sink.add(view(record_key), view(record_value));
    }
    return {};
  }

  std::vector<std::pair<std::optional<std::string>, std::optional<std::string>>> records_;
};

}  // namespace cordwood::decoding
