#include "decoding/protobuf/linker.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/text/text_encoding.h"
#include "decoding/protobuf/file_set.h"
#include "decoding/protobuf/well_known.h"

namespace cordwood::decoding::protobuf {
namespace {

using FieldProto = pb::FieldDescriptorProto;
using Place = ProtoFile::Place;

constexpr std::size_t kMaxFullNameBytes = 1000;

// For a field whose type has no name. Returns nothing for messages, groups and enums.
std::optional<std::pair<FieldType, WireType>> scalar_encoding(FieldProto::Type type) {
  // clang-format off
  switch (type) {
    case FieldProto::TYPE_INT32:    return {{FieldType::int32, WireType::varint}};
    case FieldProto::TYPE_INT64:    return {{FieldType::int64, WireType::varint}};
    case FieldProto::TYPE_UINT32:   return {{FieldType::uint32, WireType::varint}};
    case FieldProto::TYPE_UINT64:   return {{FieldType::uint64, WireType::varint}};
    case FieldProto::TYPE_SINT32:   return {{FieldType::sint32, WireType::varint}};
    case FieldProto::TYPE_SINT64:   return {{FieldType::sint64, WireType::varint}};
    case FieldProto::TYPE_BOOL:     return {{FieldType::boolean, WireType::varint}};
    case FieldProto::TYPE_FIXED32:  return {{FieldType::uint32, WireType::fixed32}};
    case FieldProto::TYPE_SFIXED32: return {{FieldType::int32, WireType::fixed32}};
    case FieldProto::TYPE_FLOAT:    return {{FieldType::float32, WireType::fixed32}};
    case FieldProto::TYPE_FIXED64:  return {{FieldType::uint64, WireType::fixed64}};
    case FieldProto::TYPE_SFIXED64: return {{FieldType::int64, WireType::fixed64}};
    case FieldProto::TYPE_DOUBLE:   return {{FieldType::float64, WireType::fixed64}};
    case FieldProto::TYPE_STRING:   return {{FieldType::string, WireType::length}};
    case FieldProto::TYPE_BYTES:    return {{FieldType::bytes, WireType::length}};
    default:                        return std::nullopt;
  }
  // clang-format on
}

std::string qualified_name(std::string_view scope, std::string_view name) {
  return scope.empty() ? std::string(name) : fmt::format("{}.{}", scope, name);
}

// A binary descriptor can hold any bytes as a name, and names appear in messages.
Result<void> check_full_name(const ProtoFile& file, const pb::Message& element, std::string_view name) {
  constexpr std::string_view kAllowed = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_.";
  if (name.size() > kMaxFullNameBytes) {
    const std::string problem = fmt::format("a full name exceeds the limit of {} bytes", kMaxFullNameBytes);
    return Error{Errc::limit, file.error_at(element, Place::NAME, problem).what};
  }
  if (name.empty() || name.ends_with('.') || name.find_first_not_of(kAllowed) != std::string_view::npos) {
    return file.error_at(element, Place::NAME, "a name is empty or has invalid characters");
  }
  return {};
}

// Returns the identifier that source text assigns to an option such as "features.field_presence", or "".
std::string_view option_identifier(const auto& options, std::string_view name) {
  for (const pb::UninterpretedOption& option : options.uninterpreted_option()) {
    std::string found;
    for (const auto& part : option.name()) found = qualified_name(found, part.name_part());
    if (found == name) return option.identifier_value();
  }
  return {};
}

// Returns whether the options of an edition set field_presence to IMPLICIT, or nothing if they do not set it. In a
// binary descriptor, libprotobuf 3.21 keeps the features as an unknown field, whose number depends on the options.
std::optional<bool> sets_implicit_presence(const auto& options, int features_number) {
  constexpr std::uint32_t kFieldPresence = 1;
  constexpr std::uint64_t kImplicit = 2;
  const std::string_view written = option_identifier(options, "features.field_presence");
  if (!written.empty()) return written == "IMPLICIT";
  for (int i = 0; i < options.unknown_fields().field_count(); ++i) {
    const pb::UnknownField& features = options.unknown_fields().field(i);
    if (features.number() != features_number || features.type() != pb::UnknownField::TYPE_LENGTH_DELIMITED) continue;
    WireReader reader(as_bytes(features.length_delimited()));
    for (WireField feature; reader.next(feature);) {
      if (feature.number == kFieldPresence) return feature.bits == kImplicit;
    }
  }
  return std::nullopt;
}

Cardinality cardinality_of(const pb::FileDescriptorProto& file, const FieldProto& field, FieldType type) {
  constexpr int kFileFeatures = 50;
  constexpr int kFieldFeatures = 21;
  if (field.label() == FieldProto::LABEL_REPEATED) return Cardinality::repeated;
  if (field.label() == FieldProto::LABEL_REQUIRED) return Cardinality::required;
  if (type == FieldType::message || field.has_oneof_index() || field.proto3_optional()) return Cardinality::optional;
  bool is_implicit = file.syntax() == "proto3";
  if (file.syntax() == "editions") {
    const bool file_default = sets_implicit_presence(file.options(), kFileFeatures).value_or(false);
    is_implicit = sets_implicit_presence(field.options(), kFieldFeatures).value_or(file_default);
  }
  return is_implicit ? Cardinality::implicit : Cardinality::optional;
}

bool has_map_entry_fields(const std::vector<Field>& fields) {
  if (fields.size() != 2 || fields[0].number != 1 || fields[1].number != 2) return false;
  const FieldType key = fields[0].type;
  return fields[0].cardinality != Cardinality::repeated && fields[1].cardinality != Cardinality::repeated &&
         key != FieldType::message && key != FieldType::bytes && key != FieldType::float32 && key != FieldType::float64;
}

// Runs once all fields and extensions are known.
void complete_message_type(MessageType& type) {
  std::ranges::sort(type.fields, {}, &Field::number);
  for (const Field& field : type.fields) {
    if (field.cardinality != Cardinality::optional && !field.is_extension) type.always_shown.push_back(&field);
    type.has_oneof = type.has_oneof || field.oneof >= 0;
  }
  type.is_map_entry = type.is_map_entry && has_map_entry_fields(type.fields);
  type.form = json_form_of(type);
}

// Declares all types first and adds the fields afterwards, because a field may use a type that is declared later.
class TypeLinker {
 public:
  explicit TypeLinker(const FileSet& files) : files_(files) {}

