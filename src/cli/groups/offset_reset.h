// Computes and prints the new offsets of --reset-offsets, for consumer, share and streams groups.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "cli/groups/group_tool.h"
#include "cli/groups/table.h"
#include "cli/input/reset_plan.h"

namespace cordwood::cli {

// In the order in which Kafka's tools look for conflicts. Share groups have no --by-duration and no --shift-by.
inline constexpr std::string_view kResetScenarios[] = {"to-offset", "to-datetime", "by-duration", "to-earliest",
                                                       "to-latest", "to-current",  "shift-by",    "from-file"};

using GroupOffsets = std::vector<std::pair<client::GroupPartition, std::int64_t>>;  // in the order of Java's map
using OffsetsByPartition = std::map<client::GroupPartition, std::int64_t>;
using ResetResults = std::vector<std::pair<std::string, GroupOffsets>>;  // by group

// "topic" or "topic:0,1".
struct TopicArgument {
  std::string topic;
  std::optional<std::vector<std::int32_t>> partitions;
};
std::variant<TopicArgument, std::string> parse_topic_argument(const std::string& text);  // or the usage error

class OffsetResetter {
 public:
  using FetchCurrent = std::function<Tried<OffsetsByPartition>()>;

  explicit OffsetResetter(GroupsCommand& command) : command_(command) {}

  // With --from-file, reads and checks the whole file. Call it before any group is changed.
  Tried<void> read_plan(const std::vector<std::string>& groups);
  // Returns the group's rows of that file.
  Tried<GroupOffsets> from_file(const std::string& group);

  // Returns the offsets of any other scenario. It calls `fetch_current` for --to-current and --shift-by.
  Tried<GroupOffsets> new_offsets(std::vector<client::GroupPartition> partitions, const FetchCurrent& fetch_current);

  // Expands the values of `option`, such as "orders" or "orders:0,1". Fails if a partition does not exist.
  Tried<std::vector<client::GroupPartition>> named_partitions(std::string_view option);

 private:
  using Partitions = std::vector<client::GroupPartition>;
  using Found = std::map<client::GroupPartition, client::FoundOffset>;

  Tried<Found> find(const Partitions& partitions, std::int64_t timestamp);
  Tried<GroupOffsets> to_end(const Partitions& partitions, std::int64_t special_timestamp);
  Tried<GroupOffsets> to_time(const Partitions& partitions, std::int64_t timestamp);
  Tried<GroupOffsets> to_current(const Partitions& partitions, const OffsetsByPartition& current);
  Tried<GroupOffsets> shift_by(const Partitions& partitions, const OffsetsByPartition& current);
  Tried<GroupOffsets> clamp_to_logs(GroupOffsets offsets);

  GroupsCommand& command_;
  ResetPlan plan_;
};

// Returns whether the offsets of a consumer or streams group in this state may be reset, and prints an error if not.
bool check_inactive(GroupsCommand& command, const std::string& group, std::string_view state);
// The offsets that a consumer or streams group has committed.
Tried<OffsetsByPartition> committed_offsets(GroupsCommand& command, const std::string& group);

enum class CsvGroupColumn : std::uint8_t { omit, include };
// Also warns on stderr about each name that a spreadsheet would run as a formula.
void print_reset_csv(Session& session, const ResetResults& results, CsvGroupColumn group_column);
// `table` has the columns GROUP, TOPIC, PARTITION and NEW-OFFSET. The default is that of consumer and share groups.
void print_reset_table(GroupsCommand& command, const ResetResults& results,
                       Table table = Table({Table::growing("GROUP"),
                                            Table::growing("TOPIC"),
                                            {"PARTITION", 10},
                                            Table::last("NEW-OFFSET")}));

}  // namespace cordwood::cli
