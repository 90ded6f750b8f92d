// Collects the records of one decision, and shows the partitions and brokers as they will be after them.
//
// A decision may touch a partition twice, for example when a request names it twice. The second change then starts from
// the result of the first.
//
// Thread safety: one thread.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "broker/config.h"
#include "broker/metadata/apply.h"
#include "broker/metadata/detail/delta_builder.h"
#include "broker/metadata/image.h"
#include "broker/metadata/metadata_record.h"

namespace cordwood::broker::metadata::cluster {

// What a decision wants done.
struct Changes {
  std::vector<MetadataRecord> records;  // one atomic operation
  std::vector<std::string> warnings;    // for the controller's log, once the records are written
};

template <class Response>
struct Decided {
  Changes changes;
  Response response;
};

// The settings of a topic that elections depend on.
struct ElectionSettings {
  std::int32_t min_insync_replicas = 1;
  bool unclean_leader_election_enable = false;
};

class Draft {
 public:
  // `config` and `base` must outlive the draft.
  Draft(const Config& config, const Image& base) : config_(config), base_(base) {}

  // The image before all records.
  const Image& base() const { return base_; }
  // An image whose brokers and features are those after the records. Read nothing else from it. It is valid until the
  // next add().
  const Image& brokers_and_features() const { return with_changed_brokers_ ? *with_changed_brokers_ : base_; }
  // For released programs (compat/). A copy of the whole image after the records.
  const Image& image() const;
  // The partition must exist. The result is a copy, so that it survives add().
  PartitionState partition(const TopicState& topic, PartitionId index) const;
  // As they are in base().
  const ElectionSettings& settings(const TopicState& topic);

  // The record must not contradict base() and the records before it.
  void add(MetadataRecord record);
  void add(RecordBody body) { add(record_for(brokers_and_features().metadata_version(), std::move(body))); }
  void warn(std::string text) { changes_.warnings.push_back(std::move(text)); }
  bool is_empty() const { return changes_.records.empty(); }

  Changes take() { return std::move(changes_); }

 private:
  const Config& config_;
  const Image& base_;
  DeltaBuilder delta_;
  std::optional<Image> with_changed_brokers_;  // absent until a record changes a broker or a feature
  mutable std::optional<ImageBuilder> copy_;   // absent until image() needs it
  std::map<Uuid, ElectionSettings> settings_;
  Changes changes_;
};

}  // namespace cordwood::broker::metadata::cluster
