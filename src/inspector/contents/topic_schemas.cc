#include "inspector/contents/topic_schemas.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "inspector/reading/readers.h"
#include "inspector/views/partition_files.h"

namespace cordwood::inspector {
namespace {

class TopicSchemasFeed {
 public:
  // A registry writes only to partition 0.
  TopicSchemasFeed(Source& source, const Clock& clock, std::string topic)
      : source_(source), clock_(clock), partition_{std::move(topic), PartitionId{0}} {}

  Result<void> operator()(decoding::SchemaRecordSink& sink) {
    const Result<TopicShape> shape = source_.shape(partition_.topic);
    if (const auto id = shape ? shape->topic_id : std::nullopt; id != topic_id_) {
      sink.clear();
      topic_id_ = id;
      next_ = Offset{0};
      problem_.clear();
    }
    if (!shape) return Error{Errc::not_found, "there is no topic " + partition_.topic};
    if (!read_to_committed_end(sink)) {
      // This retries, and settles for the local replica if the leader cannot be read.
      const auto read = [&](PartitionReader& reader) { return add_new_records(reader, sink); };
      TRY(read_partition(source_, partition_, clock_, read));
    }
    if (!problem_.empty()) return Error{Errc::corrupt, problem_};
    return {};
  }

 private:
  // The end comes from the leader, because a follower may not know yet that the newest schema is committed.
  Result<void> read_to_committed_end(decoding::SchemaRecordSink& sink) {
    const Result<LogBounds> bounds = committed_bounds(source_, {&partition_, 1}, clock_).front();
    if (!bounds) return bounds.error();
    const auto reader = TRY(open_reader(source_, partition_, *bounds));
    return add_new_records(*reader, sink);
  }

  Result<void> add_new_records(PartitionReader& reader, decoding::SchemaRecordSink& sink) {
    const LogBounds& bounds = reader.bounds();
    next_ = std::clamp(next_, bounds.log_start, std::max(bounds.log_start, bounds.high_watermark));
    const auto add_record = [&](const RecordInEntry& entry) {
      if (entry.record.offset >= next_) sink.add(entry.record.key, entry.record.value);
      return record::Walk::go_on;
    };
    const auto add_batch = [&](const ReadBatch& batch) {
      if (batch.header && batch.header->is_control()) return record::Walk::go_on;
      const Result<void> walked = each_record(reader.partition(), batch.bytes, batch.magic, add_record);
      if (!walked && problem_.empty()) problem_ = walked.error().message();
      return record::Walk::go_on;
    };
    while (next_ < bounds.high_watermark) {
      BatchWalk walk = TRY(reader.read(next_, bounds.high_watermark, add_batch));
      if (problem_.empty()) problem_ = std::move(walk.problem);
      if (walk.next <= next_) break;
      next_ = walk.next;
    }
    return {};
  }

  Source& source_;
  const Clock& clock_;
  TopicPartition partition_;
  std::optional<Uuid> topic_id_;
  Offset next_{0};
  std::string problem_;  // the first part of the topic that was skipped, which may have held any missing schema
};

}  // namespace

decoding::SchemaFeed topic_schemas_feed(Source& source, const Clock& clock, std::string topic) {
  return TopicSchemasFeed(source, clock, std::move(topic));
}

}  // namespace cordwood::inspector
