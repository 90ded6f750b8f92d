#include "storage/health/replica_health.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <charconv>
#include <map>
#include <string_view>

#include "storage/java_properties.h"

namespace cordwood::storage {
namespace {

std::optional<Offset> parse_health_offset(std::string_view text) {
  Offset offset;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), offset.value);
  if (error != std::errc() || end != text.data() + text.size() || offset < Offset{0}) return std::nullopt;
  return offset;
}

std::optional<ReplicaHealth> parse_replica_health(std::string_view text) {
  Result<std::map<std::string, std::string>> parsed = parse_java_properties(text);
  if (!parsed) return std::nullopt;
  std::map<std::string, std::string>& values = *parsed;
  const auto is_flag = [&](const char* key) { return values[key] == "true" || values[key] == "false"; };
  const std::optional<Offset> committed_end = parse_health_offset(values["committed.end"]);
  const std::optional<Offset> sparse_below = parse_health_offset(values["sparse.below"]);
  if (values["version"] != "1" || !is_flag("stale") || !is_flag("short") || !committed_end || !sparse_below) {
    return std::nullopt;
  }
  ReplicaHealth health{.is_stale = values["stale"] == "true",
                       .is_short = values["short"] == "true",
                       .committed_end = *committed_end,
                       .sparse_below = *sparse_below,
                       .cause = values["cause"]};
  for (std::string_view rest = values["suspect.offsets"]; !rest.empty();) {
    const std::size_t comma = std::min(rest.find(','), rest.size());
    const std::optional<Offset> offset = parse_health_offset(rest.substr(0, comma));
    if (!offset) return std::nullopt;
    health.suspect_offsets.insert(*offset);
    rest.remove_prefix(std::min(comma + 1, rest.size()));
  }
  return health;
}

}  // namespace

void ReplicaHealth::add(const ReplicaHealth& other) {
  if (is_intact() || cause.empty()) cause = other.cause;
  suspect_offsets.insert(other.suspect_offsets.begin(), other.suspect_offsets.end());
  is_stale = is_stale || other.is_stale;
  is_short = is_short || other.is_short;
  committed_end = std::max(committed_end, other.committed_end);
  sparse_below = std::max(sparse_below, other.sparse_below);
}

void ReplicaHealth::clear_short() {
  is_short = false;
  committed_end = Offset{0};
  if (is_intact()) cause.clear();
}

Result<ReplicaHealth> read_replica_health(io::FileSystem& fs, const io::Path& partition_directory) {
  const Result<ByteVector> bytes = io::read_file(fs, io::join(partition_directory, kReplicaHealthFile), {MiB});
  if (!bytes && bytes.error().code == Errc::not_found) return ReplicaHealth();
  if (!bytes && bytes.error().code != Errc::limit) return bytes.error();
  const std::optional<ReplicaHealth> health = bytes ? parse_replica_health(as_text(*bytes)) : std::nullopt;
  return health.value_or(ReplicaHealth{.is_short = true, .cause = fmt::format("{} is malformed", kReplicaHealthFile)});
}

Result<void> write_replica_health(io::FileSystem& fs, const io::Path& partition_directory,
                                  const ReplicaHealth& health) {
  const io::Path path = io::join(partition_directory, kReplicaHealthFile);
  if (health.is_intact() && health.sparse_below == Offset{0}) {
    if (!TRY(fs.exists(path))) return {};
    TRY(fs.remove_file(path));
    return fs.sync_directory(partition_directory);
  }
  const std::string text =
      fmt::format("version=1\nsuspect.offsets={}\nstale={}\nshort={}\ncommitted.end={}\nsparse.below={}\ncause={}\n",
                  fmt::join(health.suspect_offsets, ","), health.is_stale, health.is_short, health.committed_end,
                  health.sparse_below, escape_java_property_value(health.cause));
  return io::write_file_atomically(fs, path, as_bytes(text));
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
