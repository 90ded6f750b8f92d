// Adds topics whose partitions are copied from elsewhere to the metadata log of a stopped broker.
//
// `import` and `restore TOPIC` go through these steps:
//
//   1. open() opens the metadata log, and creates it if the directory has none.
//   2. The caller copies the partition directories and calls write_missing_topic_ids().
//   3. prepare() decides partition counts and settings, and renumbers producers whose ids are taken.
//   4. commit() writes the records as one atomic change and closes the metadata log.
//
// After a crash before step 4 no metadata names the copies, so the next start keeps them as strays and serves no
// partial copy. Thread safety: one thread.
#pragma once

#include <map>
#include <memory>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "base/random.h"
#include "base/result.h"
#include "broker/metadata/controller/controller.h"
#include "offline/backup/topic_origin.h"
#include "storage/manager/log_manager.h"

namespace cordwood::offline {

// Writes partition.metadata into each directory that has no readable one. The id is that of another partition of the
// topic, else the one that `origin` (which may be null) has for the name, else a random one. Returns a warning for
// each malformed file and each new id.
Result<std::vector<std::string>> write_missing_topic_ids(io::FileSystem& fs,
                                                         const std::map<TopicPartition, io::Path>& directories,
                                                         const broker::metadata::Image* origin, Random& random);

class TopicTakeover {
 public:
  // `logs` holds the locks and has not loaded any log yet. It and the environment must outlive the takeover.
  static Result<TopicTakeover> open(const storage::LogEnvironment& environment, storage::LogManager& logs,
                                    NodeId node_id, const io::Path& metadata_dir);

  // `origins` are the metadata of the brokers that the topics may come from. Returns sentences for the user. Fails with
  // Errc::exists if a name or id is in use; after any failure the metadata does not name the topics.
  Result<std::vector<std::string>> prepare(const std::set<std::string>& topics,
                                           std::span<const std::shared_ptr<const broker::metadata::Image>> origins,
                                           OwnRetention retention);

  // After a failure the metadata may or may not name the topics.
  Result<void> commit();

 private:
  TopicTakeover(io::FileSystem& fs, storage::LogManager& logs, std::unique_ptr<broker::metadata::Controller> controller)
      : fs_(&fs), logs_(&logs), controller_(std::move(controller)) {}

  io::FileSystem* fs_;
  storage::LogManager* logs_;
  std::unique_ptr<broker::metadata::Controller> controller_;
  std::vector<broker::metadata::MetadataRecord> records_;
};

}  // namespace cordwood::offline
