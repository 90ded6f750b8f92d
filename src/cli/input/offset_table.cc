#include "cli/input/offset_table.h"

#include <fmt/format.h>

#include <algorithm>
#include <span>
#include <string_view>
#include <utility>
#include <variant>

#include "base/text/strings.h"
#include "base/text/text_encoding.h"
#include "cli/input/csv.h"
#include "cli/input/whole_number.h"

namespace cordwood::cli {
namespace {

using TableCells = std::vector<std::string>;

constexpr std::string_view kTableSeparators = "\t;|,: ";  // the earlier one wins a tie
constexpr std::string_view kRowFormats = "Write each row as topic,partition,offset or group,topic,partition,offset.";
constexpr std::size_t kMaxTableLineSize = 65'536;  // twice the longest group name

struct TableLine {
  std::size_t number = 0;
  std::string_view text;
};

// Positions of the columns, from 0.
struct OffsetColumns {
  std::optional<std::size_t> group;
  std::size_t topic = 0;
  std::size_t partition = 0;
  std::size_t offset = 0;
  std::size_t count = 0;  // including the columns that are not used
  std::size_t line = 0;   // of the header or the first row, which decided the positions
  bool has_header = false;
};

std::size_t count_number_cells(const TableCells& cells) {
  return static_cast<std::size_t>(std::ranges::count_if(cells, looks_like_number));
}

std::size_t count_filled_cells(const TableCells& cells) {
  return cells.size() - static_cast<std::size_t>(std::ranges::count(cells, std::string()));
}

bool has_topic_syntax(std::string_view text) {
  return !text.empty() && std::ranges::all_of(text, [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '.' || c == '_' ||
           c == '-';
  });
}

// True if the cells include a topic name and two numbers.
bool has_row_shape(const TableCells& cells) {
  const auto fits = [](const std::string& cell) { return looks_like_number(cell) || has_topic_syntax(cell); };
  return count_number_cells(cells) >= 2 && std::ranges::count_if(cells, fits) >= 3;
}

// Returns the separator that makes the most lines look like rows, or nothing if there is no such line.
std::optional<char> detect_table_separator(std::span<const TableLine> lines) {
  std::optional<char> best;
  std::ptrdiff_t best_count = 0;
  for (const char separator : kTableSeparators) {
    const std::ptrdiff_t count = std::ranges::count_if(
        lines, [&](const TableLine& line) { return has_row_shape(split_csv_line(line.text, separator)); });
    if (count > best_count) {
      best = separator;
      best_count = count;
    }
  }
  return best;
}

// "NEW-OFFSET", "New offset" and "newOffset" all become "newoffset".
std::string normalize_column_name(std::string_view cell) {
  std::string name;
  for (const char c : cell) {
    if (c >= 'a' && c <= 'z') name += c;
    if (c >= 'A' && c <= 'Z') name += ascii_lower(c);
  }
  return name;
}

// The cells of a line that name each column.
struct HeaderMatches {
  std::vector<std::size_t> group;
  std::vector<std::size_t> topic;
  std::vector<std::size_t> partition;
  std::vector<std::size_t> offset;

  explicit HeaderMatches(const TableCells& cells) {
    std::vector<std::size_t> other_offsets;  // such as CURRENT-OFFSET
    for (std::size_t i = 0; i < cells.size(); ++i) {
      const std::string name = normalize_column_name(cells[i]);
      const auto is_one_of = [&](std::initializer_list<std::string_view> names) {
        return std::ranges::find(names, name) != names.end();
      };
      if (is_one_of({"group", "groups", "groupid", "groupname", "consumergroup", "consumergroupid"})) {
        group.push_back(i);
      } else if (is_one_of({"topic", "topics", "topicname", "kafkatopic"})) {
        topic.push_back(i);
      } else if (is_one_of({"partition", "partitions", "partitionid", "partitionno", "partitionnumber", "part"})) {
        partition.push_back(i);
      } else if (is_one_of({"offset", "offsets", "newoffset", "targetoffset"})) {
        offset.push_back(i);
      } else if (name.ends_with("offset")) {
        other_offsets.push_back(i);
      }
    }
    if (offset.empty()) offset = std::move(other_offsets);
  }

