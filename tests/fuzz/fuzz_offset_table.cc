// The file of `kafka-consumer-groups --reset-offsets --from-file`, in any encoding.
// It is either rejected with the file's name, or it has rows that each come from a line of the file.
#include <algorithm>
#include <cstdint>
#include <span>

#include "base/bytes.h"
#include "base/check.h"
#include "base/text/text_encoding.h"
#include "cli/input/offset_table.h"

using namespace cordwood;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const Result<std::string> text = decode_text(as_text(std::as_bytes(std::span(data, size))));
  if (!text) return 0;
  CHECK(!text->contains('\r'), "a line end was not converted");
  const auto rows = cli::parse_offset_table({"plan.csv", *text}, cli::TopicCatalog{{{"orders", 2}}}, {"billing"});
  if (!rows) {
    CHECK(rows.error().message.contains("plan.csv"), "the error does not name the file");
    return 0;
  }
  CHECK(!rows->empty(), "a table without rows was accepted");
  const auto lines = static_cast<std::size_t>(std::ranges::count(*text, '\n')) + 1;
  for (const cli::OffsetTableRow& row : *rows) CHECK(row.line >= 1 && row.line <= lines, "no line {}", row.line);
  return 0;
}
