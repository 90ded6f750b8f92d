// Keeps CSV cells from running as formulas, which a spreadsheet does even if they are quoted (CWE-1236).
#pragma once

#include <string>
#include <string_view>

namespace cordwood::cli {

// Leading blanks and apostrophes are skipped. A writer can therefore guard a cell with an apostrophe, and a reader can
// undo that: remove one apostrophe from each cell for which this function is true.
bool looks_like_formula(std::string_view text);

enum class FormulaGuard { off, on };

// Appends `text` in double quotes, as RFC 4180 describes. The guard puts an apostrophe before a formula.
void append_csv_cell(std::string& out, std::string_view text, FormulaGuard guard);

}  // namespace cordwood::cli
