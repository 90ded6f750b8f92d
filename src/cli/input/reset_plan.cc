#include "cli/input/reset_plan.h"

#include <fmt/format.h>

#include "base/text/text_encoding.h"
#include "cli/input/offset_table.h"

namespace cordwood::cli {

Tried<ResetPlan> make_reset_plan(const TextFile& file, const TopicCatalog& topics, const std::set<std::string>& groups,
                                 GroupSelection selection) {
  const std::vector<OffsetTableRow> rows = TRY(parse_offset_table(file, topics, groups));
  const auto fail = [&](const OffsetTableRow& row, std::string_view cause) { return file.error_at(row.line, cause); };
  ResetPlan plan;
  std::map<std::pair<std::string, client::GroupPartition>, const OffsetTableRow*> first_rows;
  std::vector<const OffsetTableRow*> unselected;
  for (const OffsetTableRow& row : rows) {
    if (!row.group && groups.size() != 1) {
      return fail(row, fmt::format("the row names no group, but {} groups are selected. Pass exactly one --group, or "
                                   "write each row as group,topic,partition,offset.",
                                   groups.size()));
    }
    const std::string& group = row.group ? *row.group : *groups.begin();
    if (!groups.contains(group)) {
      unselected.push_back(&row);
      continue;
    }
    if (const auto cause = topics.why_unknown(row.topic, row.partition)) return fail(row, *cause);
    const client::GroupPartition partition{row.topic, static_cast<std::int32_t>(row.partition)};
    const auto [first, is_first] = first_rows.try_emplace({group, partition}, &row);
    if (is_first) {
      plan.offsets[group].emplace_back(partition, row.offset);
    } else if (first->second->offset != row.offset) {
      return fail(row, fmt::format("the offset of {} is {} here but {} on line {}. Remove one of the rows.",
                                   partition.to_string(), row.offset, first->second->offset, first->second->line));
    }
  }

  const OffsetTableRow& example = unselected.empty() ? rows.front() : *unselected.front();
  const std::string example_group = quote_for_message(example.group.value_or(""));
  for (const std::string& group : groups) {
    if (selection == GroupSelection::all || plan.offsets.contains(group)) continue;
    return fail(example,
                fmt::format("this row is for group {}, and no row is for group {}. Correct the file or --group.",
                            example_group, quote_for_message(group)));
  }
  if (plan.offsets.empty()) {
    return fail(example, fmt::format("group {} does not exist, nor does any other group in the file. Name it with "
                                     "--group to create it.",
                                     example_group));
  }
  if (!unselected.empty()) {
    plan.warning = fmt::format("{} line {}: skipping {} row{} for groups that are not selected, such as {}.", file.path,
                               example.line, unselected.size(), unselected.size() == 1 ? "" : "s", example_group);
  }
  return plan;
}

}  // namespace cordwood::cli
