// Reads a text file that is named on the command line, and reports errors in it.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "base/result.h"
#include "base/types.h"
#include "cli/support/java_error.h"
#include "command/session.h"

namespace cordwood::cli {

inline constexpr ByteCount kMaxTextFileSize{64 * MiB};

struct TextFile {
  std::string path;
  std::string text;  // UTF-8 with LF line ends

  // Returns an input error "PATH line N: CAUSE". Lines count from 1.
  JavaError error_at(std::size_t line, std::string_view cause) const;
};

// Reads the file in any encoding that decode_text() accepts. `path` may be a pipe.
//
// Errors: Errc::invalid if the file is not text and Errc::limit if it is larger than `max_size`, both with a message
// that names the file; otherwise the error of the file system.
Result<TextFile> read_text_file(Session& session, const std::string& path, ByteCount max_size = kMaxTextFileSize);

// An error in an input file. It has no Java class, because it is printed as one plain line instead of a stack trace.
JavaError input_error(std::string message);
bool is_input_error(const JavaError& error);

// Prints "Error: MESSAGE" on stderr and returns the exit code 1.
int print_input_error(Session& session, const JavaError& error);

}  // namespace cordwood::cli
