#include "datadir/unserved_partitions.h"

#include <fmt/format.h>

#include <algorithm>

namespace cordwood::offline {
namespace {

bool is_served_directory(const PartitionOnDisk& partition) {
  return partition.kind == storage::PartitionDirectoryName::Kind::current;
}

bool matches_any_choice(const std::vector<PartitionChoice>& choices, const TopicPartition& partition) {
  return std::ranges::any_of(choices, [&](const PartitionChoice& choice) { return choice.matches(partition); });
}

// A topic that is left only in unserved directories is an error that says where its records are.
Result<std::vector<PartitionChoice>> parse_read_choices(const DataDirectory& data,
                                                        const std::vector<std::string>& choices) {
  std::vector<TopicPartition> readable;
  for (const PartitionOnDisk& partition : data.partitions) {
    if (is_served_directory(partition) || !data.log_dirs[partition.log_dir].is_whole) {
      readable.push_back(partition.partition);
    }
  }
  std::vector<PartitionChoice> parsed;
  for (const std::string& text : choices) {
    const Result<std::vector<PartitionChoice>> one = parse_choices({text}, readable);
    if (one) {
      parsed.push_back(one->front());
      continue;
    }
    for (const PartitionOnDisk& partition : data.partitions) {
      if (!parse_choices({text}, {&partition.partition, 1})) continue;
      return Error{one.error().code, fmt::format("{}, but {} is {}. To read it, pass its path", one.error().what,
                                                 partition.directory, describe_unserved(partition.kind))};
    }
    return one.error();
  }
  return parsed;
}

}  // namespace

bool is_stray_or_deleted(std::string_view name) {
  using Kind = storage::PartitionDirectoryName::Kind;
  const auto parsed = storage::parse_partition_directory(name);
  return parsed && (parsed->kind == Kind::stray || parsed->kind == Kind::deleted);
}

std::string_view describe_unserved(storage::PartitionDirectoryName::Kind kind) {
  using Kind = storage::PartitionDirectoryName::Kind;
  if (kind == Kind::future) return "the unfinished copy of a partition that is being moved";
  return kind == Kind::deleted ? "a deleted partition" : "a stray partition";
}

Result<ReadChoice> choose_to_read(const DataDirectory& data, const std::vector<std::string>& choices) {
  const auto is_called = [](const PartitionOnDisk& partition, const std::string& text) {
    return !is_served_directory(partition) && io::file_name(partition.directory) == text;
  };
  std::vector<std::string> topics = choices;
  std::erase_if(topics, [&](const std::string& text) {
    return std::ranges::any_of(data.partitions, [&](const PartitionOnDisk& each) { return is_called(each, text); });
  });
  const std::vector<PartitionChoice> parsed = TRY(parse_read_choices(data, topics));
  ReadChoice chosen;
  for (const PartitionOnDisk& partition : data.partitions) {
    const bool is_given = !data.log_dirs[partition.log_dir].is_whole;
    const bool is_named = std::ranges::any_of(choices, [&](const auto& text) { return is_called(partition, text); });
    const bool matches = choices.empty() ? is_given || partition.partition.topic != kClusterMetadata
                                         : matches_any_choice(parsed, partition.partition);
    if (is_named || (matches && (is_given || is_served_directory(partition)))) {
      chosen.partitions.push_back(&partition);
    } else if (matches && (partition.size() > ByteCount{0} || !partition.is_readable)) {
      chosen.skipped.push_back(&partition);
    }
  }
  return chosen;
}

std::string describe_skipped(const PartitionOnDisk& partition) {
  return fmt::format("skipped {}, which is {}. To read it, pass its path", partition.directory,
                     describe_unserved(partition.kind));
}

}  // namespace cordwood::offline