  Result<TypeSet> link() {
    for (const auto& file : files_.files) {
      const pb::FileDescriptorProto& proto = file->proto();
      if (!proto.package().empty()) TRY(check_full_name(*file, proto, proto.package()));
      TRY(declare_enums_and_extensions(*file, proto.package(), proto));
      for (const pb::DescriptorProto& message : proto.message_type()) {
        const MessageType* type = TRY(declare_message(*file, proto.package(), message, nullptr));
        if (file == files_.files.front()) types_.top_level.push_back(type);
      }
    }
    for (const PendingField& field : fields_) TRY(add_field(field));
    for (const PendingField& extension : extensions_) TRY(add_extension(extension));
    for (MessageType& type : types_.messages) complete_message_type(type);
    types_.package = files_.files.front()->proto().package();
    return std::move(types_);
  }

 private:
  struct Symbol {
    const ProtoFile* file = nullptr;
    MessageType* message = nullptr;  // exactly one of these two is set
    const EnumType* enumeration = nullptr;
  };

  struct PendingField {
    const ProtoFile* file = nullptr;
    const FieldProto* proto = nullptr;
    std::string_view scope;
    MessageType* owner = nullptr;         // null for an extension
    const FieldProto* written = nullptr;  // locates errors: `proto`, or the map field that implies it
  };

  Result<void> declare(const std::string& full_name, const pb::Message& element, Symbol symbol) {
    TRY(check_full_name(*symbol.file, element, full_name));
    const auto [found, is_new] = symbols_.try_emplace(full_name, symbol);
    if (!is_new && found->second.file == symbol.file) {
      return symbol.file->error_at(element, Place::NAME, fmt::format("{} is already defined", full_name));
    }
    if (is_new && symbol.message != nullptr) types_.messages_by_name.emplace(full_name, symbol.message);
    return {};
  }

  // `parent` is a file or a message.
  Result<void> declare_enums_and_extensions(const ProtoFile& file, std::string_view scope, const auto& parent) {
    for (const pb::EnumDescriptorProto& proto : parent.enum_type()) {
      const std::string full_name = qualified_name(scope, proto.name());
      EnumType& type = types_.enums.emplace_back();
      type.is_null_value = full_name == "google.protobuf.NullValue";
      for (const auto& value : proto.value()) type.names.try_emplace(value.number(), value.name());
      TRY(declare(full_name, proto, {.file = &file, .enumeration = &type}));
    }
    for (const FieldProto& proto : parent.extension()) extensions_.push_back({&file, &proto, scope, nullptr, &proto});
    return {};
  }

  // `map_field` is the field that implies this message, or null.
  Result<const MessageType*> declare_message(const ProtoFile& file, std::string_view scope,
                                             const pb::DescriptorProto& proto, const FieldProto* map_field) {
    MessageType& type = types_.messages.emplace_back();
    type.full_name = qualified_name(scope, proto.name());
    // Confluent's registry spells out map entries when it turns a descriptor into text.
    type.is_map_entry = proto.options().map_entry() || option_identifier(proto.options(), "map_entry") == "true";
    type.is_implied = map_field != nullptr;
    TRY(declare(type.full_name, proto, {.file = &file, .message = &type}));
    TRY(declare_enums_and_extensions(file, type.full_name, proto));
    std::map<std::string_view, const FieldProto*> fields_by_type;
    for (const FieldProto& field : proto.field()) {
      fields_.push_back({&file, &field, type.full_name, &type, map_field != nullptr ? map_field : &field});
      fields_by_type.emplace(field.type_name(), &field);
    }
    for (const pb::DescriptorProto& nested : proto.nested_type()) {
      const bool is_implied = file.is_source_text() && nested.options().map_entry();
      const FieldProto* implied_by = is_implied ? fields_by_type[nested.name()] : nullptr;
      const MessageType* nested_type = TRY(declare_message(file, type.full_name, nested, implied_by));
      type.nested.push_back(nested_type);
    }
    return &type;
  }

