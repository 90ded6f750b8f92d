#include "server/settings/container_defaults.h"

#include "storage/directory_files.h"

namespace cordwood::server {
namespace {

// Without log.dirs, the apache/kafka image writes to one of two directories in /tmp, so compose files mount volumes
// there. Our image has neither directory. A directory with data comes first, so that a restart finds the same one.
io::Path container_data_directory(io::FileSystem& files) {
  constexpr const char* kVolume = "/var/lib/kafka/data";
  constexpr const char* kCandidates[] = {"/tmp/kafka-logs", "/tmp/kraft-combined-logs", kVolume};
  const auto exists = [&](const io::Path& path) { return files.status(path).has_value(); };
  for (const char* directory : kCandidates) {
    if (exists(io::join(directory, storage::kMetaProperties))) return directory;
  }
  for (const char* directory : kCandidates) {
    if (exists(directory)) return directory;
  }
  return kVolume;
}

}  // namespace

void add_container_defaults(io::FileSystem& files, SettingList& settings) {
  if (find_setting(settings, "listeners") == nullptr) {
    set_default(settings, "listeners", "PLAINTEXT://:9092");
    set_default(settings, "advertised.listeners", "PLAINTEXT://localhost:9092");
  }
  if (find_setting(settings, "log.dir") == nullptr) set_default(settings, "log.dirs", container_data_directory(files));
  set_default(settings, "cordwood.inspector.listener", "0.0.0.0:9192");
}

void log_kafka_ready_phrases(Logger& logger) {
  logger.write(Severity::info, "for tools that wait for Kafka's log: Transitioning from RECOVERY to RUNNING");
  logger.write(Severity::info, "for tools that wait for Kafka's log: Kafka Server started");
}

}  // namespace cordwood::server
