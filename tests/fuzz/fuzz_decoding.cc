// Fuzz entry point: a record, the schemas that it names and a field filter, through the whole decoding library.
//
// The input has these parts, separated by "\n--\n":
//   a condition on a field, such as customer.id=17
//   the value of a record, which is also its key
//   any number of schemas, which get the ids from 1 on. A schema that starts with "syntax" is Protobuf, and any other
//   is Avro. A part that starts with {"keytype" is a record of _schemas instead, with its value on the second line.
#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/text/utf8.h"
#include "decoding/decoder.h"
#include "decoding/search/field_filter.h"
#include "decoding/search/text_search.h"
#include "decoding/values/json_reader.h"
#include "decoding/values/json_writer.h"
#include "io/memory_file_system.h"

using namespace cordwood;
using namespace cordwood::decoding;

namespace {

std::vector<std::string_view> split_parts(std::string_view input) {
  constexpr std::string_view kSeparator = "\n--\n";
  std::vector<std::string_view> parts;
  for (std::size_t end = input.find(kSeparator); end != std::string_view::npos; end = input.find(kSeparator)) {
    parts.push_back(input.substr(0, end));
    input.remove_prefix(end + kSeparator.size());
  }
  parts.push_back(input);
  return parts;
}

void add_schema(std::size_t id, std::string_view text, SchemaRecordSink& sink) {
  if (text.starts_with(R"({"keytype")")) {
    const std::size_t end = text.find('\n');
    if (end == std::string_view::npos) return sink.add(as_bytes(text), std::nullopt);
    return sink.add(as_bytes(text.substr(0, end)), as_bytes(text.substr(end + 1)));
  }
  const std::string name = fmt::format(R"("subject":"s{}","version":1)", id);
  const std::string_view type = text.starts_with("syntax") ? "PROTOBUF" : "AVRO";
  std::string value = fmt::format(R"({{{},"id":{},"schemaType":"{}","schema":)", name, id, type);
  JsonWriter(value).string(text);
  sink.add(as_bytes(fmt::format(R"({{"keytype":"SCHEMA",{},"magic":1}})", name)), as_bytes(value + "}"));
}

void check_printable(std::string_view text) {
  CHECK(is_utf8(text), "the output is not UTF-8");
  CHECK(std::ranges::none_of(text, [](unsigned char c) { return c < ' '; }), "a control character in {}", text);
}

Outcome check_json(DecoderSession& session, const RecordData& record, Part part) {
  std::string json;
  Outcome outcome = session.append_json(record, part, json);
  CHECK(outcome.has_value() != json.empty(), "the status contradicts the output {}", json);
  CHECK(outcome.status != Status::failed || !outcome.reason.empty(), "a failure has no reason");
  CHECK(!outcome.reason.contains('\n'), "the reason has several lines: {}", outcome.reason);
  if (!outcome.has_value()) return outcome;
  check_printable(json);
  std::string again;
  JsonWriter writer(again);
  const Result<void> read = read_json(json, writer);
  CHECK(read && again == json, "{} reads back as {}", json, read ? again : read.error().what);
  return outcome;
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::vector<std::string_view> parts = split_parts(as_text(std::as_bytes(std::span(data, size))));
  if (parts.size() < 2) return 0;
  ManualClock clock;
  io::MemFileSystem fs(&clock);
  MemoryLogger logger;
  const Decoder decoder({}, {fs, clock, logger}, [&parts](SchemaRecordSink& sink) -> Result<void> {
    for (std::size_t i = 2; i < parts.size(); ++i) add_schema(i - 1, parts[i], sink);
    return {};
  });
  DecoderSession session(decoder);

  // A buffer of its own lets the address sanitizer see a read beyond the payload.
  const std::vector<std::byte> payload(as_bytes(parts[1]).begin(), as_bytes(parts[1]).end());
  const RecordData record{.topic = "t", .key = BytesView(payload), .value = BytesView(payload)};
  const Outcome key = check_json(session, record, Part::key);
  const Outcome value = check_json(session, record, Part::value);
  search_decoded_text(session, record, Part::value, [](std::string_view text) { return text == "needle"; });

  // A filter skips most fields, which must not change whether the payload is accepted.
  const std::string condition(parts[0]);
  if (const auto filter = FieldFilter::parse(std::span(&condition, 1)); filter && !filter->empty()) {
    const SearchOutcome found = filter->match(session, record);
    if (key.status == Status::decoded && value.status == Status::decoded) {
      CHECK(found.verdict != Verdict::undecodable, "only the filter fails: {}", found.reason);
    } else if (key.status == Status::failed && value.status == Status::failed && !value.reason.contains("limit")) {
      CHECK(found.verdict == Verdict::undecodable, "only the filter accepts a payload with: {}", value.reason);
    }
  }
  return 0;
}
