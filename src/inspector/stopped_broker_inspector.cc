#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "inspector/broker_inspector.h"
#include "inspector/service.h"
#include "inspector/sources/directory_source.h"
#include "inspector/sources/empty_source.h"

namespace cordwood::inspector {
namespace {

// A user may delete a stopped broker's directories to watch the leaders refill them, so this cannot fail.
std::unique_ptr<Source> open_stopped_source(const StoppedBroker& stopped) {
  const storage::LogEnvironment& environment = stopped.environment;
  std::vector<std::string> directories = stopped.config.log_dirs;
  const std::string& metadata = stopped.config.metadata_log_dir;
  if (!metadata.empty() && std::ranges::count(directories, metadata) == 0) directories.push_back(metadata);
  auto source = DirectorySource::open(*environment.fs, *environment.clock, *environment.random,
                                      fmt::format("{}", fmt::join(directories, ",")), std::nullopt);
  if (source) {
    (*source)->mark_as_stopped_member();
    return *std::move(source);
  }
  return std::make_unique<EmptySource>(stopped.config.node_id,
                                       "the broker's data cannot be shown: " + source.error().message());
}

// A base class of StoppedBrokerInspector, so that it is constructed before the Service that refers to it.
struct StoppedParts {
  broker::Config config;
  std::unique_ptr<Source> source;
};

class StoppedBrokerInspector final : private StoppedParts, public Service {
 public:
  explicit StoppedBrokerInspector(const StoppedBroker& stopped)
      : StoppedParts{stopped.config, open_stopped_source(stopped)},
        Service({.source = *source,
                 .files = *stopped.environment.fs,
                 .clock = *stopped.environment.clock,
                 .version = stopped.version,
                 .peers = {.cluster = stopped.cluster, .config = &config},
                 .schemas = {.settings = stopped.schemas}},
                stopped.rules) {}
};

}  // namespace

std::unique_ptr<node::MonitoringService> make_stopped_broker_inspector(StoppedBroker stopped) {
  stopped.rules.actions = stopped.config.inspector_actions.value_or(false);
  return std::make_unique<StoppedBrokerInspector>(stopped);
}

}  // namespace cordwood::inspector
