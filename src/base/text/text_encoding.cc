#include "base/text/text_encoding.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>

#include "base/text/utf8.h"

namespace cordwood {
namespace {

constexpr std::string_view kUtf8Mark = "\xEF\xBB\xBF";

// UTF-16 or UTF-32.
struct WideEncoding {
  std::string_view mark;
  std::size_t unit_size = 2;
  bool big_endian = false;
};

// The mark of UTF-32LE starts with that of UTF-16LE, so it must come first.
constexpr WideEncoding kWideEncodings[] = {
    {{"\xFF\xFE\0\0", 4}, 4, false},
    {{"\0\0\xFE\xFF", 4}, 4, true},
    {"\xFF\xFE", 2, false},
    {"\xFE\xFF", 2, true},
};

struct ForeignFormat {
  std::string_view signature;
  std::string_view name;
};

constexpr ForeignFormat kForeignFormats[] = {
    {"PK\x03\x04", "a ZIP archive or an Office document such as .xlsx"},
    {"\xD0\xCF\x11\xE0", "an Office document such as .xls"},
    {"\x1F\x8B", "a gzip archive"},
    {"{\\rtf", "a Rich Text document"},
    {"%PDF-", "a PDF document"},
};

bool is_surrogate_unit(std::uint32_t unit) {
  return unit >= 0xD800 && unit < 0xE000;
}

bool is_blank_character(std::uint32_t c) {
  return c == ' ' || (c >= '\t' && c <= '\r') || c == 0xA0 || (c >= 0x2000 && c <= 0x200B) || c == 0x200E ||
         c == 0x200F || (c >= 0x202A && c <= 0x202F) || c == 0x205F || c == 0x2060 || c == 0x3000 || c == 0xFEFF;
}

void append_windows_1252(std::string& out, std::string_view bytes) {
  // The code page differs from Latin-1 in 0x80 to 0x9F only.
  constexpr std::uint16_t kFrom0x80[] = {0x20AC, 0x81,   0x201A, 0x192,  0x201E, 0x2026, 0x2020, 0x2021,
                                         0x2C6,  0x2030, 0x160,  0x2039, 0x152,  0x8D,   0x17D,  0x8F,
                                         0x90,   0x2018, 0x2019, 0x201C, 0x201D, 0x2022, 0x2013, 0x2014,
                                         0x2DC,  0x2122, 0x161,  0x203A, 0x153,  0x9D,   0x17E,  0x178};
  for (const char c : bytes) {
    const auto byte = static_cast<unsigned char>(c);
    append_code_point(out, byte >= 0x80 && byte < 0xA0 ? kFrom0x80[byte - 0x80] : byte);
  }
}

// Returns an error for the line in which `text_before` ends.
Error encoding_error(std::string_view text_before, std::string_view cause) {
  std::size_t line = 1;
  for (std::size_t i = 0; i < text_before.size(); ++i) {
    if (text_before[i] == '\r' || (text_before[i] == '\n' && (i == 0 || text_before[i - 1] != '\r'))) ++line;
  }
  return Error{Errc::invalid, fmt::format("line {}: {}. Save the file as plain text in UTF-8.", line, cause)};
}

Result<std::string> decode_wide_text(std::string_view bytes, const WideEncoding& encoding) {
  const auto take_unit = [&] {
    std::uint32_t unit = 0;
    for (std::size_t i = 0; i < encoding.unit_size; ++i) {
      unit = unit << 8 | static_cast<unsigned char>(bytes[encoding.big_endian ? i : encoding.unit_size - 1 - i]);
    }
    bytes.remove_prefix(encoding.unit_size);
    return unit;
  };
  // `echo x >> file` appends single bytes to a UTF-16 file. They would decode to arbitrary characters.
  const bool ends_in_narrow_line = !encoding.big_endian && bytes.ends_with('\n');
  std::string text;
  const auto malformed = [&] {
    return encoding_error(text, fmt::format("the file starts as UTF-{} but is cut off or continues in another encoding",
                                            8 * encoding.unit_size));
  };
  while (bytes.size() >= encoding.unit_size) {
    std::uint32_t code_point = take_unit();
    if (code_point >= 0xD800 && code_point < 0xDC00 && bytes.size() >= encoding.unit_size) {
      const std::uint32_t low = take_unit();
      if (low < 0xDC00 || low >= 0xE000) return malformed();
      code_point = 0x10000 + ((code_point - 0xD800) << 10) + (low - 0xDC00);
    }
    if (is_surrogate_unit(code_point) || code_point > 0x10FFFF) return malformed();
    append_code_point(text, code_point);
  }
  if (!bytes.empty() || ends_in_narrow_line) return malformed();
  return text;
}

// Our file formats are mostly ASCII, so UTF-16 without a mark has a zero in every second byte.
std::optional<WideEncoding> detect_unmarked_utf16(std::string_view bytes) {
  constexpr std::size_t kSampleSize = 4096;
  const std::string_view sample = bytes.substr(0, kSampleSize);
  std::size_t big_endian = 0;
  std::size_t little_endian = 0;
  for (std::size_t i = 0; i + 1 < sample.size(); i += 2) {
    if (sample[i] == '\0' && sample[i + 1] != '\0') ++big_endian;
    if (sample[i] != '\0' && sample[i + 1] == '\0') ++little_endian;
  }
  const bool starts_wide = sample.substr(0, 8).contains('\0');
  if (!starts_wide || std::max(big_endian, little_endian) * 4 <= sample.size()) return {};
  return WideEncoding{{}, 2, big_endian > little_endian};
}

// Removes the fence lines of text that was copied from a chat or a README, and keeps their line ends.
void blank_code_fence(std::string& text) {
  constexpr std::string_view kFence = "```";
  const std::string_view body = trim_blanks(text);
  if (!body.starts_with(kFence) || !body.ends_with("\n```")) return;
  text.erase(text.rfind(kFence), kFence.size());
  const std::size_t opening = text.find(kFence);
  text.erase(opening, text.find('\n', opening) - opening);
}

}  // namespace

Result<std::string> decode_marked_text(std::string_view bytes) {
  for (const WideEncoding& encoding : kWideEncodings) {
    if (bytes.starts_with(encoding.mark)) return decode_wide_text(bytes.substr(encoding.mark.size()), encoding);
  }
  if (bytes.starts_with(kUtf8Mark)) bytes.remove_prefix(kUtf8Mark.size());
  return std::string(bytes);
}

Result<std::string> decode_text(std::string_view bytes) {
  for (const ForeignFormat& format : kForeignFormats) {
    if (bytes.starts_with(format.signature)) return encoding_error("", fmt::format("this is {}", format.name));
  }
  std::string decoded = TRY(decode_marked_text(bytes));
  if (const auto encoding = detect_unmarked_utf16(decoded)) decoded = TRY(decode_wide_text(decoded, *encoding));
  std::string_view rest = decoded;
  if (const std::size_t nul = rest.find('\0'); nul != std::string_view::npos) {
    return encoding_error(rest.substr(0, nul), "found a NUL byte, so the file is binary, corrupt or partly UTF-16");
  }
  if (rest.ends_with('\x1A')) rest.remove_suffix(1);

  std::string text;
  text.reserve(rest.size());
  while (!rest.empty()) {
    const std::string_view line = rest.substr(0, rest.find_first_of("\r\n"));
    if (is_utf8(line)) {
      text += line;
    } else {
      append_windows_1252(text, line);
    }
    rest.remove_prefix(line.size());
    if (rest.empty()) break;
    text += '\n';
    rest.remove_prefix(rest.starts_with("\r\n") ? 2 : 1);
  }
  blank_code_fence(text);
  return text;
}

std::size_t leading_blank_size(std::string_view text) {
  const Utf8Character first = first_utf8_character(text);
  return is_blank_character(first.code_point) ? first.size : 0;
}

std::size_t trailing_blank_size(std::string_view text) {
  constexpr std::size_t kMaxBlankSize = 3;
  for (std::size_t size = 1; size <= std::min(kMaxBlankSize, text.size()); ++size) {
    if (leading_blank_size(text.substr(text.size() - size)) == size) return size;
  }
  return 0;
}

std::string_view trim_blanks(std::string_view text) {
  while (const std::size_t size = leading_blank_size(text)) text.remove_prefix(size);
  while (const std::size_t size = trailing_blank_size(text)) text.remove_suffix(size);
  return text;
}

std::string quote_for_message(std::string_view text) {
  constexpr std::size_t kMaxSize = 100;
  std::string out = "\"";
  while (!text.empty() && out.size() < kMaxSize) {
    const auto [code_point, size] = first_utf8_character(text);
    const bool is_control = code_point < ' ' || (code_point >= 0x7F && code_point < 0xA0);
    if (size == 0) {
      out += fmt::format("\\x{:02X}", static_cast<unsigned char>(text.front()));
    } else if (is_control || (code_point != ' ' && is_blank_character(code_point))) {
      out += fmt::format("\\u{:04X}", code_point);
    } else {
      out += text.substr(0, size);
    }
    text.remove_prefix(std::max<std::size_t>(size, 1));
  }
  return out + (text.empty() ? "\"" : "...\"");
}

void append_code_point(std::string& out, std::uint32_t code_point) {
  const auto add = [&](std::uint32_t byte) { out.push_back(static_cast<char>(byte)); };
  if (code_point < 0x80) {
    add(code_point);
  } else if (code_point < 0x800) {
    add(0xC0 | code_point >> 6);
    add(0x80 | (code_point & 0x3F));
  } else if (code_point < 0x10000) {
    add(0xE0 | code_point >> 12);
    add(0x80 | (code_point >> 6 & 0x3F));
    add(0x80 | (code_point & 0x3F));
  } else {
    add(0xF0 | code_point >> 18);
    add(0x80 | (code_point >> 12 & 0x3F));
    add(0x80 | (code_point >> 6 & 0x3F));
    add(0x80 | (code_point & 0x3F));
  }
}

}  // namespace cordwood
