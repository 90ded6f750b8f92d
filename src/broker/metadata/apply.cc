#include "broker/metadata/apply.h"

#include <utility>

#include "broker/metadata/delta_operations.h"

namespace cordwood::broker::metadata {

Result<void> ImageBuilder::apply(const MetadataRecord& record) { return changes_.add(image_, record); }

void ImageBuilder::apply(const ControlRecord& record) { changes_.add(record); }

void ImageBuilder::set_position(Offset next_offset, std::int32_t epoch) { changes_.set_position(next_offset, epoch); }

const Image& ImageBuilder::image() const {
  apply_delta(image_, changes_.take(image_));
  return image_;
}

Image ImageBuilder::take() {
  apply_delta(image_, changes_.take(image_));
  return std::exchange(image_, Image{});
}

Result<Image> apply(const Image& base, std::span<const MetadataRecord> records, std::int32_t epoch) {
  const ImageDelta delta = TRY(delta_of(base, records));
  Image image = base;
  apply_delta(image, delta);
  image.next_offset = base.next_offset + OffsetDelta{std::ssize(records)};
  image.epoch = epoch;
  return image;
}

}  // namespace cordwood::broker::metadata
