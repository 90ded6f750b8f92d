#include "decoding/avro/avro_parser.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cmath>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include "base/text/text_encoding.h"
#include "decoding/limits.h"
#include "decoding/schemas/schema_json.h"

namespace cordwood::decoding {
namespace {

constexpr std::array<std::pair<std::string_view, AvroKind>, 14> kAvroKinds = {{
    {"null", AvroKind::null},
    {"boolean", AvroKind::boolean},
    {"int", AvroKind::int32},
    {"long", AvroKind::int64},
    {"float", AvroKind::float32},
    {"double", AvroKind::float64},
    {"bytes", AvroKind::bytes},
    {"string", AvroKind::string},
    {"fixed", AvroKind::fixed},
    {"enum", AvroKind::enumeration},
    {"record", AvroKind::record},
    {"error", AvroKind::record},
    {"array", AvroKind::array},
    {"map", AvroKind::map},
}};

struct AvroLogicalRule {
  std::string_view name;
  AvroKind kind;
  AvroLogical logical;
  std::int64_t ticks_per_second = 0;
  std::size_t size = 0;
};

// All but decimal, which has parameters.
constexpr std::array<AvroLogicalRule, 12> kAvroLogicalRules = {{
    {"big-decimal", AvroKind::bytes, AvroLogical::big_decimal},
    {"uuid", AvroKind::fixed, AvroLogical::uuid, 0, 16},
    {"duration", AvroKind::fixed, AvroLogical::duration, 0, 12},
    {"date", AvroKind::int32, AvroLogical::date},
    {"time-millis", AvroKind::int32, AvroLogical::time_of_day, 1'000},
    {"time-micros", AvroKind::int64, AvroLogical::time_of_day, 1'000'000},
    {"timestamp-millis", AvroKind::int64, AvroLogical::timestamp, 1'000},
    {"timestamp-micros", AvroKind::int64, AvroLogical::timestamp, 1'000'000},
    {"timestamp-nanos", AvroKind::int64, AvroLogical::timestamp, 1'000'000'000},
    {"local-timestamp-millis", AvroKind::int64, AvroLogical::local_timestamp, 1'000},
    {"local-timestamp-micros", AvroKind::int64, AvroLogical::local_timestamp, 1'000'000},
    {"local-timestamp-nanos", AvroKind::int64, AvroLogical::local_timestamp, 1'000'000'000},
}};

std::optional<AvroKind> avro_kind_named(std::string_view name) {
  for (const auto& [kind_name, kind] : kAvroKinds) {
    if (kind_name == name) return kind;
  }
  return std::nullopt;
}

bool is_named_kind(AvroKind kind) {
  return kind == AvroKind::fixed || kind == AvroKind::enumeration || kind == AvroKind::record;
}

std::string qualified_name(std::string_view name, std::string_view space) {
  if (name.starts_with('.')) return std::string(name.substr(1));
  return name.contains('.') || space.empty() ? std::string(name) : fmt::format("{}.{}", space, name);
}

std::string namespace_of(const std::string& full_name) {
  const std::size_t dot = full_name.rfind('.');
  return dot == std::string::npos ? "" : full_name.substr(0, dot);
}

std::string full_name_of(const JsonValue& definition, std::string_view enclosing_space) {
  return qualified_name(text_member(definition, "name").value_or(""),
                        text_member(definition, "namespace").value_or(enclosing_space));
}

void set_decimal(AvroType& type, const JsonValue& json) {
  const std::int32_t precision = int_member(json, "precision").value_or(0);
  const std::int32_t scale = int_member(json, "scale").value_or(0);
  // A fixed of n bytes holds floor(log10(2^(8n - 1) - 1)) digits.
  const bool fits =
      type.kind == AvroKind::bytes ||
      (type.kind == AvroKind::fixed && precision <= std::log10(2.0) * ((8.0 * static_cast<double>(type.size)) - 1));
  if (!fits || precision <= 0 || scale < 0 || scale > precision) return;
  type.logical = AvroLogical::decimal;
  type.scale = scale;
}

void set_logical_type(AvroType& type, const JsonValue& json) {
  const std::string_view name = text_member(json, "logicalType").value_or("");
  if (name == "decimal") return set_decimal(type, json);
  const auto rule = std::ranges::find(kAvroLogicalRules, name, &AvroLogicalRule::name);
  if (rule == kAvroLogicalRules.end() || rule->kind != type.kind || rule->size != type.size) return;
  type.logical = rule->logical;
  type.ticks_per_second = rule->ticks_per_second;
}

// Works in two passes. The first finds the definitions of all named types. The second compiles the root, and each named
// type when it is first used.
class AvroParser {
 public:
  Result<AvroTypes> parse(std::string_view text, std::span<const std::string> references) && {
    const JsonValue& root = documents_.emplace_back(TRY(parse_schema_json(text)));
    find_definitions(root, "");
    if (!duplicate_name_.empty()) return invalid(quote_for_message(duplicate_name_) + " is defined twice");
    for (const std::string& reference : references) {
      if (Result<JsonValue> json = parse_schema_json(reference)) {
        find_definitions(documents_.emplace_back(std::move(*json)), "");
      } else {
        has_invalid_reference_ = true;
      }
    }
    TRY(compile(&root, "", 0));
    return std::move(types_);
  }

 private:
  struct Definition {
    const JsonValue* json = nullptr;
    std::string space;
  };
  using Compiled = Result<const AvroType*>;

  // The first definition of a name wins, because references often repeat each other's types.
  void find_definitions(const JsonValue& json, const std::string& space) {
    if (json.is_array()) {
      for (const JsonValue& branch : json.get_array()) find_definitions(branch, space);
      return;
    }
    const std::optional<AvroKind> kind = avro_kind_named(text_member(json, "type").value_or(""));
    if (!kind || !is_named_kind(*kind)) {
      const char* const key = kind == AvroKind::array ? "items" : (kind == AvroKind::map ? "values" : "type");
      if (const JsonValue* inner = find_member(json, key)) find_definitions(*inner, space);
      return;
    }
    const std::string name = full_name_of(json, space);
    if (name.size() > kMaxAvroNameBytes) return;  // compile_named() reports it
    const Definition definition{&json, namespace_of(name)};
    if (!definitions_.emplace(name, definition).second) duplicate_name_ = name;
    for (const JsonValue& alias : array_member(json, "aliases")) {
      if (aliases_.size() == kMaxAvroAliases) break;
      if (alias.is_string()) aliases_.emplace(qualified_name(text_of(alias), definition.space), definition);
    }
    for (const JsonValue& field : array_member(json, "fields")) {
      if (const JsonValue* type = find_member(field, "type")) find_definitions(*type, definition.space);
    }
  }

  // `json` is null if the member that should hold the type is missing.
  Compiled compile(const JsonValue* json, const std::string& space, std::size_t depth) {
    if (depth > kMaxSchemaDepth) {
      return Error{Errc::limit, fmt::format("types are nested deeper than the limit of {} levels", kMaxSchemaDepth)};
    }
    if (json == nullptr) return invalid("a type is missing");
    if (json->is_string()) return compile_name(text_of(*json), space, depth);
    if (json->is_array()) return compile_union(json->get_array(), space, depth);
    if (!json->is_object()) return invalid("a type must be a string, an object or an array");
    const std::optional<AvroKind> kind = avro_kind_named(text_member(*json, "type").value_or(""));
    if (!kind) return compile(find_member(*json, "type"), space, depth + 1);
    if (const auto found = compiled_.find(json); found != compiled_.end()) return found->second;

    AvroType& type = types_.emplace_back(AvroType{.kind = *kind});
    if (is_named_kind(*kind)) {
      compiled_.emplace(json, &type);  // before its fields, which may refer to it
      TRY(compile_named(type, *json, space, depth));
    } else if (*kind == AvroKind::array || *kind == AvroKind::map) {
      type.item = TRY(compile(find_member(*json, *kind == AvroKind::array ? "items" : "values"), space, depth + 1));
    }
    set_logical_type(type, *json);
    return &type;
  }

  Compiled compile_name(std::string_view name, const std::string& space, std::size_t depth) {
    if (const std::optional<AvroKind> kind = avro_kind_named(name); kind && *kind <= AvroKind::string) {
      return &types_.emplace_back(AvroType{.kind = *kind});
    }
    // Java also finds a type without a namespace from inside a namespace.
    for (const auto* names : {&definitions_, &aliases_}) {
      for (const std::string& candidate : {qualified_name(name, space), std::string(name)}) {
        const auto found = names->find(candidate);
        if (found != names->end()) return compile(found->second.json, found->second.space, depth + 1);
      }
    }
    return invalid(fmt::format("the type {} is not defined{}", quote_for_message(name),
                               has_invalid_reference_ ? ", and a schema that may define it is not valid JSON" : ""));
  }

  Compiled compile_union(const boost::json::array& branches, const std::string& space, std::size_t depth) {
    AvroType& type = types_.emplace_back(AvroType{.kind = AvroKind::choice});
    for (const JsonValue& json : branches) {
      const AvroType* const branch = TRY(compile(&json, space, depth + 1));
      if (branch->kind == AvroKind::choice) return invalid("a union cannot directly contain a union");
      type.branches.push_back(branch);
    }
    return &type;
  }

  Result<void> compile_named(AvroType& type, const JsonValue& json, const std::string& space, std::size_t depth) {
    if (text_member(json, "name").value_or("").empty()) return invalid("a record, enum or fixed needs a \"name\"");
    const std::string name = full_name_of(json, space);
    if (name.size() > kMaxAvroNameBytes) {
      return Error{Errc::limit, fmt::format("a type's name is longer than the limit of {} bytes", kMaxAvroNameBytes)};
    }
    const auto needs = [&](std::string_view what) {
      return invalid(fmt::format("{} needs {}", quote_for_message(name), what));
    };
    if (type.kind == AvroKind::fixed) {
      const std::int32_t size = int_member(json, "size").value_or(-1);
      if (size < 0) return needs("a \"size\" in bytes");
      type.size = static_cast<std::size_t>(size);
      return {};
    }
    const bool is_record = type.kind == AvroKind::record;
    const JsonValue* const list = find_member(json, is_record ? "fields" : "symbols");
    if (list == nullptr || !list->is_array()) return needs(is_record ? "a \"fields\" array" : "a \"symbols\" array");
    if (is_record) return compile_fields(type, list->get_array(), name, depth);
    for (const JsonValue& symbol : list->get_array()) {
      if (!symbol.is_string()) return needs("symbols that are strings");
      type.symbols.emplace_back(text_of(symbol));
    }
    return {};
  }

  Result<void> compile_fields(AvroType& record, const boost::json::array& fields, const std::string& record_name,
                              std::size_t depth) {
    const std::string space = namespace_of(record_name);
    const std::pair outer_place = place_;
    std::set<std::string_view> names;
    for (const JsonValue& field : fields) {
      const std::optional<std::string_view> name = text_member(field, "name");
      place_ = {record_name, name.value_or("")};
      if (!name) return invalid("a field needs a \"name\"");
      if (!names.insert(*name).second) return invalid("the record has two fields of this name");
      const AvroType* const type = TRY(compile(find_member(field, "type"), space, depth + 1));
      record.fields.push_back({type, std::string(*name)});
    }
    place_ = outer_place;
    return {};
  }

  Error invalid(const std::string& what) const {
    const auto& [record, field] = place_;
    if (record.empty()) return {Errc::invalid, what};
    return {Errc::invalid,
            fmt::format("field {} of {}: {}", quote_for_message(field), quote_for_message(record), what)};
  }

  std::deque<JsonValue> documents_;
  std::map<std::string, Definition> definitions_;  // by full name
  std::map<std::string, Definition> aliases_;
  std::string duplicate_name_;
  bool has_invalid_reference_ = false;
  std::map<const JsonValue*, const AvroType*> compiled_;
  AvroTypes types_;
  std::pair<std::string_view, std::string_view> place_;  // the record and the field that are being compiled
};

}  // namespace

Result<AvroTypes> parse_avro_schema(std::string_view text, std::span<const std::string> references) {
  return AvroParser().parse(text, references);
}

}  // namespace cordwood::decoding
