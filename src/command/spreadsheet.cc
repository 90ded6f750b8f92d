#include "command/spreadsheet.h"

#include <algorithm>
#include <charconv>

namespace cordwood::cli {
namespace {

bool is_spreadsheet_number(std::string_view text) {
  if (text.starts_with('+') || text.starts_with('-')) text.remove_prefix(1);
  if (text.empty() || text.front() < '0' || text.front() > '9') return false;
  double value = 0;
  return std::from_chars(text.data(), text.data() + text.size(), value).ptr == text.data() + text.size();
}

}  // namespace

bool looks_like_formula(std::string_view text) {
  text.remove_prefix(std::min(text.find_first_not_of("' \t\r\n"), text.size()));
  return !text.empty() && std::string_view("=+-@").contains(text.front()) && !is_spreadsheet_number(text);
}

void append_csv_cell(std::string& out, std::string_view text, FormulaGuard guard) {
  out += '"';
  if (guard == FormulaGuard::on && looks_like_formula(text)) out += '\'';
  for (const char c : text) {
    if (c == '"') out += '"';
    out += c;
  }
  out += '"';
}

}  // namespace cordwood::cli
