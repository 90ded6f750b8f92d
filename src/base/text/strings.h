// Changes the case of strings, trims them and splits them. No function depends on the locale.
//
// Returned views point into the argument. See utf8.h for UTF-8 checks, and text_encoding.h for trim_blanks(), which
// also removes Unicode spaces.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace cordwood {

// These convert and compare ASCII letters only. All other bytes are left as they are.
constexpr char ascii_lower(char c) {
  return c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
}
constexpr char ascii_upper(char c) {
  return c >= 'a' && c <= 'z' ? static_cast<char>(c - 'a' + 'A') : c;
}
std::string to_ascii_lower(std::string_view text);
std::string to_ascii_upper(std::string_view text);
bool equals_ignoring_case(std::string_view a, std::string_view b);

// Removes every byte that occurs in `characters` from both ends.
std::string_view trim_characters(std::string_view text, std::string_view characters);

// Java's String.trim(): removes spaces and the control characters below U+0020 from both ends.
std::string_view java_trimmed(std::string_view text);

// Returns all pieces between the separators, including empty ones. An empty text is one empty piece.
std::vector<std::string_view> split_at(std::string_view text, char separator);

// Java's String.split() with a one-character pattern. It differs from split_at() in dropping the empty pieces at the
// end, so "," has no pieces. An empty text is still one empty piece.
std::vector<std::string> split_as_java(std::string_view text, char separator);

}  // namespace cordwood
