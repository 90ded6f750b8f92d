#include "cli/input/csv.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/text/text_encoding.h"

namespace cordwood::cli {
namespace {

struct CsvQuotes {
  std::string_view opening;
  std::string_view closing;
};

constexpr CsvQuotes kCsvQuotes[] = {
    {"\"", "\""}, {"=\"", "\""}, {"'", "'"}, {"\u201C", "\u201D"}, {"\u201E", "\u201C"}, {"\u2018", "\u2019"},
};

bool is_csv_separator(char c, char separator) {
  return c == separator || (separator == ' ' && c == '\t');
}

void skip_csv_padding(std::string_view& rest, char separator) {
  while (leading_blank_size(rest) > 0 && !is_csv_separator(rest.front(), separator)) {
    rest.remove_prefix(leading_blank_size(rest));
  }
}

// If `line` starts with a cell in quotes, returns its text and advances `line` to the separator after it.
std::optional<std::string> take_quoted_cell(std::string_view& line, char separator) {
  for (const CsvQuotes& quotes : kCsvQuotes) {
    if (!line.starts_with(quotes.opening)) continue;
    std::string_view rest = line.substr(quotes.opening.size());
    std::string cell;
    while (true) {
      const std::size_t end = rest.find(quotes.closing);
      if (end == std::string_view::npos) return {};
      cell += rest.substr(0, end);
      rest.remove_prefix(end + quotes.closing.size());
      if (!rest.starts_with(quotes.closing)) break;
      cell += quotes.closing;  // a doubled quote stands for itself
      rest.remove_prefix(quotes.closing.size());
    }
    skip_csv_padding(rest, separator);
    if (!rest.empty() && !is_csv_separator(rest.front(), separator)) return {};
    line = rest;
    return cell;
  }
  return {};
}

// Kafka's CSV writer quotes text of more than 24 UTF-16 units, and text with a backslash or any character up to ','.
bool is_quoted_by_jackson(std::string_view text) {
  constexpr std::size_t kMaxBareUnits = 24;
  std::size_t units = 0;
  for (const char c : text) {
    const auto byte = static_cast<unsigned char>(c);
    if (byte <= ',' || byte == '\\') return true;
    if ((byte & 0xC0) != 0x80) units += byte >= 0xF0 ? 2 : 1;
  }
  return units > kMaxBareUnits;
}

}  // namespace

std::string_view first_csv_line(std::string_view text) {
  const std::string_view physical_line = text.substr(0, text.find('\n'));
  if (physical_line.starts_with('#')) return physical_line;
  constexpr std::string_view kCellBoundaries = ",;\t\n";
  std::size_t position = 0;
  while (position < text.size() && text[position] != '\n') {
    const bool opens_cell = text[position] == '"' && (position == 0 || kCellBoundaries.contains(text[position - 1]));
    ++position;
    if (!opens_cell) continue;
    position = text.find('"', position);
    while (position != std::string_view::npos && text.substr(position).starts_with("\"\"")) {
      position = text.find('"', position + 2);
    }
    // A stray quote must not swallow the rows after it.
    if (position == std::string_view::npos) return physical_line;
    ++position;
    if (position < text.size() && !kCellBoundaries.contains(text[position])) return physical_line;
  }
  return text.substr(0, position);
}

std::vector<std::string> split_csv_line(std::string_view line, char separator) {
  std::vector<std::string> cells;
  while (true) {
    if (separator == ' ') line = trim_blanks(line);
    skip_csv_padding(line, separator);
    if (std::optional<std::string> cell = take_quoted_cell(line, separator)) {
      cells.push_back(*std::move(cell));
    } else {
      std::size_t size = 0;
      while (size < line.size() && !is_csv_separator(line[size], separator)) ++size;
      cells.emplace_back(trim_blanks(line.substr(0, size)));
      line.remove_prefix(size);
    }
    if (line.empty()) break;
    line.remove_prefix(1);
  }
  while (!cells.empty() && cells.back().empty()) cells.pop_back();
  return cells;
}

std::string to_csv_cell(std::string_view text) {
  const bool starts_with_quote =
      std::ranges::any_of(kCsvQuotes, [&](const CsvQuotes& quotes) { return text.starts_with(quotes.opening); });
  if (!starts_with_quote && !is_quoted_by_jackson(text) && trim_blanks(text) == text) return std::string(text);
  std::string cell = "\"";
  for (const char c : text) cell.append(c == '"' ? 2 : 1, c);
  return cell + '"';
}

}  // namespace cordwood::cli
