#include "server/prepared/prepared_data.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <cstdint>
#include <optional>
#include <string>

#include "base/text/strings.h"
#include "broker/configs/tiering/remote_store_settings.h"
#include "command/java_text.h"
#include "datadir/remote/tiering_settings.h"
#include "remote_log/settings/open_store.h"
#include "remote_log/stores/directory_store.h"
#include "remote_log/stores/overlay_store.h"

namespace cordwood::server {
namespace {

constexpr const char* kFromOrigin = "--from";
constexpr const char* kOwnObjectsFolder = ".cordwood-remote";

// The default interval says nothing, because many server.properties files repeat it.
bool asks_for_prompt_retention(SettingList& settings) {
  const broker::Setting* interval = find_setting(settings, "log.retention.check.interval.ms");
  if (interval == nullptr) return false;
  const std::optional<std::int64_t> ms = cli::parse_java_long(java_trimmed(interval->value));
  return ms && DurationMs{*ms} < broker::Config{}.log_retention_check_interval_ms;
}

}  // namespace

Result<PreparedData> PreparedData::copy(const RunBroker& command, const io::Path& directory,
                                        const offline::CopyEnvironment& environment) {
  const std::string& source = *command.from_dir;
  Result<offline::PrivateCopy> copy = offline::make_private_copy(source, command.brokers, directory, environment);
  if (!copy) {
    const Error& error = copy.error();
    const char* remedy =
        error.code == Errc::no_space ? "; free some disk space, or set TMPDIR to another directory" : "";
    return Error{error.code, fmt::format("cannot start from --from {:?}: {}{}", source, error.message(), remedy)};
  }
  environment.logger.info("starting on a copy of {:?} in {}", source, directory);
  return PreparedData(*std::move(copy), directory, environment);
}

void PreparedData::add_defaults(SettingList& settings) const {
  const auto set_unless_given = [&](const char* key, auto value) {
    if (find_setting(settings, key) == nullptr) settings.push_back({key, fmt::to_string(value), kFromOrigin});
  };
  if (copy_.node_id && find_setting(settings, "broker.id") == nullptr)
    set_unless_given("node.id", copy_.node_id->value);
  if (copy_.catalog_partitions && offline::enables_remote_storage(settings)) {
    set_unless_given(offline::kCatalogPartitionsKey, *copy_.catalog_partitions);
  }
  // Prepared data gets older every day, and must not vanish in the middle of a test.
  if (!asks_for_prompt_retention(settings)) set_unless_given("cordwood.retention.on.demand", true);
  set_unless_given("offsets.retention.check.interval.ms", INT64_MAX);
  set_unless_given("producer.id.expiration.check.interval.ms", INT32_MAX);
  set_unless_given("transaction.remove.expired.transaction.cleanup.interval.ms", INT32_MAX);
}

void PreparedData::add_directories(SettingList& settings) const {
  settings.push_back({"log.dirs", fmt::format("{}", fmt::join(copy_.log_dirs, ",")), kFromOrigin});
  if (!copy_.metadata_log_dir.empty()) settings.push_back({"metadata.log.dir", copy_.metadata_log_dir, kFromOrigin});
}

Result<std::shared_ptr<remote_log::ObjectStore>> PreparedData::isolate(const broker::Config& config) const {
  using Store = std::shared_ptr<remote_log::ObjectStore>;
  if (config.is_cluster_member) {
    return Error{
        Errc::invalid,
        "--from cannot be combined with process.roles=broker, because the copy would join the cluster in place "
        "of its original; remove that setting"};
  }
  const std::optional<remote_log::StoreSettings> settings = TRY(broker::configs::remote_store_settings(config));
  if (!settings) return Store();
  const remote_log::StoreEnvironment environment{&environment_.files, &environment_.clock, &environment_.random,
                                                 &environment_.logger};
  environment_.logger.info("the copy only reads {}, and keeps its own uploads in {}", settings->location, directory_);
  auto own = TRY(remote_log::open_directory_store({.root = io::join(directory_, kOwnObjectsFolder)}, environment));
  // Nothing refers to the configured store then, so it need not exist.
  if (!copy_.uses_remote_storage) return Store(std::move(own));
  Store base = TRY(remote_log::open_object_store(*settings, environment, remote_log::StoreAccess::read_only));
  return Store(remote_log::make_overlay_store(std::move(base), std::move(own)));
}

}  // namespace cordwood::server
