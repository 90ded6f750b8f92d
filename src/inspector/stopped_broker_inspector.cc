#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "broker/configs/tiering/remote_store_settings.h"
#include "inspector/broker_inspector.h"
#include "inspector/service.h"
#include "inspector/sources/directory_source.h"
#include "inspector/sources/empty_source.h"
#include "remote_log/reading/remote_reader.h"
#include "remote_log/settings/open_store.h"

namespace cordwood::inspector {
namespace {

struct StoppedStore {
  std::unique_ptr<remote_log::SegmentStore> segments;
  std::optional<remote_log::RemoteReader> reader;
};

Result<TierStore> open_stopped_store(const StoppedBroker& stopped) {
  const storage::LogEnvironment& environment = stopped.environment;
  const auto settings = TRY(broker::configs::remote_store_settings(stopped.config));
  if (!settings) return Error{Errc::io, "this broker has no remote storage settings"};
  const auto store = std::make_shared<StoppedStore>();
  store->segments = TRY(remote_log::open_segment_store(
      *settings, {environment.fs, environment.clock, environment.random, environment.logger},
      remote_log::StoreAccess::read_only));
  store->reader.emplace(*store->segments, *environment.clock);
  return TierStore{store->segments->location(), {store, &*store->reader}};
}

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
    (*source)->set_store(open_stopped_store(stopped));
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
