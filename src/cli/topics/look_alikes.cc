#include "cli/topics/look_alikes.h"

#include <algorithm>
#include <optional>
#include <set>

#include "base/text/strings.h"
#include "cli/support/answer.h"

namespace cordwood::cli {
namespace {

// Returns the names in `filter`, or nothing if it uses any syntax of a regular expression besides '.' and '|'.
std::optional<std::set<std::string>> plain_topic_names(std::string_view filter) {
  constexpr std::string_view kNameCharacters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-";
  std::set<std::string> names;
  std::string name;
  for (const char c : trim_characters(filter, " \"'")) {
    if (c == ',' || c == '|') {
      names.insert(name);
      name.clear();
    } else if (kNameCharacters.contains(c)) {
      name += c;
    } else if (c != ' ') {
      return std::nullopt;
    }
  }
  names.insert(name);
  return names;
}

}  // namespace

Tried<std::vector<std::string>> confirm_look_alikes(Session& session, std::string_view filter,
                                                    std::vector<std::string> matches, std::string_view action) {
  Output& terminal = session.err.is_terminal() ? session.err : session.out;
  const std::optional<std::set<std::string>> named = plain_topic_names(filter);
  if (!terminal.is_terminal() || !named) return matches;
  const auto is_look_alike = [&](const std::string& topic) { return !named->contains(topic); };
  if (std::ranges::none_of(matches, is_look_alike)) return matches;

  terminal.print("--topic is a regular expression in which '.' matches any character, so {} also matches:\n", filter);
  for (const std::string& topic : matches) {
    if (is_look_alike(topic)) terminal.print("  {}\n", topic);
  }
  // Any other input belongs to the caller, such as a shell loop that reads names.
  if (session.in.is_terminal()) {
    terminal.print("{} these topics too? (y/N) ", action);
    terminal.flush();
    const std::optional<std::string> answer = read_answer(session);
    if (!answer) terminal.write("\n");
    if (session.interrupted) return JavaError{"java.lang.InterruptedException", "Interrupted. No topic was changed."};
    if (answer && (equals_ignoring_case(*answer, "y") || equals_ignoring_case(*answer, "yes"))) return matches;
  }
  terminal.print("These topics are left unchanged. To include them, write --topic '({})'.\n", filter);
  terminal.flush();
  std::erase_if(matches, is_look_alike);
  return matches;
}

}  // namespace cordwood::cli
