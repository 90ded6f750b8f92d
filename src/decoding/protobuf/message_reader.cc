#include "decoding/protobuf/message_reader.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <bit>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "base/text/utf8.h"
#include "decoding/protobuf/by_number.h"
#include "decoding/protobuf/limited_output.h"
#include "decoding/protobuf/well_known.h"

namespace cordwood::decoding::protobuf {
namespace {

// For every integer type except uint64.
std::int64_t signed_value(FieldType type, std::uint64_t bits) {
  switch (type) {
    case FieldType::int32:
      return static_cast<std::int32_t>(bits);
    case FieldType::uint32:
      return static_cast<std::uint32_t>(bits);
    case FieldType::sint32:
      return zigzag_decode(static_cast<std::uint32_t>(bits));
    case FieldType::sint64:
      return zigzag_decode(bits);
    default:
      return static_cast<std::int64_t>(bits);
  }
}

void send_enum_value(const EnumType& type, std::int32_t number, ValueSink& sink) {
  const auto name = type.names.find(number);
  if (name == type.names.end()) {
    sink.integer(number);
  } else if (type.is_null_value) {
    sink.null();
  } else {
    sink.string(name->second);
  }
}

void send_scalar(const Field& field, const WireField& value, ValueSink& sink) {
  switch (field.type) {
    case FieldType::uint64:
      return sink.unsigned_integer(value.bits);
    case FieldType::float32:
      return sink.float32(std::bit_cast<float>(static_cast<std::uint32_t>(value.bits)));
    case FieldType::float64:
      return sink.float64(std::bit_cast<double>(value.bits));
    case FieldType::boolean:
      return sink.boolean(value.bits != 0);
    case FieldType::enumeration:
      return send_enum_value(*field.enumeration, static_cast<std::int32_t>(value.bits), sink);
    case FieldType::string:
      return sink.string(as_text(value.bytes));
    case FieldType::bytes:
      return sink.bytes(value.bytes);
    default:
      return sink.integer(signed_value(field.type, value.bits));
  }
}

std::string map_key_text(const Field& field, const WireField& key) {
  if (field.type == FieldType::string) return std::string(as_text(key.bytes));
  if (field.type == FieldType::boolean) return key.bits != 0 ? "true" : "false";
  if (field.type == FieldType::uint64) return std::to_string(key.bits);
  return std::to_string(signed_value(field.type, key.bits));
}

// Setting a member of a oneof clears the others, so only the last unbroken series of one member counts.
void drop_replaced_oneof_members(const MessageType& type, std::vector<WireField>& fields) {
  constexpr std::uint32_t kDropped = 0;
  std::map<std::int32_t, std::uint32_t> counting_member;  // by oneof
  for (auto field = fields.rbegin(); field != fields.rend(); ++field) {
    const std::int32_t oneof = type.field_of(*field)->oneof;
    if (oneof < 0) continue;
    std::uint32_t& member = counting_member.try_emplace(oneof, field->number).first->second;
    if (member != field->number) member = field->number = kDropped;
  }
  std::erase_if(fields, [](const WireField& field) { return field.number == kDropped; });
}

// The fields of one message, each sorted by number.
struct MessageContent {
  std::vector<WireField> known;
  std::vector<WireField> unknown;
};

class MessageReader {
 public:
  MessageReader(const TypeSet& types, ValueSink& sink, std::size_t payload_bytes)
      : types_(types), out_(sink, payload_bytes) {}

  Result<void> read(const MessageType& type, BytesView payload) {
    const WireField whole{.bytes = payload};
    Result<void> sent = send_message(type, {&whole, 1});
    if (!sent && sent.error().code == Errc::corrupt && !path_.empty()) {
      sent.error().what = fmt::format("field {}: {}", fmt::join(path_, "."), sent.error().what);
    }
    return sent;
  }

 private:
  // Merging messages is the same as reading their bytes one after the other.
  Result<MessageContent> merge(const MessageType& type, WireFields occurrences) {
    MessageContent content;
    for (const WireField& occurrence : occurrences) {
      WireReader reader(occurrence.bytes);
      TRY(out_.read_fields(reader, content.known));
      if (!reader.problem().empty()) return Error{Errc::corrupt, std::string(reader.problem())};
    }
    std::erase_if(content.known, [&](const WireField& field) {
      const bool is_unknown = type.field_of(field) == nullptr;
      if (is_unknown) content.unknown.push_back(field);
      return is_unknown;
    });
    TRY(check_strings(type, content.known));
    if (type.has_oneof) drop_replaced_oneof_members(type, content.known);
    sort_by_number(content.known);
    sort_by_number(content.unknown);
    return content;
  }

  // Like Google's parsers, this also checks the strings that a later occurrence replaces.
  Result<void> check_strings(const MessageType& type, WireFields known) {
    for (const WireField& value : known) {
      const Field& field = *type.field_of(value);
      if (!field.requires_utf8 || is_utf8(as_text(value.bytes))) continue;
      path_.push_back(field.name);
      return Error{Errc::corrupt, "a string is not valid UTF-8"};
    }
    return {};
  }

  Result<void> send_message(const MessageType& type, WireFields occurrences) {
    // Some forms open no object, so the output's depth does not bound the recursion. JSON in a Struct needs two
    // messages for each level.
    if (++open_messages_ > (2 * kMaxDepth) + 1) return LimitedOutput::too_deep();
    const MessageContent content = TRY(merge(type, occurrences));
    TRY(send_content(type, content));
    --open_messages_;
    return {};
  }

