// Encodes and decodes the records of a type of group from one list, which has an entry for each kind of change.
//
// record_framing.h has the layout of keys and values. Thread safety: safe for all threads.
#pragma once

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <utility>
#include <variant>
#include <vector>

#include "base/bytes.h"
#include "base/result.h"
#include "broker/groups/group_type.h"
#include "broker/groups/record_framing.h"

namespace cordwood::broker::groups::common {

template <class Value>
Value unchanged(const Value& value) {
  return value;
}

template <class Record>
class RecordTypes {
 public:
  template <class Change>
  using ValueOf = typename decltype(Change::value)::value_type;
  struct Entry {
    std::int16_t key_type = 0;
    std::size_t change_index = 0;  // in the variant of changes
    std::function<ByteVector(const Record&)> encode_key;
    std::function<ByteVector(const Record&)> encode_value;
    std::function<Result<Record>(BytesView key, std::optional<BytesView> value)> decode;
  };

  // Declares that `Change` is stored under `Key`, with a value of the type `Stored`. The two functions convert between
  // that type and the one in the change. A second field of the key is a member id or a regular expression.
  template <class Change, class Key, class Stored>
  static Entry entry(ValueOf<Change> (*from_stored)(const Stored&) = unchanged,
                     Stored (*to_stored)(const ValueOf<Change>&) = unchanged) {
    const auto encode_key = [](const Record& record) {
      [[maybe_unused]] const Change& change = std::get<Change>(record.change);
      Key key{record.group};
      if constexpr (requires { key.member_id; }) key.member_id = change.member_id;
      if constexpr (requires { key.regular_expression; }) key.regular_expression = change.regex;
      return framing::write_key(key);
    };
    const auto encode_value = [to_stored](const Record& record) {
      return framing::write_value(to_stored(*std::get<Change>(record.change).value));
    };
    const auto decode = [from_stored](BytesView key_bytes, std::optional<BytesView> value_bytes) {
      return read_record<Change, Key>(key_bytes, value_bytes, from_stored);
    };
    return {Key::kRecordId, Record{{}, Change{}}.change.index(), encode_key, encode_value, decode};
  }

  RecordTypes(GroupType type, std::vector<Entry> entries) : type_(type), entries_(std::move(entries)) {}

  bool has_key_type(std::int16_t type) const { return std::ranges::count(entries_, type, &Entry::key_type) > 0; }
  ByteVector encode_key(const Record& record) const { return entry_of(record).encode_key(record); }
  std::optional<ByteVector> encode_value(const Record& record) const {
    if (record.is_tombstone()) return std::nullopt;
    return entry_of(record).encode_value(record);
  }
  Result<Record> decode(BytesView key, std::optional<BytesView> value) const {
    const std::int16_t type = TRY(framing::read_key_type(key));
    const auto found = std::ranges::find(entries_, type, &Entry::key_type);
    if (found != entries_.end()) return found->decode(key, value);
    return Error{Errc::unsupported,
                 fmt::format("key type {} does not belong to a {} group", type, group_type_name(type_))};
  }

 private:
  template <class Change, class Key, class Stored, class Value>
  static Result<Record> read_record(BytesView key_bytes, std::optional<BytesView> value_bytes,
                                    Value (*from_stored)(const Stored&)) {
    auto key = TRY(framing::read_fields<Key>(key_bytes));
    const auto stored = TRY(framing::read_value<Stored>(value_bytes));
    Change change;
    if constexpr (requires { key.member_id; }) change.member_id = std::move(key.member_id);
    if constexpr (requires { key.regular_expression; }) change.regex = std::move(key.regular_expression);
    if (stored) change.value = from_stored(*stored);
    return Record{std::move(key.group_id), std::move(change)};
  }
  const Entry& entry_of(const Record& record) const {
    return *std::ranges::find(entries_, record.change.index(), &Entry::change_index);
  }

  GroupType type_;
  std::vector<Entry> entries_;
};

}  // namespace cordwood::broker::groups::common