  int named_columns() const { return !group.empty() + !topic.empty() + !partition.empty() + !offset.empty(); }
};

class OffsetTableParser {
 public:
  OffsetTableParser(const TextFile& file, const TopicCatalog& topics, const std::set<std::string>& groups)
      : file_(file), topics_(topics), groups_(groups) {}

  Tried<std::vector<OffsetTableRow>> parse() {
    const std::vector<TableLine> lines = TRY(split_lines());
    if (!separator_) separator_ = choose_separator(lines);
    for (const TableLine& line : lines) TRY(parse_line(line));
    if (title_error_) return *title_error_;
    if (rows_.empty()) {
      return file_.error_at(lines.empty() ? 1 : lines.back().number,
                            fmt::format("the file has no rows. {}", kRowFormats));
    }
    return std::move(rows_);
  }

 private:
  JavaError fail(const TableLine& line, std::string_view cause) const { return file_.error_at(line.number, cause); }

  // Leaves out blank lines and Excel's "sep=" line.
  Tried<std::vector<TableLine>> split_lines() {
    std::vector<TableLine> lines;
    std::string_view rest = file_.text;
    for (std::size_t number = 1; !rest.empty(); ++number) {
      const TableLine line{number, first_csv_line(rest)};
      number += static_cast<std::size_t>(std::ranges::count(line.text, '\n'));
      rest.remove_prefix(std::min(line.text.size() + 1, rest.size()));
      if (line.text.size() > kMaxTableLineSize) {
        return fail(line, fmt::format("the line is longer than {} bytes. {}", kMaxTableLineSize, kRowFormats));
      }
      const std::string_view unquoted = line.text.substr(line.text.starts_with('"') ? 1 : 0);
      if (lines.empty() && unquoted.size() > 4 && (unquoted.starts_with("sep=") || unquoted.starts_with("SEP="))) {
        separator_ = unquoted[4];
      } else if (!trim_blanks(line.text).empty()) {
        lines.push_back(line);
      }
    }
    return lines;
  }

  static char choose_separator(std::span<const TableLine> lines) {
    constexpr std::size_t kSampleLines = 200;
    lines = lines.first(std::min(lines.size(), kSampleLines));
    if (const std::optional<char> detected = detect_table_separator(lines)) return *detected;
    // No line is a valid row. The most likely separator still gives the best error message.
    for (const char separator : std::string_view("\t;")) {
      if (!lines.empty() && lines.back().text.contains(separator)) return separator;
    }
    return ',';
  }

  Tried<void> parse_line(const TableLine& line) {
    char separator = *separator_;
    TableCells cells = split_csv_line(line.text, separator);
    if (cells.size() == 1) {
      // The line has another separator, or a spreadsheet has read the whole row into one cell.
      if (const std::optional<char> inner = separator_inside(cells.front())) {
        separator = *inner;
        cells = split_csv_line(cells.front(), separator);
      }
    }
    if (cells.empty()) return {};

    if (trim_blanks(line.text).starts_with('#') && !groups_.contains(cells.front())) {
      if (count_number_cells(cells) >= 2 && is_spreadsheet_error(cells.front())) {
        return file_.error_at(line.number,
                              fmt::format("{} is the error value of a spreadsheet formula. Correct or delete this row.",
                                          quote_for_message(cells.front())));
      }
      // "# topic,offset,partition" is a header, and it matters because of its order.
      const bool names_columns = is_header(cells) && HeaderMatches(cells).named_columns() >= 3;
      if (separator == ' ' && cells.front() == "#") cells.erase(cells.begin());
      if (names_columns && rows_.empty()) return parse_header(line, cells);
      return {};
    }
    if (is_header(cells)) return parse_header(line, cells);
    if (rows_.empty() && !has_row_shape(cells) && is_title(cells)) return check_title(line, cells);

    const bool names_topic_and_number = names_topic(cells) && count_number_cells(cells) > 0;
    const Tried<OffsetTableRow> row = parse_row(line, std::move(cells), separator);
    if (row) {
      rows_.push_back(*row);
    } else if (columns_ || names_topic_and_number) {
      return title_error_.value_or(row.error());
    } else if (!title_error_) {
      title_error_ = row.error();
    }
    return {};
  }

