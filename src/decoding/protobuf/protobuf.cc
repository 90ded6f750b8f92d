#include "decoding/protobuf/protobuf.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <map>
#include <utility>
#include <vector>

#include "base/text/text_encoding.h"
#include "decoding/protobuf/by_number.h"
#include "decoding/protobuf/linker.h"
#include "decoding/protobuf/message_reader.h"

namespace cordwood::decoding {
namespace protobuf {
namespace {

bool knows_every_field(const MessageType& type, BytesView payload) {
  WireReader reader(payload);
  for (WireField field; reader.next(field);) {
    if (type.field_of(field) == nullptr) return false;
  }
  return true;
}

// Reads the message type that a name or an index selects. An index can have a second meaning; see nested_readers().
struct TypeReader final : PayloadReader {
  TypeReader(const TypeSet& all, const MessageType* first, const MessageType* second = nullptr)
      : types(all), type(first), alternative(second) {}

  Result<void> read(BytesView payload, ValueSink& sink) const override {
    const bool is_alternative =
        alternative != nullptr && !knows_every_field(*type, payload) && knows_every_field(*alternative, payload);
    return read_message(types, is_alternative ? *alternative : *type, payload, sink);
  }

  const TypeSet& types;
  const MessageType* type;  // null if the index selects nothing
  const MessageType* alternative;
};

// Returns a reader for each index of a nested message.
//
// A map field implies a nested entry type. Confluent's Python serializer counts these types, but its Java serializer
// counts only those that the schema's text spells out. Java's meaning is preferred. The other is used if Java's does
// not exist, or if only the other fits the payload.
std::vector<TypeReader> nested_readers(const TypeSet& types, const MessageType& parent) {
  std::vector<const MessageType*> without_entries;
  std::ranges::copy_if(parent.nested, std::back_inserter(without_entries),
                       [](const MessageType* type) { return !type->is_map_entry; });
  const bool are_entries_implied = std::ranges::any_of(parent.nested, &MessageType::is_implied);
  std::vector<TypeReader> readers;
  for (std::size_t i = 0; i < parent.nested.size(); ++i) {
    const MessageType* first = parent.nested[i]->is_map_entry ? nullptr : parent.nested[i];
    const MessageType* second = i < without_entries.size() ? without_entries[i] : nullptr;
    if (first == nullptr || (are_entries_implied && second != nullptr)) std::swap(first, second);
    readers.emplace_back(types, first, second != first ? second : nullptr);
  }
  return readers;
}

class LinkedSchema final : public ProtobufSchema {
 public:
  explicit LinkedSchema(TypeSet types) : types_(std::move(types)) {
    for (const MessageType& type : types_.messages) {
      readers_.emplace(&type, Readers{TypeReader(types_, &type), nested_readers(types_, type)});
    }
  }

  Result<const PayloadReader*> message_at(std::span<const std::int32_t> indexes) const override {
    const auto first = static_cast<std::size_t>(indexes.front());
    if (first < types_.top_level.size()) {
      if (const PayloadReader* reader = find(readers_.at(types_.top_level[first]).own, indexes.subspan(1))) {
        return reader;
      }
    }
    const auto shown = indexes.first(std::min(indexes.size(), kMaxListed));
    return Error{Errc::corrupt, fmt::format("the schema has no message with the indexes [{}]", fmt::join(shown, ", "))};
  }

  Result<const PayloadReader*> message_named(std::string_view name) const override {
    if (types_.top_level.empty() && name.empty()) return Error{Errc::not_found, "the schema defines no message"};
    if (name.empty()) return &readers_.at(types_.top_level.front()).own;
    const std::string_view without_dot = name.substr(name.starts_with('.') ? 1 : 0);
    for (const std::string& full_name : {fmt::format("{}.{}", types_.package, name), std::string(without_dot)}) {
      const auto found = types_.messages_by_name.find(full_name);
      if (found != types_.messages_by_name.end()) return &readers_.at(found->second).own;
    }
    return Error{Errc::not_found, fmt::format("the schema has no message {}; it defines {}", quote_for_message(name),
                                              top_level_names())};
  }

 private:
  static constexpr std::size_t kMaxListed = 20;  // in an error message

  struct Readers {
    TypeReader own;
    std::vector<TypeReader> nested;
  };

  // Follows `indexes` from the type of `start`. Returns null if they lead nowhere.
  const PayloadReader* find(const TypeReader& start, std::span<const std::int32_t> indexes) const {
    if (indexes.empty()) return start.type != nullptr ? &start : nullptr;
    const auto index = static_cast<std::size_t>(indexes.front());
    for (const MessageType* type : {start.type, start.alternative}) {
      if (type == nullptr || index >= type->nested.size()) continue;
      if (const PayloadReader* reader = find(readers_.at(type).nested[index], indexes.subspan(1))) return reader;
    }
    return nullptr;
  }

  std::string top_level_names() const {
    std::string names;
    for (std::size_t i = 0; i < types_.top_level.size(); ++i) {
      if (i == kMaxListed) return fmt::format("{} and {} more", names, types_.top_level.size() - i);
      names += (i == 0 ? "" : ", ") + types_.top_level[i]->full_name;
    }
    return names.empty() ? "none" : names;
  }

  TypeSet types_;
  std::map<const MessageType*, Readers> readers_;
};

}  // namespace
}  // namespace protobuf

Result<std::shared_ptr<const ProtobufSchema>> compile_protobuf(std::string_view name, std::string_view text,
                                                               const ImportReader& imports) {
  protobuf::TypeSet types = TRY(protobuf::link_types(name, text, imports));
  return std::make_shared<const protobuf::LinkedSchema>(std::move(types));
}

Result<void> read_protobuf_by_field_number(BytesView payload, ValueSink& sink) {
  protobuf::LimitedOutput out(sink, payload.size());
  return protobuf::send_message_by_number(payload, out);
}

}  // namespace cordwood::decoding
