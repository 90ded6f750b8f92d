// Splits and writes the lines of a CSV file.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace cordwood::cli {

// Returns the first line of `text` without its LF. A line break inside a cell in double quotes does not end the line.
std::string_view first_csv_line(std::string_view text);

// Returns the cells of `line`, without trailing empty cells. The separator ' ' stands for any run of spaces and tabs.
//
// Blanks around a cell are dropped. A cell may be enclosed in double, single or typographic quotes, or be written as
// the spreadsheet formula ="text". A quote that does not enclose a whole cell is part of the text.
std::vector<std::string> split_csv_line(std::string_view line, char separator);

// Returns `text` as a cell of a comma-separated line. It is in quotes if Kafka's tools would quote it, or if
// split_csv_line() would otherwise change it.
std::string to_csv_cell(std::string_view text);

}  // namespace cordwood::cli
