#include "offline/remote/store_option.h"

#include <optional>
#include <string>
#include <vector>

namespace cordwood::offline {

Result<std::unique_ptr<ReadOnlyStore>> open_named_store(const cli::Options& options, cli::Session& session,
                                                        std::string_view command) {
  const auto last_value = [&](std::string_view name) -> std::optional<std::string> {
    const std::vector<std::string> values = options.values(name);
    return values.empty() ? std::nullopt : std::optional(values.back());
  };
  const StoreChoice choice{.url = last_value("remote-storage"), .config_file = last_value("config")};
  if (!choice.url && !choice.config_file) return std::unique_ptr<ReadOnlyStore>();
  std::unique_ptr<ReadOnlyStore> store = TRY(ReadOnlyStore::open(
      {session.files, session.clock, session.random, session.variable, session.interrupted}, choice));
  if (!store) return store;
  for (const std::string& warning : store->warnings()) session.err.print("cordwood {}: {}\n", command, warning);
  return store;
}

}  // namespace cordwood::offline