  // A well-known type is shown as a plain object if its own form would hide or distort something.
  Result<void> send_content(const MessageType& type, const MessageContent& content) {
    const WireFields fields = content.known;
    const JsonForm form = content.unknown.empty() ? type.form : JsonForm::object;
    if (form == JsonForm::only_field) return send_field(type.fields.front(), fields);
    if (form == JsonForm::set_field && !fields.empty() && fields.front().number == fields.back().number) {
      return send_field(*type.field_of(fields.front()), fields);
    }
    if (form == JsonForm::any) return out_.object([&] { return send_any_members(fields); });
    if (form == JsonForm::decimal) return send_decimal(fields);
    if (const auto text = well_known_text(form, fields)) return send_text(*text);
    return out_.object([&] { return send_members(type, content); });
  }

  // Goes through the fields that are present and those that are always shown, in the order of their numbers.
  Result<void> send_members(const MessageType& type, const MessageContent& content) {
    WireFields present = content.known;
    auto shown = type.always_shown.begin();
    while (!present.empty() || shown != type.always_shown.end()) {
      const bool is_shown_next =
          shown != type.always_shown.end() && (present.empty() || (*shown)->number <= present.front().number);
      const Field& field = is_shown_next ? **shown++ : *type.field_of(present.front());
      const WireFields occurrences = take_occurrences(present, field.number);
      path_.push_back(field.name);
      TRY(out_.member(field.name, [&] { return send_field(field, occurrences); }));
      path_.pop_back();
    }
    return send_members_by_number(content.unknown, out_);
  }

  Result<void> send_field(const Field& field, WireFields occurrences) {
    if (field.cardinality == Cardinality::required && occurrences.empty()) {
      return Error{Errc::corrupt, "this required field is missing"};
    }
    if (field.cardinality != Cardinality::repeated) return send_single(field, occurrences);
    if (field.message != nullptr && field.message->is_map_entry) {
      return out_.object([&] { return send_map_members(*field.message, occurrences); });
    }
    return out_.array([&] { return send_elements(field, occurrences); });
  }

  // Without occurrences, this sends the type's zero value.
  Result<void> send_single(const Field& field, WireFields occurrences) {
    if (field.message != nullptr) return send_message(*field.message, occurrences);
    const WireField value = occurrences.empty() ? WireField{} : occurrences.back();
    if (out_.sink() != nullptr) send_scalar(field, value, *out_.sink());
    return {};
  }

  Result<void> send_elements(const Field& field, WireFields occurrences) {
    const auto send_element = [&](const WireField& element) {
      return out_.element([&] { return send_single(field, {&element, 1}); });
    };
    for (const WireField& occurrence : occurrences) {
      if (field.message != nullptr || occurrence.type == field.wire_type) {
        TRY(send_element(occurrence));
        continue;
      }
      WireReader packed(occurrence.bytes);
      for (WireField element{.type = field.wire_type}; packed.next_packed(element);) TRY(send_element(element));
      if (!packed.problem().empty()) return Error{Errc::corrupt, std::string(packed.problem())};
    }
    return {};
  }

  Result<void> send_map_members(const MessageType& entry_type, WireFields entries) {
    const Field& key_field = entry_type.fields[0];
    const Field& value_field = entry_type.fields[1];
    std::vector<std::pair<std::string, std::vector<WireField>>> members;
    std::unordered_map<std::string, std::size_t> positions;
    for (const WireField& entry : entries) {
      const MessageContent content = TRY(merge(entry_type, {&entry, 1}));
      WireFields values = content.known;
      const WireField key = last_occurrence(take_occurrences(values, key_field.number), key_field.number);
      const auto [position, is_new] = positions.try_emplace(map_key_text(key_field, key), members.size());
      if (is_new) members.emplace_back().first = position->first;
      members[position->second].second.assign(values.begin(), values.end());
    }
    for (const auto& member : members) {
      TRY(out_.member(member.first, [&] { return send_single(value_field, member.second); }));
    }
    return {};
  }

  Result<void> send_any_members(WireFields fields) {
    if (fields.empty()) return {};
    const std::string_view url = as_text(last_occurrence(fields, 1).bytes);
    const WireField value = last_occurrence(fields, 2);
    TRY(out_.member("@type", [&] { return send_text(url); }));
    const auto found = types_.messages_by_name.find(url.substr(url.rfind('/') + 1));
    if (found == types_.messages_by_name.end()) {
      return out_.member("value", [&] { return send_guessed_content(value.bytes, out_); });
    }
    const MessageType& type = *found->second;
    if (type.form != JsonForm::object) return out_.member("value", [&] { return send_message(type, {&value, 1}); });
    const MessageContent content = TRY(merge(type, {&value, 1}));
    return send_members(type, content);
  }

  // Field 2, the precision, does not change the number.
  Result<void> send_decimal(WireFields fields) {
    constexpr std::byte kZero[1] = {};
    const BytesView unscaled = last_occurrence(fields, 1).bytes;
    const auto scale = static_cast<std::int32_t>(last_occurrence(fields, 3).bits);
    if (out_.sink() != nullptr) out_.sink()->decimal(unscaled.empty() ? BytesView(kZero) : unscaled, scale);
    return {};
  }

  Result<void> send_text(std::string_view text) {
    if (out_.sink() != nullptr) out_.sink()->string(text);
    return {};
  }

  const TypeSet& types_;
  LimitedOutput out_;
  std::vector<std::string_view> path_;  // after an error, it still leads to the field
  std::size_t open_messages_ = 0;
};

}  // namespace

Result<void> read_message(const TypeSet& types, const MessageType& type, BytesView payload, ValueSink& sink) {
  return MessageReader(types, sink, payload.size()).read(type, payload);
}

}  // namespace cordwood::decoding::protobuf
