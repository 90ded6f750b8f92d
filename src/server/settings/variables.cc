#include "server/settings/variables.h"

#include <unistd.h>

#include <fstream>

namespace cordwood::server {
namespace {

// The first of two entries with one name counts, as for getenv().
void add_variable(std::string_view entry, Variables& variables) {
  const std::size_t equals = entry.find('=');
  if (equals != std::string_view::npos) variables.emplace(entry.substr(0, equals), entry.substr(equals + 1));
}

}  // namespace

Variables own_variables() {
  Variables variables;
  for (char** entry = environ; entry != nullptr && *entry != nullptr; ++entry) add_variable(*entry, variables);
  return variables;
}

std::optional<Variables> variables_of_process(const io::Path& process) {
  std::ifstream file(io::join(process, "environ"), std::ios::binary);
  if (!file) return std::nullopt;
  Variables variables;
  for (std::string entry; std::getline(file, entry, '\0');) add_variable(entry, variables);
  return variables;
}

std::optional<std::string> find_variable(const Variables& variables, std::string_view name) {
  const auto found = variables.find(name);
  if (found == variables.end()) return std::nullopt;
  return found->second;
}

}  // namespace cordwood::server
