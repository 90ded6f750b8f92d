#include "cli/groups/offset_reset.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <set>

#include "base/text/java_order.h"
#include "base/text/log_escape.h"
#include "base/text/strings.h"
#include "cli/input/csv.h"
#include "cli/support/java.h"
#include "command/spreadsheet.h"

namespace cordwood::cli {
namespace {

using client::GroupPartition;

std::int32_t reset_partition_hash(const GroupPartition& key) {
  return java_hash_code(key.topic, key.partition);
}

}  // namespace

std::variant<TopicArgument, std::string> parse_topic_argument(const std::string& text) {
  const auto colon = text.find(':');
  if (colon == std::string::npos) return TopicArgument{text, {}};
  if (colon + 1 == text.size() || text.find(':', colon + 1) != std::string::npos) {
    return fmt::format("Invalid topic arg '{}', expected topic name and partitions", text);
  }
  std::vector<std::int32_t> partitions;
  for (const std::string_view part : split_at(std::string_view(text).substr(colon + 1), ',')) {
    const auto partition = parse_number<std::int32_t>(part);
    if (!partition) return fmt::format("Invalid partition '{}' specified in topic arg '{}''", part, text);
    partitions.push_back(*partition);
  }
  return TopicArgument{text.substr(0, colon), std::move(partitions)};
}

Tried<void> OffsetResetter::read_plan(const std::vector<std::string>& groups) {
  const auto path = TRY(tried(command_.options.value("from-file")));
  if (!path) return {};
  const Result<TextFile> file = read_text_file(command_.session, *path);
  if (!file) return input_error(file.error().message());
  const auto topics = fetch_topic_catalog(command_.cluster, "listTopics");
  if (!topics) return runtime_execution(topics.error());
  const auto selection = command_.options.has("all-groups") ? GroupSelection::all : GroupSelection::named;
  plan_ = TRY(make_reset_plan(*file, *topics, {groups.begin(), groups.end()}, selection));
  if (!plan_.warning.empty()) command_.session.err.print("Warning: {}\n", plan_.warning);
  return {};
}

Tried<GroupOffsets> OffsetResetter::from_file(const std::string& group) {
  const GroupOffsets& wanted = plan_.offsets[group];
  if (wanted.empty()) {
    print_error(command_.remarks(),
                fmt::format("No reset plan for group {} found.", command_.remarks().one_line(group)));
  }
  return clamp_to_logs(in_java_order(wanted, [](const auto& offset) { return reset_partition_hash(offset.first); }));
}

Tried<GroupOffsets> OffsetResetter::new_offsets(Partitions partitions, const FetchCurrent& fetch_current) {
  order_as_java(partitions, reset_partition_hash);
  const Options& options = command_.options;
  if (const auto offset = TRY(tried(options.long_value("to-offset")))) {
    GroupOffsets wanted;
    for (const GroupPartition& key : partitions) wanted.emplace_back(key, *offset);
    return clamp_to_logs(std::move(wanted));
  }
  if (options.has("to-earliest")) return to_end(partitions, client::kEarliestTimestamp);
  if (options.has("to-latest")) return to_end(partitions, client::kLatestTimestamp);
  if (options.has("to-current")) return to_current(partitions, TRY(fetch_current()));
  if (const auto text = TRY(tried(options.value("to-datetime")))) {
    std::string error;
    const auto time = parse_java_datetime(*text, error);
    if (!time) return JavaError{"java.text.ParseException", error}.wrapped("java.lang.RuntimeException");
    return to_time(partitions, *time);
  }
  // kafka-share-groups lacks the remaining options, and has checked that one of the above is given.
  if (options.has("shift-by")) return shift_by(partitions, TRY(fetch_current()));
  if (const auto text = TRY(tried(options.value("by-duration")))) {
    const auto duration = parse_java_duration(*text);
    if (!duration) return JavaError{"java.time.format.DateTimeParseException", "Text cannot be parsed to a Duration"};
    return to_time(partitions, command_.session.clock.now().value - *duration);
  }
  return illegal_argument(
      "Option '[reset-offsets]' requires one of the following scenarios: [[to-offset], [to-datetime], [by-duration], "
      "[to-earliest], [to-latest], [shift-by], [from-file], [to-current]]");
}

Tried<std::vector<GroupPartition>> OffsetResetter::named_partitions(std::string_view option) {
  Partitions partitions;
  std::vector<std::string> missing;
  std::set<GroupPartition> seen;
  for (const std::string& word : command_.options.values(option)) {
    const auto argument = parse_topic_argument(word);
    if (const auto* error = std::get_if<std::string>(&argument)) return illegal_argument(*error);
    const auto& [topic, numbers] = std::get<TopicArgument>(argument);
    const auto existing = command_.groups.partitions_of(topic, "describeTopics", command_.deadline());
    if (!existing) return numbers ? runtime_execution(existing.error()) : java_error(existing.error());
    for (const std::int32_t partition : numbers.value_or(*existing)) {
      const GroupPartition key{topic, partition};
      if (std::ranges::find(*existing, partition) == existing->end()) missing.push_back(key.to_string());
      if (seen.insert(key).second) partitions.push_back(key);
    }
  }
  if (missing.empty()) return partitions;
  return java_error({protocol::ErrorCode::UNKNOWN_TOPIC_OR_PARTITION,
                     fmt::format("The partitions \"{}\" do not exist", fmt::join(missing, ","))});
}

Tried<OffsetResetter::Found> OffsetResetter::find(const Partitions& partitions, std::int64_t timestamp) {
  OffsetsByPartition wanted;
  for (const GroupPartition& key : partitions) wanted[key] = timestamp;
  auto found = command_.groups.offsets_at(wanted, command_.deadline());
  if (!found) return runtime_execution(found.error());
  return *std::move(found);
}

Tried<GroupOffsets> OffsetResetter::to_end(const Partitions& partitions, std::int64_t special_timestamp) {
  Found found = TRY(find(partitions, special_timestamp));
  GroupOffsets offsets;
  for (const GroupPartition& key : partitions) offsets.emplace_back(key, found[key].value_or(0));
  return offsets;
}

Tried<GroupOffsets> OffsetResetter::to_time(const Partitions& partitions, std::int64_t timestamp) {
  Found found = TRY(find(partitions, timestamp));
  OffsetsByPartition at_time;
  Partitions without_record;
  for (const GroupPartition& key : partitions) {
    if (const client::FoundOffset offset = found[key]) {
      at_time[key] = *offset;
    } else {
      without_record.push_back(key);
    }
  }
  for (const GroupPartition& key : in_java_order(without_record, reset_partition_hash)) {
    command_.remarks().print("\nWarn: Partition {} from topic {} is empty. Falling back to latest known offset.\n",
                             key.partition, key.topic);
  }
  return to_current(partitions, at_time);
}

// A partition that `current` lacks gets its latest offset.
Tried<GroupOffsets> OffsetResetter::to_current(const Partitions& partitions, const OffsetsByPartition& current) {
  Partitions without_offset = partitions;
  std::erase_if(without_offset, [&](const GroupPartition& key) { return current.contains(key); });
  Found ends = TRY(find(without_offset, client::kLatestTimestamp));
  GroupOffsets offsets;
  for (const GroupPartition& key : partitions) {
    offsets.emplace_back(key, current.contains(key) ? current.at(key) : ends[key].value_or(0));
  }
  return offsets;
}

Tried<GroupOffsets> OffsetResetter::shift_by(const Partitions& partitions, const OffsetsByPartition& current) {
  const std::int64_t shift = TRY(tried(command_.options.long_value("shift-by"))).value_or(0);
  GroupOffsets wanted;
  for (const GroupPartition& key : partitions) {
    if (!current.contains(key)) {
      return illegal_argument(fmt::format(
          "Cannot shift offset for partition {} since there is no current committed offset", key.to_string()));
    }
    // The sum wraps around, as in Java.
    const std::uint64_t sum = static_cast<std::uint64_t>(current.at(key)) + static_cast<std::uint64_t>(shift);
    wanted.emplace_back(key, static_cast<std::int64_t>(sum));
  }
  return clamp_to_logs(std::move(wanted));
}

Tried<GroupOffsets> OffsetResetter::clamp_to_logs(GroupOffsets offsets) {
  Partitions partitions;
  for (const auto& [key, offset] : offsets) partitions.push_back(key);
  Found starts = TRY(find(partitions, client::kEarliestTimestamp));
  Found ends = TRY(find(partitions, client::kLatestTimestamp));
  for (auto& [key, offset] : offsets) {
    const std::int64_t end = ends[key].value_or(0);
    const std::int64_t clamped = offset > end ? end : std::max(offset, starts[key].value_or(0));
    if (clamped == offset) continue;
    log_line(command_.session, Level::warn,
             fmt::format("New offset ({}) is {} offset for topic partition {}. Value will be set to {}.", offset,
                         offset > end ? "higher than latest" : "lower than earliest", key.to_string(), clamped));
    offset = clamped;
  }
  return offsets;
}

bool check_inactive(GroupsCommand& command, const std::string& group, std::string_view state) {
  if (state == "Empty" || state == "Dead") return true;
  print_error(command.remarks(),
              fmt::format("Assignments can only be reset if the group '{}' is inactive, but the current state is {}.",
                          command.remarks().one_line(group), state));
  return false;
}

Tried<OffsetsByPartition> committed_offsets(GroupsCommand& command, const std::string& group) {
  const auto committed = command.groups.committed(group, command.deadline());
  if (!committed) return runtime_execution(committed.error());
  OffsetsByPartition offsets;
  for (const auto& [key, position] : *committed) offsets[key] = position.offset;
  return offsets;
}

void print_reset_csv(Session& session, const ResetResults& results, CsvGroupColumn group_column) {
  Output& out = session.out;
  // An apostrophe would change the name for --from-file, so a formula only gets a warning.
  std::set<std::string_view> formulas;
  const auto cell = [&](const std::string& text) {
    if (looks_like_formula(text)) formulas.insert(text);
    return out.one_line(to_csv_cell(text));
  };
  for (const auto& [group, offsets] : results) {
    for (const auto& [key, offset] : offsets) {
      if (group_column == CsvGroupColumn::include) out.print("{},", cell(group));
      out.print("{},{},{}\n", cell(key.topic), key.partition, offset);
    }
  }
  out.write("\n");
  for (const std::string_view name : formulas) {
    session.err.print("Warning: a spreadsheet would run the name '{}' as a formula. Import the columns as text.\n",
                      escape_for_log(name));
  }
}

void print_reset_table(GroupsCommand& command, const ResetResults& results, Table table) {
  for (const auto& [group, offsets] : results) {
    for (const auto& [key, offset] : offsets) {
      table.add({group, key.topic, std::to_string(key.partition), std::to_string(offset)});
    }
  }
  if (!results.empty()) {
    table.print(command);
  } else if (!command.options.has("json")) {
    command.session.out.write("\n");
  }
}

}  // namespace cordwood::cli
