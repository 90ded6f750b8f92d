#include "node/monitoring/block_devices.h"

#include <algorithm>
#include <charconv>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "base/text/strings.h"
#include "node/monitoring/proc_file.h"

namespace cordwood::node {
namespace {

constexpr std::string_view kDecimalDigits = "0123456789";

// The kernel writes a space, a tab, a line feed or a backslash as a backslash and three octal digits.
std::string unescape_mount_field(std::string_view field) {
  std::string text;
  for (std::size_t i = 0; i < field.size(); ++i) {
    if (field[i] != '\\' || field.size() - i < 4) {
      text += field[i];
      continue;
    }
    unsigned code = 0;
    std::from_chars(field.data() + i + 1, field.data() + i + 4, code, 8);
    text += static_cast<char>(code);
    i += 3;
  }
  return text;
}

bool is_at_or_below(std::string_view path, std::string_view directory) {
  return path.starts_with(directory) &&
         (directory == "/" || path.size() == directory.size() || path[directory.size()] == '/');
}

// The kernel names a partition after its disk: sda1, or nvme0n1p1 if the disk's name ends in a digit.
bool is_partition_of(std::string_view name, std::string_view disk) {
  const std::string stem = std::string(disk) + (kDecimalDigits.contains(disk.back()) ? "p" : "");
  return name.size() > stem.size() && name.starts_with(stem) &&
         name.find_first_not_of(kDecimalDigits, stem.size()) == std::string_view::npos;
}

struct DiskstatsRow {
  std::string number;
  DeviceActivity activity;
};

std::vector<DiskstatsRow> parse_diskstats(std::string_view diskstats) {
  constexpr std::size_t kBusyMillisecondsField = 12;
  std::vector<DiskstatsRow> rows;
  for (const std::string_view line : split_at(diskstats, '\n')) {
    const std::vector<std::string_view> fields = proc_fields(line);
    if (fields.size() <= kBusyMillisecondsField) continue;
    const std::string_view text = fields[kBusyMillisecondsField];
    std::int64_t busy_ms = 0;
    if (std::from_chars(text.data(), text.data() + text.size(), busy_ms).ec != std::errc()) continue;
    rows.push_back(
        {std::string(fields[0]).append(":").append(fields[1]), {std::string(fields[2]), to_ns(DurationMs{busy_ms})}});
  }
  return rows;
}

}  // namespace

std::optional<Mount> find_mount(std::string_view mountinfo, std::string_view canonical_path) {
  constexpr std::size_t kDeviceField = 2;
  constexpr std::size_t kMountPointField = 4;
  std::optional<Mount> found;
  std::size_t found_length = 0;
  for (const std::string_view line : split_at(mountinfo, '\n')) {
    const std::vector<std::string_view> fields = proc_fields(line);
    // The type and the source follow the separator.
    const auto separator = std::ranges::find(fields, "-");
    if (fields.size() <= kMountPointField || std::distance(separator, fields.end()) < 3) continue;
    const std::string mount_point = unescape_mount_field(fields[kMountPointField]);
    // Of several mounts at one point, the last hides the others.
    if (mount_point.size() < found_length || !is_at_or_below(canonical_path, mount_point)) continue;
    found = Mount{std::string(fields[kDeviceField]), unescape_mount_field(separator[2])};
    found_length = mount_point.size();
  }
  return found;
}

std::optional<DeviceActivity> find_device_activity(std::string_view diskstats, const Mount& mount) {
  const std::vector<DiskstatsRow> rows = parse_diskstats(diskstats);
  auto device = std::ranges::find(rows, mount.device_number, &DiskstatsRow::number);
  // btrfs has a device number of its own.
  if (device == rows.end()) {
    device = std::ranges::find_if(rows, [&](const auto& row) { return mount.source == "/dev/" + row.activity.name; });
  }
  if (device == rows.end()) return std::nullopt;
  const auto disk = std::ranges::find_if(
      rows, [&](const DiskstatsRow& row) { return is_partition_of(device->activity.name, row.activity.name); });
  return disk != rows.end() ? disk->activity : device->activity;
}

}  // namespace cordwood::node
