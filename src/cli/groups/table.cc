#include "cli/groups/table.h"

#include <fmt/ranges.h>

#include <algorithm>

#include "cli/support/json_rows.h"

namespace cordwood::cli {
namespace {

// Java pads to a number of UTF-16 units. A four-byte character has two of them.
std::size_t java_cell_length(std::string_view utf8) {
  std::size_t length = 0;
  for (const char c : utf8) {
    const auto byte = static_cast<unsigned char>(c);
    if ((byte & 0xC0) != 0x80) length += byte >= 0xF0 ? 2 : 1;
  }
  return length;
}

}  // namespace

void Table::print(GroupsCommand& command, Spacing spacing) const {
  Output& out = command.session.out;
  std::vector<std::string> titles;
  std::vector<std::size_t> widths;
  for (const Column& column : columns_) {
    titles.emplace_back(column.title);
    widths.push_back(column.minimum);
  }
  if (command.options.has("json")) {
    out.write(rows_as_json_lines(titles, rows_));
    return;
  }
  std::vector<std::vector<std::string>> rows = rows_;
  for (auto& row : rows) {
    for (std::size_t i = 0; i < columns_.size(); ++i) {
      row[i] = out.one_line(row[i]);
      if (columns_[i].grows) widths[i] = std::max(widths[i], java_cell_length(row[i]));
    }
  }
  rows.insert(rows.begin(), titles);
  if (spacing == Spacing::blank_line_before) out.write("\n");
  for (const auto& row : rows) {
    for (std::size_t i = 0; i < columns_.size(); ++i) {
      const std::size_t padding = columns_[i].filled ? widths[i] - std::min(widths[i], java_cell_length(row[i])) : 0;
      out.print("{}{}{:{}}", i == 0 ? "" : " ", row[i], "", padding);
    }
    out.write("\n");
  }
}

std::string assignment_cell(const std::vector<client::GroupPartition>& partitions) {
  if (partitions.empty()) return std::string(kMissingCell);
  std::vector<std::string> entries;
  std::string_view topic;
  for (const client::GroupPartition& key : partitions) {
    if (entries.empty() || key.topic != topic) {
      entries.push_back(fmt::format("{}:{}", key.topic, key.partition));
      topic = key.topic;
    } else {
      entries.back() += fmt::format(",{}", key.partition);
    }
  }
  // Kafka sorts the entries as text, with their colons.
  std::ranges::sort(entries);
  return fmt::format("{}", fmt::join(entries, ";"));
}

}  // namespace cordwood::cli
