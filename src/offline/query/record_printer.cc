#include "offline/query/record_printer.h"

#include <variant>

#include "command/spreadsheet.h"
#include "datadir/internal_records.h"
#include "record/control_record.h"
#include "storage/log/retention.h"

namespace cordwood::offline {
namespace {

void append_bytes(std::string& out, ByteForm form, std::optional<BytesView> bytes) {
  if (!bytes) {
    out += "null";
  } else if (form == ByteForm::hex) {
    append_hex(out, *bytes);
  } else if (form == ByteForm::base64) {
    append_base64(out, *bytes);
  } else if (form == ByteForm::json && is_json(*bytes)) {
    append_compact_json(out, as_text(*bytes));
  } else {
    append_escaped(out, *bytes);
  }
}

// Under `name`, and as base64 under `name`_base64 where text would lose bytes.
void json_bytes(JsonLine& line, std::string_view name, ByteForm form, std::optional<BytesView> bytes) {
  if (!bytes) {
    line.null(name);
    return;
  }
  if (form == ByteForm::json && is_utf8(as_text(*bytes)) && is_json(*bytes)) {
    std::string compact;
    append_compact_json(compact, as_text(*bytes));
    line.raw(name, compact);
    return;
  }
  std::string text;
  if (form == ByteForm::hex) {
    append_hex(text, *bytes);
  } else if (form == ByteForm::base64) {
    append_base64(text, *bytes);
  } else if (is_utf8(as_text(*bytes))) {
    line.text(name, as_text(*bytes));
    return;
  } else {
    append_base64(text, *bytes);
    line.text(fmt::format("{}_base64", name), text);
    return;
  }
  line.text(name, text);
}

// Returns the decoded text if there is one, and otherwise the stored bytes.
std::optional<BytesView> shown_bytes(const DecodedPart* part, std::optional<BytesView> stored) {
  return part != nullptr && part->outcome.has_value() ? as_bytes(part->text) : stored;
}

// A decoded string stays a string, even if it looks like JSON.
ByteForm shown_form(const DecodedPart* part, ByteForm form) {
  return part != nullptr && part->outcome.has_value() ? ByteForm::text : form;
}

void text_part(std::string& out, std::string_view name, ByteForm form, const DecodedPart* part,
               std::optional<BytesView> stored) {
  out.append(" ").append(name).append("=");
  if (part != nullptr && part->is_json) {
    out += part->text;
  } else {
    append_bytes(out, shown_form(part, form), shown_bytes(part, stored));
  }
  if (part == nullptr || !part->is_undecoded) return;
  out.append(" ").append(name).append("_error=");
  append_json_string(out, part->outcome.reason);
}

void json_part(JsonLine& line, std::string_view name, ByteForm form, const DecodedPart* part,
               std::optional<BytesView> stored) {
  if (part != nullptr && part->is_json) {
    line.raw(name, part->text);
  } else {
    json_bytes(line, name, shown_form(part, form), shown_bytes(part, stored));
  }
  if (part == nullptr) return;
  if (const std::optional<decoding::SchemaId>& id = part->outcome.schema_id) {
    if (const std::int32_t* number = std::get_if<std::int32_t>(&*id)) {
      line.number(fmt::format("{}_schema_id", name), *number);
    } else {
      line.text(fmt::format("{}_schema_guid", name), decoding::schema_id_text(*id));
    }
  }
  if (part->is_undecoded) line.text(fmt::format("{}_error", name), part->outcome.reason);
}

std::string control_name(const record::RecordView& record) {
  const auto key = record::parse_control_key(record.key.value_or(BytesView()));
  return key ? record::to_string(key->type) : "unreadable";
}

void csv_text(std::string& out, const PrintSettings& settings, std::string_view text, bool is_escaped = false) {
  out += '"';
  if (settings.guard_formulas && cli::looks_like_formula(text)) out += '\'';
  is_escaped = is_escaped || settings.for_terminal;
  std::string escaped;
  if (is_escaped) append_escaped(escaped, as_bytes(text));
  for (const char c : is_escaped ? std::string_view(escaped) : text) {
    if (c == '"') out += '"';
    out += c;
  }
  out += '"';
}

// A null is a field without quotes, and an empty value is "". PostgreSQL's COPY uses the same convention.
// Returns true if a text form was requested for bytes that are not text.
bool csv_bytes(std::string& out, const PrintSettings& settings, ByteForm form, std::optional<BytesView> bytes) {
  if (!bytes) return false;
  if (form == ByteForm::text || form == ByteForm::json) {
    const std::string_view text = as_text(*bytes);
    const bool is_binary = text.contains('\0') || !is_utf8(text);
    csv_text(out, settings, text, is_binary && settings.escape_binary);
    return is_binary;
  }
  out += '"';
  append_bytes(out, form, bytes);
  out += '"';
  return false;
}

CsvLimits print_csv(std::string& out, const PrintSettings& settings, const TopicPartition& partition,
                    const record::BatchHeader* batch, const record::RecordView& record,
                    const std::optional<std::string>& decoded, DecodedParts parts) {
  CsvLimits limits{.has_headers = !record.headers.empty()};
  csv_text(out, settings, partition.topic);
  fmt::format_to(std::back_inserter(out), ",{},{},{},", partition.partition, record.offset, record.timestamp);
  if (batch != nullptr && batch->has_producer_id()) fmt::format_to(std::back_inserter(out), "{}", batch->producer_id);
  out += ',';
  limits.has_binary_key = csv_bytes(out, settings, settings.keys, shown_bytes(parts.key, record.key));
  out += ',';
  if (decoded) {
    csv_text(out, settings, *decoded);
  } else {
    limits.has_binary_value = csv_bytes(out, settings, settings.values, shown_bytes(parts.value, record.value));
  }
  out += '\n';
  return limits;
}

void print_text(std::string& out, const PrintSettings& settings, const TopicPartition& partition,
                const record::BatchHeader* batch, const record::RecordView& record, TransactionOutcome outcome,
                const std::optional<std::string>& decoded, DecodedParts parts) {
  fmt::format_to(std::back_inserter(out), "{}@{}", partition.to_string(), record.offset);
  out += ' ';
  out += record.timestamp == kNoTimestamp ? "no-time" : storage::describe_time(record.timestamp);
  if (batch != nullptr && batch->has_producer_id()) {
    fmt::format_to(std::back_inserter(out), " producer={}/{}", batch->producer_id, batch->producer_epoch);
  }
  if (outcome == TransactionOutcome::aborted || outcome == TransactionOutcome::open) {
    fmt::format_to(std::back_inserter(out), " transaction={}", to_string(outcome));
  }
  if (batch != nullptr && batch->is_control()) {
    out += " control=" + control_name(record) + "\n";
    return;
  }
  for (const record::HeaderView& header : record.headers) {
    out += " header:";
    append_escaped(out, as_bytes(header.key));
    out += '=';
    append_bytes(out, ByteForm::text, header.value);
  }
  if (decoded) {
    out += ' ' + *decoded + '\n';
    return;
  }
  text_part(out, "key", settings.keys, parts.key, record.key);
  text_part(out, "value", settings.values, parts.value, record.value);
  out += '\n';
}

void print_json(std::string& out, const PrintSettings& settings, const TopicPartition& partition,
                const record::BatchHeader* batch, const record::RecordView& record, TransactionOutcome outcome,
                const std::optional<std::string>& decoded, DecodedParts parts) {
  JsonLine line(out);
  line.text("topic", partition.topic).number("partition", partition.partition.value).number("offset", record.offset.value);
  line.number("timestamp_ms", record.timestamp.value);
  if (batch != nullptr) {
    if (batch->partition_leader_epoch >= 0) line.number("leader_epoch", batch->partition_leader_epoch);
    if (batch->has_producer_id()) {
      line.number("producer_id", batch->producer_id).number("producer_epoch", batch->producer_epoch);
      if (batch->base_sequence >= 0) {
        line.number("sequence", record::add_sequence(batch->base_sequence, record.offset_delta));
      }
      line.boolean("transactional", batch->is_transactional());
    }
    if (outcome != TransactionOutcome::none) line.text("transaction", to_string(outcome));
    if (batch->is_control()) {
      line.text("control", control_name(record));
      line.end();
      return;
    }
  }
  if (!record.headers.empty()) {
    std::string headers = "[";
    for (const record::HeaderView& header : record.headers) {
      if (headers.size() > 1) headers += ',';
      JsonLine one(headers);
      one.text("key", header.key);
      json_bytes(one, "value", ByteForm::text, header.value);
      one.end_inner();
    }
    line.raw("headers", headers + "]");
  }
  if (decoded) {
    line.raw("record", *decoded);
  } else {
    json_part(line, "key", settings.keys, parts.key, record.key);
    json_part(line, "value", settings.values, parts.value, record.value);
  }
  line.end();
}

}  // namespace

std::string_view csv_heading() { return "topic,partition,offset,timestamp_ms,producer_id,key,value\n"; }

CsvLimits print_record(std::string& out, const PrintSettings& settings, const TopicPartition& partition,
                       const record::BatchHeader* batch, const record::RecordView& record, TransactionOutcome outcome,
                       DecodedParts parts) {
  const bool control = batch != nullptr && batch->is_control();
  std::optional<std::string> decoded;
  if (settings.decode_internal && !control && settings.form != RecordForm::raw) {
    decoded = decode_internal_record(partition.topic, record.key, record.value);
  }
  switch (settings.form) {
    case RecordForm::text:
      print_text(out, settings, partition, batch, record, outcome, decoded, parts);
      break;
    case RecordForm::json:
      print_json(out, settings, partition, batch, record, outcome, decoded, parts);
      break;
    case RecordForm::csv:
      return print_csv(out, settings, partition, batch, record, decoded, parts);
    case RecordForm::raw:
      if (const auto value = shown_bytes(parts.value, record.value); value && settings.for_terminal) {
        append_for_terminal(out, as_text(*value));
      } else if (value) {
        out += as_text(*value);
      }
      out += '\n';
      break;
  }
  return {};
}

}  // namespace cordwood::offline
