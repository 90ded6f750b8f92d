#include "remote_log/layouts/segment_objects.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <iterator>
#include <map>
#include <tuple>
#include <utility>

#include "storage/text_number.h"

namespace cordwood::remote_log {
namespace {

constexpr std::size_t kUuidTextSize = 22;

template <class Number>
std::optional<Number> parse_key_number(std::string_view digits) {
  const std::optional<Number> value = storage::parse_number<Number>(digits);
  return value >= 0 ? value : std::nullopt;
}

// The result has no objects yet.
std::optional<ListedSegment> parse_segment_key(std::string_view key, const KeyScheme& scheme) {
  key.remove_prefix(scheme.prefix.size());
  const std::size_t slash = key.rfind('/');
  const std::size_t dot = key.rfind('.');
  if (slash == std::string_view::npos || dot == std::string_view::npos || dot < slash) return std::nullopt;
  const std::string_view suffix = key.substr(dot);
  if (suffix != scheme.optional_suffix && std::ranges::count(scheme.required_suffixes, suffix) == 0) {
    return std::nullopt;
  }
  const std::string_view stem = key.substr(slash + 1, dot - slash - 1);
  std::string_view digits = stem;
  const std::optional<Uuid> id = take_last_uuid(digits, '-');
  const std::optional<std::int64_t> base_offset = parse_key_number<std::int64_t>(digits);
  std::optional<TopicIdPartition> partition = scheme.parse_directory(key.substr(0, slash));
  if (!id || !base_offset || !partition || stem != segment_file_stem({*base_offset}, *id)) return std::nullopt;
  if (partition->name.topic.empty() || partition->name.topic.contains('/')) return std::nullopt;
  return ListedSegment{.partition = std::move(*partition), .id = *id, .base_offset = {*base_offset}};
}

void add_missing_keys(ListedSegment& segment, const KeyScheme& scheme) {
  const std::string& any_key = segment.objects.front().key;
  for (const std::string_view suffix : scheme.required_suffixes) {
    std::string key = any_key.substr(0, any_key.rfind('.')).append(suffix);
    if (std::ranges::count(segment.objects, key, &ObjectInfo::key) == 0) segment.missing_keys.push_back(std::move(key));
  }
}

}  // namespace

std::string segment_file_stem(Offset base_offset, Uuid id) {
  return fmt::format("{:020}-{}", base_offset, id.to_string());
}

std::optional<Uuid> take_last_uuid(std::string_view& text, char separator) {
  // An id can contain '-', so it is found by its length.
  if (text.size() <= kUuidTextSize || text[text.size() - kUuidTextSize - 1] != separator) return std::nullopt;
  const std::optional<Uuid> id = Uuid::parse(text.substr(text.size() - kUuidTextSize));
  text.remove_suffix(kUuidTextSize + 1);
  return id;
}

std::optional<PartitionId> take_last_partition(std::string_view& text, char separator) {
  const std::size_t at = text.rfind(separator);
  if (at == std::string_view::npos) return std::nullopt;
  const std::string_view digits = text.substr(at + 1);
  const std::optional<std::int32_t> number = parse_key_number<std::int32_t>(digits);
  if (!number || digits != std::to_string(*number)) return std::nullopt;
  text = text.substr(0, at);
  return PartitionId{*number};
}

Result<std::vector<ListedSegment>> list_segments(ObjectStore& objects, const KeyScheme& scheme,
                                                 const std::optional<std::string>& topic, const std::stop_token& stop) {
  std::map<std::tuple<TopicIdPartition, Offset, Uuid>, ListedSegment> found;
  const auto add = [&](ObjectInfo object) {
    const std::optional<ListedSegment> segment = parse_segment_key(object.key, scheme);
    if (!segment || (topic && segment->partition.name.topic != *topic)) return;
    const auto entry = found.try_emplace({segment->partition, segment->base_offset, segment->id}, *segment).first;
    entry->second.objects.push_back(std::move(object));
  };
  TRY(objects.list(std::string(scheme.prefix) + (topic ? *topic + "-" : ""), add, stop));
  std::vector<ListedSegment> segments;
  for (auto& [name, segment] : found) {
    std::ranges::sort(segment.objects, {}, &ObjectInfo::key);
    add_missing_keys(segment, scheme);
    segments.push_back(std::move(segment));
  }
  return segments;
}

Result<void> read_object_range(ObjectStore& objects, const std::string& key, FilePosition position,
                               MutableBytesView into, const std::stop_token& stop) {
  if (into.empty()) return {};
  const std::size_t count = TRY(objects.read(key, position, into, stop));
  if (count == into.size()) return {};
  return Error{Errc::corrupt, fmt::format("{}/{} is truncated: it has only {} of the {} bytes from position {}",
                                          objects.location(), key, count, into.size(), position)};
}

Result<void> check_log_range(const std::string& key, ByteCount log_size, FilePosition position, BytesView bytes) {
  if (position.value >= 0 && position.value <= log_size.value - std::ssize(bytes)) return {};
  return Error{Errc::out_of_range, fmt::format("{} bytes at position {} are not within the {} bytes of {}",
                                               bytes.size(), position, log_size, key)};
}

ByteCount max_companion_size(Companion which, ByteCount log_size) {
  // These two describe the whole log. The others have at most one entry per batch, but may be preallocated.
  if (which == Companion::producer_snapshot || which == Companion::leader_epochs) return {512 * MiB};
  return std::max(log_size, ByteCount{16 * MiB});
}

}  // namespace cordwood::remote_log
