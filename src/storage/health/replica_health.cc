#include "storage/health/replica_health.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <charconv>
#include <cstddef>
#include <map>
#include <string_view>
#include <utility>
#include <vector>

#include "storage/java_properties.h"

namespace cordwood::storage {
namespace {

std::optional<Offset> parse_health_offset(std::string_view text) {
  Offset offset;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), offset.value);
  if (error != std::errc() || end != text.data() + text.size() || offset < Offset{0}) return std::nullopt;
  return offset;
}

std::optional<std::vector<Offset>> parse_health_list(std::string_view text) {
  std::vector<Offset> numbers;
  while (!text.empty()) {
    const std::size_t end = std::min(text.find_first_of(",:"), text.size());
    const std::optional<Offset> number = parse_health_offset(text.substr(0, end));
    if (!number) return std::nullopt;
    numbers.push_back(*number);
    text.remove_prefix(std::min(end + 1, text.size()));
  }
  return numbers;
}

std::optional<ReplicaHealth> parse_replica_health(std::string_view text) {
  Result<std::map<std::string, std::string>> parsed = parse_java_properties(text);
  if (!parsed) return std::nullopt;
  std::map<std::string, std::string>& values = *parsed;
  bool is_valid = values["version"] == "1";
  const auto flag = [&](const char* key) {
    is_valid = is_valid && (values[key] == "true" || values[key] == "false");
    return values[key] == "true";
  };
  const auto offset = [&](const char* key) {
    const std::optional<Offset> number = parse_health_offset(values[key]);
    is_valid = is_valid && number;
    return number.value_or(Offset{0});
  };
  const auto optional_offset = [&](const char* key) { return values.contains(key) ? offset(key) : Offset{0}; };
  const std::optional<std::vector<Offset>> suspects = parse_health_list(values["suspect.offsets"]);
  const std::optional<std::vector<Offset>> ranges = parse_health_list(values["given.up"]);
  if (!suspects || !ranges || ranges->size() % 2 != 0) return std::nullopt;
  ReplicaHealth health{.suspect_offsets = {suspects->begin(), suspects->end()},
                       .is_stale = flag("stale"),
                       .is_short = flag("short"),
                       .committed_end = offset("committed.end"),
                       .sparse_below = offset("sparse.below"),
                       .cause = values["cause"],
                       .is_unproven = values.contains("unproven") && flag("unproven"),
                       .may_diverge = values.contains("may.diverge") && flag("may.diverge"),
                       .compacted_below = optional_offset("compacted.below"),
                       .unordered_below = optional_offset("unordered.below"),
                       .flushed_end = offset(values.contains("flushed.end") ? "flushed.end" : "committed.end")};
  for (std::size_t i = 0; i < ranges->size(); i += 2) health.given_up[(*ranges)[i]] = (*ranges)[i + 1];
  return is_valid ? std::optional(std::move(health)) : std::nullopt;
}

std::string format_replica_health(const ReplicaHealth& health) {
  std::string text =
      fmt::format("version=1\nsuspect.offsets={}\nstale={}\nshort={}\ncommitted.end={}\nsparse.below={}\ncause={}\n",
                  fmt::join(health.suspect_offsets, ","), health.is_stale, health.is_short, health.committed_end,
                  health.sparse_below, escape_java_property_value(health.cause));
  if (health.is_unproven) text += "unproven=true\n";
  if (health.may_diverge) text += "may.diverge=true\n";
  if (health.unordered_below > Offset{0}) text += fmt::format("unordered.below={}\n", health.unordered_below);
  if (health.compacted_below > Offset{0}) text += fmt::format("compacted.below={}\n", health.compacted_below);
  std::vector<std::string> ranges;
  for (const auto& [from, to] : health.given_up) ranges.push_back(fmt::format("{}:{}", from, to));
  if (!ranges.empty()) text += fmt::format("given.up={}\n", fmt::join(ranges, ","));
  if (health.flushed_end != health.committed_end) text += fmt::format("flushed.end={}\n", health.flushed_end);
  return text;
}

}  // namespace

void ReplicaHealth::add(const ReplicaHealth& other) {
  if (is_intact() || cause.empty() || (!has_evidence() && other.has_evidence())) cause = other.cause;
  if (other.is_short) is_unproven = other.is_unproven && (!is_short || is_unproven);
  suspect_offsets.insert(other.suspect_offsets.begin(), other.suspect_offsets.end());
  for (const auto& [from, to] : other.given_up) given_up[from] = std::max(given_up[from], to);
  is_stale = is_stale || other.is_stale;
  is_short = is_short || other.is_short;
  may_diverge = may_diverge || other.may_diverge;
  committed_end = std::max(committed_end, other.committed_end);
  flushed_end = std::max(flushed_end, other.flushed_end);
  sparse_below = std::max(sparse_below, other.sparse_below);
  compacted_below = std::max(compacted_below, other.compacted_below);
  unordered_below = std::max(unordered_below, other.unordered_below);
}

void ReplicaHealth::clear_short() {
  is_short = is_unproven = may_diverge = false;
  committed_end = flushed_end = Offset{0};
  if (is_intact()) cause.clear();
}

void ReplicaHealth::clear_faults() {
  suspect_offsets.clear();
  given_up.clear();
  is_stale = false;
  clear_short();
}

bool overlaps(const GivenUpRanges& ranges, Offset from, Offset to) {
  return std::ranges::any_of(ranges, [&](const auto& range) { return range.first < to && from < range.second; });
}

Result<ReplicaHealth> read_replica_health(io::FileSystem& fs, const io::Path& partition_directory) {
  const Result<ByteVector> bytes = io::read_file(fs, io::join(partition_directory, kReplicaHealthFile), {16 * MiB});
  if (!bytes && bytes.error().code == Errc::not_found) return ReplicaHealth();
  if (!bytes && bytes.error().code != Errc::limit) return bytes.error();
  const std::optional<ReplicaHealth> health = bytes ? parse_replica_health(as_text(*bytes)) : std::nullopt;
  return health.value_or(ReplicaHealth{
      .is_short = true, .cause = fmt::format("{} is malformed", kReplicaHealthFile), .may_diverge = true});
}

Result<void> write_replica_health(io::FileSystem& fs, const io::Path& partition_directory,
                                  const ReplicaHealth& health) {
  const io::Path path = io::join(partition_directory, kReplicaHealthFile);
  if (health.is_intact() &&
      std::max({health.sparse_below, health.compacted_below, health.unordered_below}) == Offset{0}) {
    if (!TRY(fs.exists(path))) return {};
    TRY(fs.remove_file(path));
    return fs.sync_directory(partition_directory);
  }
  return io::write_file_atomically(fs, path, as_bytes(format_replica_health(health)));
}

Result<void> add_replica_faults(io::FileSystem& fs, const io::Path& partition_directory, const ReplicaHealth& faults) {
  ReplicaHealth health = TRY(read_replica_health(fs, partition_directory));
  health.add(faults);
  return write_replica_health(fs, partition_directory, health);
}

Result<void> mark_as_restored(io::FileSystem& fs, const io::Path& log_directory) {
  return io::write_file_atomically(fs, io::join(log_directory, kRestoredFile), {});
}

}  // namespace cordwood::storage
