// Finds the rows in the file of `kafka-consumer-groups --reset-offsets --from-file`.
//
// Kafka's format is "topic,partition,offset" or "group,topic,partition,offset". This reader also accepts the same table
// as a person or a spreadsheet saves it:
// - Columns may be separated by commas, semicolons, tabs, bars, colons or spaces, or as a "sep=" line says.
// - A header row names the columns, which may then come in any order and among other columns.
// - Blank lines and "#" comments may appear anywhere, and titles before the first row.
//
// Any other line is an error, because it could be a mistyped row.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "cli/input/text_file.h"
#include "cli/input/topic_catalog.h"
#include "cli/support/java_error.h"

namespace cordwood::cli {

struct OffsetTableRow {
  std::size_t line = 0;              // from 1
  std::optional<std::string> group;  // absent if the table has no group column
  std::string topic;
  std::int64_t partition = 0;
  std::int64_t offset = 0;
};

// Returns the rows in file order; there is at least one. It does not check that their partitions exist: `topics` and
// `groups` only help to tell a row from a title or a comment. Fails with an input error that names the line.
Tried<std::vector<OffsetTableRow>> parse_offset_table(const TextFile& file, const TopicCatalog& topics,
                                                      const std::set<std::string>& groups);

}  // namespace cordwood::cli
