// The tables of the group commands, which --json turns into one JSON object per row.
#pragma once

#include <fmt/format.h>

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cli/groups/group_tool.h"

namespace cordwood::cli {

inline constexpr std::string_view kMissingCell = "-";

class Table {
 public:
  struct Column {
    std::string_view title;  // json_rows.cc must have a field for it
    std::size_t minimum = 15;
    bool grows = false;  // to the width of its longest cell
    bool filled = true;  // with spaces up to its width
  };
  enum class Spacing : std::uint8_t { none, blank_line_before };

  static Column growing(std::string_view title) { return {.title = title, .grows = true}; }
  static Column last(std::string_view title) { return {.title = title, .filled = false}; }

  explicit Table(std::vector<Column> columns) : columns_(std::move(columns)) {}
  // `row` has one cell for each column. print() escapes control characters on a terminal.
  void add(std::vector<std::string> row) { rows_.push_back(std::move(row)); }
  void print(GroupsCommand& command, Spacing spacing = Spacing::blank_line_before) const;

 private:
  std::vector<Column> columns_;
  std::vector<std::vector<std::string>> rows_;
};

template <class Value>
std::string or_missing(const std::optional<Value>& value) {
  return value ? fmt::format("{}", *value) : std::string(kMissingCell);
}

// For example "orders:0,1;payments:2", or kMissingCell. `partitions` must be sorted.
std::string assignment_cell(const std::vector<client::GroupPartition>& partitions);

}  // namespace cordwood::cli