  // "#N/A", "#REF!", "#NAME?" and their translations, such as "#NV" and "#BEZUG!".
  static bool is_spreadsheet_error(std::string_view cell) {
    if (cell.size() < 3 || std::ranges::any_of(cell, [](char c) { return c >= 'a' && c <= 'z'; })) return false;
    return cell.starts_with("#N/") || cell == "#NV" || cell.ends_with('!') || cell.ends_with('?');
  }

  static std::optional<char> separator_inside(std::string_view cell) {
    const TableLine line[] = {{0, cell}};
    if (const std::optional<char> detected = detect_table_separator(line)) return detected;
    for (const char separator : kTableSeparators) {
      // Split at spaces, many a title would pass for a header.
      if (separator != ' ' && is_header(split_csv_line(cell, separator))) return separator;
    }
    return {};
  }

  static bool is_header(const TableCells& cells) {
    return count_filled_cells(cells) >= 3 && count_number_cells(cells) < 2 && HeaderMatches(cells).named_columns() >= 2;
  }

  bool names_topic(const TableCells& cells) const {
    return std::ranges::any_of(cells, [&](const std::string& cell) { return topics_.has_topic(cell); });
  }

  // A title has no number in a cell of its own, and does not start like a row.
  bool is_title(const TableCells& cells) const {
    if (count_number_cells(cells) > 0) return false;
    if (columns_ || count_filled_cells(cells) > 1) return !names_topic(cells);
    return std::ranges::none_of(kTableSeparators, [&](char separator) {
      const TableCells parts = split_csv_line(cells.back(), separator);
      const auto is_topic = [&](const std::string& part) { return topics_.has_topic(part); };
      const auto topic = std::ranges::find_if(parts, is_topic);
      return topic != parts.end() && topic + 1 != parts.end() && looks_like_number(topic[1]);
    });
  }

  // A header in another language is skipped like a title, unless its one known name contradicts Kafka's column order.
  Tried<void> check_title(const TableLine& line, const TableCells& cells) {
    if (columns_ || separator_ == ' ' || count_filled_cells(cells) < 3) return {};
    const HeaderMatches matches(cells);
    const auto is_misplaced = [&](const std::vector<std::size_t>& found, std::size_t from_end) {
      return !found.empty() && found.front() + from_end != cells.size();
    };
    if (!title_error_ &&
        (is_misplaced(matches.topic, 3) || is_misplaced(matches.partition, 2) || is_misplaced(matches.offset, 1))) {
      title_error_ = file_.error_at(
          line.number, "the order of the columns is unclear. Name the columns topic, partition and offset.");
    }
    return {};
  }

  Tried<void> parse_header(const TableLine& line, const TableCells& cells) {
    HeaderMatches matches(cells);
    // Unknown names are fine for the group and the topic if they stand where Kafka's format has them.
    const std::size_t count = cells.size();
    if (count <= 4 && matches.partition == std::vector{count - 2} && matches.offset == std::vector{count - 1}) {
      if (matches.topic.empty() && matches.group != std::vector{count - 3}) matches.topic = {count - 3};
      const bool first_is_named = !normalize_column_name(cells.front()).empty() || cells.front().size() > 1;
      if (matches.group.empty() && matches.topic == std::vector<std::size_t>{1} && first_is_named) matches.group = {0};
    }
    const std::pair<std::string_view, const std::vector<std::size_t>*> wanted[] = {{"topic", &matches.topic},
                                                                                   {"partition", &matches.partition},
                                                                                   {"offset", &matches.offset},
                                                                                   {"group", &matches.group}};
    for (const auto& [name, found] : wanted) {
      if (found->size() > 1) {
        return fail(line, fmt::format("both {} and {} could be the {} column. Name only one column \"{}\".",
                                      quote_for_message(cells[(*found)[0]]), quote_for_message(cells[(*found)[1]]),
                                      name, name));
      }
      if (found->empty() && name != "group") {
        return fail(line,
                    fmt::format("the header has no {} column. Name the columns topic, partition and offset.", name));
      }
    }
    columns_ = OffsetColumns{.topic = matches.topic.front(),
                             .partition = matches.partition.front(),
                             .offset = matches.offset.front(),
                             .count = count,
                             .line = line.number,
                             .has_header = true};
    if (!matches.group.empty()) columns_->group = matches.group.front();
    if (rows_.empty()) title_error_.reset();
    return {};
  }

