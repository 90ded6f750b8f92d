#include "protocol/request_outline.h"

#include <utility>

namespace cordwood::protocol {
namespace {

void collect_entry_paths(const RequestEntry& entry, std::size_t depth, std::size_t wanted_depth, EntryPath path,
                         std::vector<EntryPath>& into) {
  path.at(depth) = entry.key;
  if (depth == wanted_depth) return into.push_back(path);
  for (const RequestEntry& inner : entry.entries) collect_entry_paths(inner, depth + 1, wanted_depth, path, into);
}

struct EntryRemoval {
  // Returns nullopt if `entry` is removed.
  std::optional<ByteVector> apply(const RequestEntry& entry, std::size_t depth, EntryPath path) const {
    path.at(depth) = entry.key;
    if (depth == removal_depth && is_removed(path)) return std::nullopt;
    if (depth == removal_depth || entry.entries.empty()) return to_vector(entry.bytes);
    std::vector<ByteVector> kept;
    for (const RequestEntry& inner : entry.entries) {
      if (std::optional<ByteVector> bytes = apply(inner, depth + 1, path)) kept.push_back(*std::move(bytes));
    }
    if (kept.empty()) return std::nullopt;
    const auto list_at = static_cast<std::size_t>(entry.list.data() - entry.bytes.data());
    Encoder encoder(form);
    encoder.raw(entry.bytes.first(list_at));
    encoder.array_count(kept.size());
    for (const ByteVector& bytes : kept) encoder.raw(bytes);
    encoder.raw(entry.bytes.subspan(list_at + entry.list.size()));
    return encoder.take_bytes();
  }

  Form form;
  std::size_t removal_depth;
  const std::function<bool(const EntryPath&)>& is_removed;
};

}  // namespace

std::vector<EntryPath> entries_at(const RequestEntry& request, std::size_t depth) {
  std::vector<EntryPath> paths;
  collect_entry_paths(request, 0, depth, {}, paths);
  return paths;
}

std::optional<ByteVector> without_entries(const RequestEntry& request, Form form, std::size_t depth,
                                          const std::function<bool(const EntryPath&)>& is_removed) {
  return EntryRemoval{form, depth, is_removed}.apply(request, 0, {});
}

}  // namespace cordwood::protocol
