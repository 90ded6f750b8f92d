#include "decoding/protobuf/well_known.h"

#include <fmt/format.h>

#include <chrono>
#include <cstdint>
#include <cstdlib>
#include <string_view>
#include <utility>

#include "base/text/iso_time.h"

namespace cordwood::decoding::protobuf {
namespace {

constexpr std::pair<std::string_view, JsonForm> kWellKnownForms[] = {
    {"confluent.type.Decimal", JsonForm::decimal},         {"google.protobuf.Any", JsonForm::any},
    {"google.protobuf.BoolValue", JsonForm::only_field},   {"google.protobuf.BytesValue", JsonForm::only_field},
    {"google.protobuf.DoubleValue", JsonForm::only_field}, {"google.protobuf.Duration", JsonForm::duration},
    {"google.protobuf.FieldMask", JsonForm::field_mask},   {"google.protobuf.FloatValue", JsonForm::only_field},
    {"google.protobuf.Int32Value", JsonForm::only_field},  {"google.protobuf.Int64Value", JsonForm::only_field},
    {"google.protobuf.ListValue", JsonForm::only_field},   {"google.protobuf.StringValue", JsonForm::only_field},
    {"google.protobuf.Struct", JsonForm::only_field},      {"google.protobuf.Timestamp", JsonForm::timestamp},
    {"google.protobuf.UInt32Value", JsonForm::only_field}, {"google.protobuf.UInt64Value", JsonForm::only_field},
    {"google.protobuf.Value", JsonForm::set_field},        {"google.type.Date", JsonForm::date},
    {"google.type.TimeOfDay", JsonForm::time_of_day},
};

constexpr std::int64_t kMaxNanos = 999'999'999;

// `Integer` is the field's declared type. Protobuf ignores the bits that do not fit it.
template <typename Integer = std::int32_t>
std::optional<std::int64_t> field_in_range(WireFields fields, std::uint32_t number, std::int64_t min,
                                           std::int64_t max) {
  const std::int64_t value = static_cast<Integer>(last_occurrence(fields, number).bits);
  return value >= min && value <= max ? std::optional(value) : std::nullopt;
}

std::optional<std::string> timestamp_text(WireFields fields) {
  const auto seconds =
      field_in_range<std::int64_t>(fields, 1, -62'135'596'800, 253'402'300'799);  // the years 1 to 9999
  const auto nanos = field_in_range(fields, 2, 0, kMaxNanos);
  if (!seconds || !nanos) return std::nullopt;
  return iso_timestamp({*seconds, static_cast<std::int32_t>(*nanos)});
}

std::optional<std::string> duration_text(WireFields fields) {
  constexpr std::int64_t kMaxSeconds = 315'576'000'000;  // 10,000 years
  const auto seconds = field_in_range<std::int64_t>(fields, 1, -kMaxSeconds, kMaxSeconds);
  if (!seconds) return std::nullopt;
  const auto nanos = field_in_range(fields, 2, *seconds > 0 ? 0 : -kMaxNanos, *seconds < 0 ? 0 : kMaxNanos);
  if (!nanos) return std::nullopt;
  std::string fraction = *nanos == 0 ? "" : fmt::format(".{:09}", std::abs(*nanos));
  while (fraction.ends_with("000")) fraction.resize(fraction.size() - 3);
  return fmt::format("{}{}{}s", *seconds < 0 || *nanos < 0 ? "-" : "", std::abs(*seconds), fraction);
}

// The paths are joined with commas and written in lowerCamelCase, which must be reversible.
std::optional<std::string> field_mask_text(WireFields paths) {
  const auto is_lower = [](char c) { return c >= 'a' && c <= 'z'; };
  std::string text;
  for (const WireField& field : paths) {
    if (&field != paths.data()) text += ',';
    const std::string_view path = as_text(field.bytes);
    for (std::size_t i = 0; i < path.size(); ++i) {
      if (path[i] == '_' && i + 1 < path.size() && is_lower(path[i + 1])) {
        text += static_cast<char>(path[++i] - 'a' + 'A');
      } else if (path[i] != '_' && path[i] != ',' && (path[i] < 'A' || path[i] > 'Z')) {
        text += path[i];
      } else {
        return std::nullopt;
      }
    }
  }
  return text;
}

// A zero stands for a part that is left out, as in a birthday without a year.
std::optional<std::string> date_text(WireFields fields) {
  const auto year = field_in_range(fields, 1, 1, 9999);
  const auto month = field_in_range(fields, 2, 1, 12);
  const auto day = field_in_range(fields, 3, 1, 31);
  if (!year || !month || !day) return std::nullopt;
  const auto date = std::chrono::year(static_cast<int>(*year)) / static_cast<int>(*month) / static_cast<int>(*day);
  if (!date.ok()) return std::nullopt;
  return iso_date(std::chrono::sys_days(date).time_since_epoch().count());
}

std::optional<std::string> time_of_day_text(WireFields fields) {
  const auto hours = field_in_range(fields, 1, 0, 23);
  const auto minutes = field_in_range(fields, 2, 0, 59);
  const auto seconds = field_in_range(fields, 3, 0, 59);
  const auto nanos = field_in_range(fields, 4, 0, kMaxNanos);
  if (!hours || !minutes || !seconds || !nanos) return std::nullopt;
  return iso_time_of_day({(*hours * 3600) + (*minutes * 60) + *seconds, static_cast<std::int32_t>(*nanos)});
}

}  // namespace

JsonForm json_form_of(const MessageType& type) {
  for (const auto& [name, form] : kWellKnownForms) {
    // A schema can bring its own definition of a well-known name.
    if (name == type.full_name && (form != JsonForm::only_field || type.fields.size() == 1)) return form;
  }
  return JsonForm::object;
}

std::optional<std::string> well_known_text(JsonForm form, WireFields fields) {
  switch (form) {
    case JsonForm::timestamp:
      return timestamp_text(fields);
    case JsonForm::duration:
      return duration_text(fields);
    case JsonForm::field_mask:
      return field_mask_text(fields);
    case JsonForm::date:
      return date_text(fields);
    case JsonForm::time_of_day:
      return time_of_day_text(fields);
    default:
      return std::nullopt;
  }
}

}  // namespace cordwood::decoding::protobuf