  Tried<OffsetTableRow> parse_row(const TableLine& line, TableCells cells, char separator) {
    const bool has_header = columns_ && columns_->has_header;
    if (!has_header) {
      cells.erase(cells.begin(), std::ranges::find_if(cells, [](const std::string& cell) { return !cell.empty(); }));
    }
    const OffsetColumns columns = columns_ ? *columns_ : TRY(columns_of_first_row(line, cells));
    // Only a header and a real separator make it clear which cells a short row has left out.
    if (cells.size() > columns.count || (cells.size() < columns.count && (!has_header || separator == ' '))) {
      const bool may_be_split_number = cells.size() > columns.count && looks_like_number(cells.back());
      return fail(line, fmt::format("{} has {} column{}, but line {} has {}. {}", quote_for_message(line.text),
                                    cells.size(), cells.size() == 1 ? "" : "s", columns.line, columns.count,
                                    may_be_split_number ? "Give every row the same columns, and write numbers in "
                                                          "plain digits."
                                                        : "Correct or remove this line."));
    }
    cells.resize(columns.count);
    const auto text = [&](std::string_view name, std::size_t column) -> Tried<std::string> {
      if (!trim_blanks(cells[column]).empty()) return cells[column];
      return fail(line, fmt::format("the {} is missing in {}. Correct or remove this line.", name,
                                    quote_for_message(line.text)));
    };
    const auto number = [&](std::string_view name, std::size_t column) -> Tried<std::int64_t> {
      const std::string cell = TRY(text(name, column));
      const Result<std::int64_t> value =
          parse_whole_number(cell, separator == ',' ? CommaMeaning::thousands : CommaMeaning::unknown);
      if (value) return *value;
      return fail(line, fmt::format("the {} {} {}.", name, quote_for_message(cell), value.error().what));
    };
    OffsetTableRow row{.line = line.number};
    if (columns.group) row.group = TRY(text("group", *columns.group));
    const std::string topic = TRY(text("topic", columns.topic));
    row.topic = trim_blanks(topic);
    row.partition = TRY(number("partition", columns.partition));
    row.offset = TRY(number("offset", columns.offset));
    columns_ = columns;
    return row;
  }

  Tried<OffsetColumns> columns_of_first_row(const TableLine& line, const TableCells& cells) const {
    const std::size_t count = cells.size();
    if (count != 3 && count != 4) {
      return fail(line, fmt::format("{} has {} column{}. {}", quote_for_message(line.text), count,
                                    count == 1 ? "" : "s", kRowFormats));
    }
    if (count == 4 && topics_.has_topic(cells[0]) && looks_like_number(cells[1]) && !topics_.has_topic(cells[1])) {
      return fail(line, fmt::format("{} has a column after the offset. Write numbers in plain digits, and remove other "
                                    "columns or add a header that names them.",
                                    quote_for_message(line.text)));
    }
    OffsetColumns columns{
        .topic = count - 3, .partition = count - 2, .offset = count - 1, .count = count, .line = line.number};
    if (count == 4) columns.group = 0;
    return columns;
  }

  const TextFile& file_;
  const TopicCatalog& topics_;
  const std::set<std::string>& groups_;
  std::optional<char> separator_;
  std::optional<OffsetColumns> columns_;
  std::vector<OffsetTableRow> rows_;
  // The first bad line above the table. It was only a title if a header follows before any row.
  std::optional<JavaError> title_error_;
};

}  // namespace

Tried<std::vector<OffsetTableRow>> parse_offset_table(const TextFile& file, const TopicCatalog& topics,
                                                      const std::set<std::string>& groups) {
  return OffsetTableParser(file, topics, groups).parse();
}

}  // namespace cordwood::cli
