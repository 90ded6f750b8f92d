#include "datadir/remote/catalog_json.h"

#include <variant>

#include "datadir/rendering.h"
#include "remote_log/catalog/metadata_record.h"

namespace cordwood::offline {
namespace {

struct CatalogRecordFields {
  JsonLine& line;

  void operator()(const remote_log::RemoteSegment& segment) const {
    add_header("remote_segment", segment);
    add_segment(segment);
  }
  void operator()(const remote_log::SegmentSnapshot& snapshot) const {
    line.text("type", "remote_segment_snapshot");
    add_segment(snapshot.segment);
  }
  void operator()(const remote_log::SegmentUpdate& update) const {
    add_header("remote_segment_update", update);
    line.text("segment_id", update.id.to_string()).text("state", remote_log::to_string(update.state));
  }
  void operator()(const remote_log::PartitionDeletion& deletion) const {
    using State = remote_log::PartitionDeletion::State;
    add_header("remote_partition_deletion", deletion);
    line.text("state", deletion.state == State::marked    ? "DELETE_PARTITION_MARKED"
                       : deletion.state == State::started ? "DELETE_PARTITION_STARTED"
                                                          : "DELETE_PARTITION_FINISHED");
  }

  template <class Record>
  void add_header(const char* type, const Record& record) const {
    line.text("type", type).text("topic", record.partition.name.topic);
    line.number("partition", record.partition.name.partition.value);
    line.text("topic_id", record.partition.topic_id.to_string());
    line.number("broker", record.broker.value).number("event_timestamp_ms", record.event_time.value);
  }

  void add_segment(const remote_log::RemoteSegment& segment) const {
    line.text("segment_id", segment.id.to_string()).text("state", remote_log::to_string(segment.state));
    line.number("base_offset", segment.base_offset.value).number("last_offset", segment.last_offset.value);
    line.number("size_bytes", segment.size.value).number("max_timestamp_ms", segment.max_timestamp.value);
    std::string epochs = "[";
    for (const storage::EpochEntry& entry : segment.epochs) {
      if (epochs.size() > 1) epochs += ',';
      JsonLine(epochs).number("epoch", entry.epoch.value).number("start_offset", entry.start_offset.value).end_inner();
    }
    line.raw("leader_epochs", epochs + "]").boolean("txn_index_empty", segment.txn_index_empty);
  }
};

}  // namespace

std::optional<std::string> describe_catalog_record(BytesView value) {
  const Result<remote_log::MetadataRecord> record = remote_log::decode_record(value);
  if (!record) return std::nullopt;
  std::string out;
  JsonLine line(out);
  std::visit(CatalogRecordFields{line}, *record);
  line.end_inner();
  return out;
}

}  // namespace cordwood::offline
