#include "cli/input/text_file.h"

#include <fmt/format.h>

#include <utility>

#include "base/bytes.h"
#include "base/text/text_encoding.h"

namespace cordwood::cli {

JavaError TextFile::error_at(std::size_t line, std::string_view cause) const {
  return input_error(fmt::format("{} line {}: {}", path, line, cause));
}

Result<TextFile> read_text_file(Session& session, const std::string& path, ByteCount max_size) {
  const ByteVector bytes = TRY(io::read_file(session.files, path, max_size));
  Result<std::string> text = decode_text(as_text(bytes));
  if (!text) return Error{Errc::invalid, fmt::format("{} {}", path, text.error().what)};
  return TextFile{path, *std::move(text)};
}

JavaError input_error(std::string message) {
  return {"", std::move(message)};
}

bool is_input_error(const JavaError& error) {
  return error.java_class.empty();
}

int print_input_error(Session& session, const JavaError& error) {
  session.err.print("Error: {}\n", error.message);
  return 1;
}

}  // namespace cordwood::cli
