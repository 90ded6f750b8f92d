#include "inspector/contents/export_lines.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <boost/json/parse.hpp>
#include <iterator>
#include <optional>
#include <utility>
#include <vector>

#include "command/spreadsheet.h"
#include "datadir/rendering.h"
#include "inspector/json_text.h"

namespace cordwood::inspector {
namespace {

constexpr std::string_view kExportCsvHeading =
    "topic,partition,offset,timestamp_ms,key,value,headers,transaction,error\n";

void restore_whole_bytes(BytesView bytes, api::Bytes& shown) {
  shown.text.reset();
  shown.json.reset();
  shown.hex.clear();
  shown.truncated = false;
  if (shown.decoded) return;
  if (is_utf8(as_text(bytes))) {
    shown.text = as_text(bytes);
  } else {
    offline::append_hex(shown.hex, bytes);
  }
}

ByteVector stored_bytes_of(const api::Bytes& bytes) {
  return bytes.text ? to_vector(as_bytes(*bytes.text)) : offline::parse_hex(bytes.hex).value();
}

// Why the part is not exported as its producer meant it.
std::optional<std::string> export_error_of(const std::optional<api::Bytes>& bytes) {
  if (bytes && bytes->withheld) return "the record is withheld, because it may hold a secret";
  return bytes && bytes->decoding != api::DecodingStatus::decoded ? bytes->decoding_problem : std::nullopt;
}

std::string_view transaction_state_of(const api::Match& match) {
  if (match.record.aborted) return "aborted";
  return match.in_open_transaction ? "open" : "";
}

void add_json_part(offline::JsonLine& line, const std::string& name, const std::optional<api::Bytes>& bytes) {
  if (bytes && bytes->decoded) {
    line.raw(name, *bytes->decoded);
  } else if (!bytes || bytes->withheld) {
    line.null(name);
  } else if (bytes->text) {
    line.text(name, *bytes->text);
  } else {
    line.text(name + "_base64", to_base64(stored_bytes_of(*bytes)));
  }
  if (bytes && bytes->schema_id) line.number(name + "_schema_id", *bytes->schema_id);
  if (bytes && bytes->schema_guid) line.text(name + "_schema_guid", *bytes->schema_guid);
  if (const auto error = export_error_of(bytes)) line.text(name + "_error", *error);
}

std::string headers_as_json(const api::LogRecord& record) {
  std::string json;
  write_list(json, record.headers, [&](const api::RecordHeader& header) {
    offline::JsonLine line(json);
    line.text("key", header.key);
    add_json_part(line, "value", header.value);
    line.end_inner();
  });
  return json;
}

void append_json_export_line(std::string& out, std::string_view topic, const api::Match& match) {
  const api::LogRecord& record = match.record;
  offline::JsonLine line(out);
  line.text("topic", topic).number("partition", match.partition).number("offset", record.offset);
  line.number("timestamp_ms", record.timestamp_ms);
  if (const std::string_view state = transaction_state_of(match); !state.empty()) line.text("transaction", state);
  if (!record.headers.empty()) line.raw("headers", headers_as_json(record));
  add_json_part(line, "key", record.key);
  add_json_part(line, "value", record.value);
  line.end();
}

// A decoded string, such as a UUID, has no quotes unless the payload was JSON.
std::string csv_text_of(const api::Bytes& bytes) {
  if (bytes.decoded && bytes.decoded->starts_with('"') && bytes.format != "json") {
    boost::json::error_code error;
    const boost::json::value parsed = boost::json::parse(*bytes.decoded, error);
    const std::string_view text = parsed.is_string() ? std::string_view(parsed.get_string()) : *bytes.decoded;
    if (!text.contains('\0')) return std::string(text);
  }
  if (bytes.decoded) return *bytes.decoded;
  if (bytes.text && !bytes.text->contains('\0')) return *bytes.text;
  std::string escaped;
  offline::append_escaped(escaped, stored_bytes_of(bytes));
  return escaped;
}

// A null is a field without quotes, and an empty value is "".
void add_csv_cell(std::string& out, const std::optional<std::string>& text) {
  out += ',';
  if (text) cli::append_csv_cell(out, *text, cli::FormulaGuard::on);
}

void append_csv_export_line(std::string& out, std::string_view topic, const api::Match& match) {
  const api::LogRecord& record = match.record;
  cli::append_csv_cell(out, topic, cli::FormulaGuard::on);
  fmt::format_to(std::back_inserter(out), ",{},{},{}", match.partition, record.offset, record.timestamp_ms);
  std::vector<std::string> errors;
  for (const auto& [name, bytes] : {std::pair("key", &record.key), std::pair("value", &record.value)}) {
    add_csv_cell(out, *bytes ? std::optional(csv_text_of(**bytes)) : std::nullopt);
    if (const auto error = export_error_of(*bytes)) errors.push_back(fmt::format("{}: {}", name, *error));
  }
  add_csv_cell(out, record.headers.empty() ? std::nullopt : std::optional(headers_as_json(record)));
  out.append(",").append(transaction_state_of(match));
  add_csv_cell(out, errors.empty() ? std::nullopt : std::optional(fmt::format("{}", fmt::join(errors, "; "))));
  out += '\n';
}

}  // namespace

void restore_whole_parts(const record::RecordView& record, api::LogRecord& shown) {
  if (shown.value && shown.value->withheld) return;
  if (record.key) restore_whole_bytes(*record.key, *shown.key);
  if (record.value) restore_whole_bytes(*record.value, *shown.value);
  shown.headers.clear();
  for (const record::HeaderView& header : record.headers) {
    api::RecordHeader& whole = shown.headers.emplace_back();
    whole.key = header.key;
    if (header.value) restore_whole_bytes(*header.value, whole.value.emplace());
  }
}

std::string_view export_heading(api::ExportFormat format) {
  return format == api::ExportFormat::csv ? kExportCsvHeading : "";
}

void append_export_line(std::string& out, api::ExportFormat format, std::string_view topic, const api::Match& match) {
  if (format == api::ExportFormat::csv) {
    append_csv_export_line(out, topic, match);
  } else {
    append_json_export_line(out, topic, match);
  }
}

void append_incomplete_line(std::string& out, api::ExportFormat format, std::span<const std::string> reasons) {
  const std::string text = fmt::format("{}", fmt::join(reasons, "; "));
  if (format == api::ExportFormat::jsonl) {
    offline::JsonLine(out).boolean("incomplete", true).text("error", text).end();
    return;
  }
  // No topic has such a name. The reasons are in the last column.
  out += "\"# incomplete\"";
  out.append(static_cast<std::size_t>(std::ranges::count(kExportCsvHeading, ',') - 1), ',');
  add_csv_cell(out, text);
  out += '\n';
}

}  // namespace cordwood::inspector
