#include <fmt/ranges.h>

#include <memory>
#include <string>
#include <utility>

#include "inspector/broker_inspector.h"
#include "inspector/service.h"
#include "inspector/sources/directory_source.h"

namespace cordwood::inspector {
namespace {

// A base class of StoppedBrokerInspector, so that it is constructed before the Service that refers to it.
struct StoppedParts {
  std::unique_ptr<Source> source;
};

class StoppedBrokerInspector final : private StoppedParts, public Service {
 public:
  StoppedBrokerInspector(std::unique_ptr<Source> opened, const StoppedBroker& stopped)
      : StoppedParts{std::move(opened)},
        Service({.source = *source,
                 .files = *stopped.environment.fs,
                 .clock = *stopped.environment.clock,
                 .version = stopped.version},
                stopped.rules) {}
};

}  // namespace

std::unique_ptr<node::MonitoringService> make_stopped_broker_inspector(StoppedBroker stopped) {
  const storage::LogEnvironment& environment = stopped.environment;
  auto source = DirectorySource::open(*environment.fs, *environment.clock, *environment.random,
                                      fmt::format("{}", fmt::join(stopped.config.log_dirs, ",")), std::nullopt);
  if (!source) return std::make_unique<node::MonitoringService>(stopped.rules, [] { return std::string(); });
  return std::make_unique<StoppedBrokerInspector>(*std::move(source), stopped);
}

}  // namespace cordwood::inspector