  // A name with a leading dot is complete. Any other is looked up from the innermost scope outwards.
  const Symbol* resolve(std::string_view scope, std::string_view name) const {
    if (name.starts_with('.')) {
      scope = {};
      name.remove_prefix(1);
    }
    while (true) {
      const auto found = symbols_.find(qualified_name(scope, name));
      if (found != symbols_.end()) return &found->second;
      if (scope.empty()) return nullptr;
      const std::size_t dot = scope.rfind('.');
      scope = scope.substr(0, dot == std::string_view::npos ? 0 : dot);
    }
  }

  Error undefined_type(const PendingField& pending) const {
    std::string problem = fmt::format("the type {} is not defined", quote_for_message(pending.proto->type_name()));
    if (files_.missing_import) problem += "; " + files_.missing_import->what;
    return pending.file->error_at(*pending.written, Place::TYPE, problem);
  }

  Result<Field> make_field(const PendingField& pending) const {
    const FieldProto& proto = *pending.proto;
    const pb::FileDescriptorProto& file = pending.file->proto();
    TRY(check_full_name(*pending.file, proto, qualified_name(pending.scope, proto.name())));
    Field field{.name = proto.name(), .number = static_cast<std::uint32_t>(proto.number())};
    if (field.number == 0 || field.number > kMaxFieldNumber) {
      return pending.file->error_at(proto, Place::NUMBER,
                                    fmt::format("the number of {} must be from 1 to {}", field.name, kMaxFieldNumber));
    }
    if (const auto scalar = proto.has_type() ? scalar_encoding(proto.type()) : std::nullopt) {
      field.type = scalar->first;
      field.wire_type = scalar->second;
      field.requires_utf8 = field.type == FieldType::string && file.syntax() == "proto3";
    } else if (const Symbol* symbol = resolve(pending.scope, proto.type_name()); symbol == nullptr) {
      return undefined_type(pending);
    } else if (symbol->message != nullptr) {
      field.type = FieldType::message;
      field.wire_type = proto.type() == FieldProto::TYPE_GROUP ? WireType::group : WireType::length;
      field.may_be_group = file.syntax() == "editions";
      field.message = symbol->message;
    } else {
      field.type = FieldType::enumeration;
      field.enumeration = symbol->enumeration;
    }
    field.cardinality = cardinality_of(file, proto, field.type);
    // The oneof of a proto3 `optional` field has no other member.
    if (proto.has_oneof_index() && !proto.proto3_optional()) field.oneof = proto.oneof_index();
    return field;
  }

  Result<void> add_field(const PendingField& pending) {
    Field field = TRY(make_field(pending));
    const auto duplicate = [&](Place place, const auto& what) {
      return pending.file->error_at(*pending.written, place, fmt::format("{} has two fields {}", pending.scope, what));
    };
    if (!used_numbers_.emplace(pending.owner, field.number).second) {
      return duplicate(Place::NUMBER, fmt::format("with the number {}", field.number));
    }
    if (!used_names_.emplace(pending.owner, pending.proto->name()).second) {
      return duplicate(Place::NAME, "named " + field.name);
    }
    pending.owner->fields.push_back(std::move(field));
    return {};
  }

  // An extension of one of Google's messages declares an option. One of an unknown message cannot occur in a payload.
  Result<void> add_extension(const PendingField& pending) {
    const Symbol* extended = resolve(pending.scope, pending.proto->extendee());
    MessageType* owner = extended != nullptr ? extended->message : nullptr;
    if (owner == nullptr || owner->full_name.starts_with("google.protobuf.")) return {};
    Field field = TRY(make_field(pending));
    field.name = fmt::format("[{}]", qualified_name(pending.scope, field.name));
    field.is_extension = true;
    if (used_numbers_.emplace(owner, field.number).second) owner->fields.push_back(std::move(field));
    return {};
  }

  const FileSet& files_;
  TypeSet types_;
  std::map<std::string, Symbol> symbols_;
  std::vector<PendingField> fields_;
  std::vector<PendingField> extensions_;
  std::set<std::pair<const MessageType*, std::uint32_t>> used_numbers_;
  std::set<std::pair<const MessageType*, std::string_view>> used_names_;
};

}  // namespace

Result<TypeSet> link_types(std::string_view name, std::string_view text, const ImportReader& imports) {
  const FileSet files = TRY(load_file_set(name, text, imports));
  return TypeLinker(files).link();
}

}  // namespace cordwood::decoding::protobuf
