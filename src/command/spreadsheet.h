// Recognizes the CSV cells that a spreadsheet runs as formulas, even if they are quoted (CWE-1236).
#pragma once

#include <string_view>

namespace cordwood::cli {

// Leading blanks and apostrophes are skipped. A writer can therefore guard a cell with an apostrophe, and a reader can
// undo that: remove one apostrophe from each cell for which this function is true.
bool looks_like_formula(std::string_view text);

}  // namespace cordwood::cli
