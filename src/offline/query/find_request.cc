#include "offline/query/find_request.h"

#include <string_view>
#include <utility>
#include <vector>

#include "datadir/rendering.h"
#include "decoding/format.h"
#include "offline/query/find_decoder.h"
#include "offline/time_option.h"

namespace cordwood::offline {
namespace {

// The last value counts, as for every option of Cordwood's own commands.
std::optional<std::string> find_option(const cli::Options& options, std::string_view name) {
  const std::vector<std::string> values = options.values(name);
  return values.empty() ? std::nullopt : std::optional(values.back());
}

Result<std::optional<std::int64_t>> find_number_option(const cli::Options& options, std::string_view name) {
  const auto number = options.long_value(name);
  if (!number) return Error{Errc::invalid, number.error().message};
  return *number;
}

// A value of --keys, --values or --key-form. It names either a form of the stored bytes, or a format to decode.
struct FindForm {
  ByteForm bytes = ByteForm::text;
  decoding::Format format = decoding::Format::automatic;

  bool decodes() const { return format != decoding::Format::automatic; }
};

Result<FindForm> read_find_form(const cli::Options& options, std::string_view name) {
  const std::string text = find_option(options, name).value_or("text");
  if (const Result<ByteForm> form = parse_byte_form(text)) return FindForm{.bytes = *form};
  const decoding::Format format = TRY(decoding::parse_format(text));
  return FindForm{.format = format};
}

Result<ByteVector> find_key_bytes(const std::string& text, FindForm form) {
  if (form.decodes()) return decoding::encode_primitive(form.format, text);
  if (form.bytes == ByteForm::hex) return parse_hex(text);
  if (form.bytes == ByteForm::base64) return parse_base64(text);
  return to_vector(as_bytes(text));
}

Result<void> read_find_forms(const cli::Options& options, FindRequest& request) {
  FindForm keys = TRY(read_find_form(options, "keys"));
  const FindForm values = TRY(read_find_form(options, "values"));
  const FindForm key_form = TRY(read_find_form(options, "key-form"));
  if (!options.has("keys")) keys.format = key_form.format;
  request.print.keys = keys.bytes;
  request.print.values = values.bytes;
  request.print.decode_internal = !options.has("no-decode");

  const bool decodes = options.has("decode") || names_schema_source(options);
  request.decoded.decodes_keys = decodes || keys.decodes();
  request.decoded.decodes_values = decodes || values.decodes();
  request.decoded.formats = {keys.format, values.format};
  request.decoded.decodes_internal_topics = request.print.decode_internal;
  return {};
}

// Call it after read_find_forms(): a filter on a part that is decoded sees the decoded text.
Result<void> read_find_content_filters(const cli::Options& options, FindRequest& request) {
  DecodedQuery& decoded = request.decoded;
  if (const auto key = find_option(options, "key")) {
    const FindForm form = TRY(read_find_form(options, "key-form"));
    const bool is_text = !form.decodes() && (form.bytes == ByteForm::text || form.bytes == ByteForm::json);
    if (decoded.decodes_keys && is_text) {
      decoded.key = key;
    } else {
      request.filter.key = TRY(find_key_bytes(*key, form));
    }
  }
  const auto unit = options.has("regex-bytes") ? RegularExpression::Unit::bytes : RegularExpression::Unit::characters;
  if (const auto text = find_option(options, "key-matches")) {
    auto& expression = decoded.decodes_keys ? decoded.key_expression : request.filter.key_expression;
    expression = TRY(RegularExpression::parse(*text, unit));
  }
  if (const auto text = find_option(options, "value-matches")) {
    auto& expression = decoded.decodes_values ? decoded.value_expression : request.filter.value_expression;
    expression = TRY(RegularExpression::parse(*text, unit));
  }
  if (options.has("field")) decoded.fields = TRY(decoding::FieldFilter::parse(options.values("field")));
  return {};
}

Result<void> read_find_attribute_filters(const cli::Options& options, cli::Session& session, RecordFilter& filter) {
  for (const std::string& header : options.values("header")) {
    const std::size_t equals = header.find('=');
    RecordFilter::Header& wanted = filter.headers.emplace_back();
    wanted.name = header.substr(0, equals);
    if (equals != std::string::npos) wanted.value = header.substr(equals + 1);
  }
  filter.from_time = TRY(read_time_option(options, "from-time", "find", session));
  filter.end_time = TRY(read_time_option(options, "to-time", "find", session));
  if (const auto offset = TRY(find_number_option(options, "from-offset"))) filter.offsets.from = Offset{*offset};
  if (const auto offset = TRY(find_number_option(options, "to-offset"))) filter.offsets.end = Offset{*offset};
  filter.producer_id = TRY(find_number_option(options, "producer-id"));
  if (const auto size = find_option(options, "min-size")) filter.min_size = TRY(parse_size(*size));
  if (const auto size = find_option(options, "max-size")) filter.max_size = TRY(parse_size(*size));
  filter.tombstones_only = options.has("tombstones");
  filter.control_records = options.has("control");
  return {};
}

Result<void> read_find_destination(const cli::Options& options, const cli::Session& session, FindRequest& request) {
  const std::string format = options.has("json") ? "json" : find_option(options, "format").value_or("text");
  if (format == "json") request.print.form = RecordForm::json;
  if (format == "csv") request.print.form = RecordForm::csv;
  if (format == "raw") request.print.form = RecordForm::raw;
  request.as_segment = format == "segment";
  request.count_only = options.has("count");
  const bool is_verbatim = options.has("verbatim");
  request.print.guard_formulas = !is_verbatim;
  request.print.escape_binary = !is_verbatim;
  request.print.for_terminal = session.out.is_terminal() && !is_verbatim;
  request.verbatim = is_verbatim && (format == "csv" || format == "raw");
  request.to = find_option(options, "to").value_or("");
  if (request.as_segment && request.to.empty()) return Error{Errc::invalid, "--format segment requires --to DIR"};
  return {};
}

}  // namespace

Result<FindRequest> read_find_request(const cli::Options& options, cli::Session& session) {
  FindRequest request;
  TRY(read_find_forms(options, request));
  TRY(read_find_content_filters(options, request));
  TRY(read_find_attribute_filters(options, session, request.filter));
  request.committed_only = options.has("committed");
  request.limit = TRY(find_number_option(options, "limit"));
  TRY(read_find_destination(options, session, request));
  return request;
}

}  // namespace cordwood::offline
