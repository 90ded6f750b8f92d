// broker/metadata/apply.h — builds a whole Image from metadata records, as a start and the offline tools do.
//
// A running node interprets records by the same code (detail/delta_builder.h), but does not copy its image for each
// change (image_chain.h). A metadata transaction takes effect when its end is seen, and not at all when it is aborted.
#pragma once

#include <span>
#include <string>
#include <utility>

#include "base/result.h"
#include "broker/metadata/detail/delta_builder.h"
#include "broker/metadata/log/control_record.h"
#include "broker/metadata/image.h"
#include "broker/metadata/metadata_record.h"

namespace cordwood::broker::metadata {

// Builds one Image out of another and records, in order. One thread. After an error the builder is of no use any more:
// what it holds lies between two images.
class ImageBuilder {
 public:
  ImageBuilder() = default;
  explicit ImageBuilder(Image base) : image_(std::move(base)) {}

  // Errors: corrupt for a record that contradicts those before it (a partition of an unknown topic, a second id for a
  // topic name, an end of a transaction that was not begun), naming the record; Kafka exits on the same.
  Result<void> apply(const MetadataRecord& record);
  // KRAFT_VERSION and KRAFT_VOTERS count, the others say nothing of the cluster.
  void apply(const ControlRecord& record);
  // Everything below `next_offset` has been given; `epoch` is that of the last record.
  void set_position(Offset next_offset, std::int32_t epoch);

  // Records of a transaction that was begun and not ended are held back.
  bool in_transaction() const { return changes_.in_transaction(); }
  const std::string& transaction_name() const { return changes_.transaction_name(); }

  // The image so far, valid until the next apply().
  const Image& image() const;
  // Hands the image out; the builder is empty afterwards.
  Image take();

 private:
  // image() moves the changes into the image.
  mutable Image image_;
  mutable DeltaBuilder changes_;
};

// The image after `records`, which must hold whole transactions only and take the offsets from `base.next_offset` on.
// Errors: as ImageBuilder's; corrupt when a transaction is left open.
Result<Image> apply(const Image& base, std::span<const MetadataRecord> records, std::int32_t epoch);

}  // namespace cordwood::broker::metadata
