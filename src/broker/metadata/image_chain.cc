#include "broker/metadata/image_chain.h"

#include <utility>

#include "base/check.h"

namespace cordwood::broker::metadata {
namespace {

// Copying a topic with fewer partitions takes microseconds, and is not worth the memory of a spare version.
constexpr std::size_t kMinRecycledPartitions = 64;
// Even the versions of an empty image may miss this many entries.
constexpr std::size_t kMinMissedEntries = 100;

}  // namespace

ImageChain::ImageChain(Image first) : image_(std::make_shared<const Image>(std::move(first))) {}

void ImageChain::advance(ImageDelta delta) {
  CHECK(staged_.empty());
  advance_by(std::make_shared<const ImageDelta>(std::move(delta)));
}

void ImageChain::advance_by(const DeltaPtr& delta) {
  // This comes first, because it frees the topics that the reused image has held.
  std::shared_ptr<Image> next = images_.take(*image_);
  for (const auto& [name, id] : delta->deleted_topics) large_topics_.erase(id);
  apply_delta(*next, *delta, [&](const TopicState& topic) { return copy_topic(topic, delta); });
  note(delta);
  previous_ = std::exchange(image_, std::move(next));
  last_delta_ = delta;
}

void ImageChain::note(const DeltaPtr& delta) {
  images_.note(delta, 1 + entry_count(*delta), kMinMissedEntries + entry_count(*image_));
}

std::shared_ptr<TopicState> ImageChain::copy_topic(const TopicState& topic, const DeltaPtr& delta) {
  if (topic.partitions.size() < kMinRecycledPartitions) {
    large_topics_.erase(topic.id);
    return std::make_shared<TopicState>(topic);
  }
  Recycler<TopicState>& versions = large_topics_[topic.id];
  std::shared_ptr<TopicState> copy = versions.take(topic);
  versions.note(delta, delta->topics.at(topic.id).partitions.size(), topic.partitions.size());
  return copy;
}

std::shared_ptr<const ImageDelta> ImageChain::delta_since(const std::shared_ptr<const Image>& earlier) const {
  if (earlier == previous_.lock()) return last_delta_;
  return std::make_shared<const ImageDelta>(compare_images(*earlier, *image_));
}

void ImageChain::stage(ImageDelta delta) {
  CHECK(delta.next_offset.has_value());
  staged_.push_back(std::make_shared<const ImageDelta>(std::move(delta)));
}

const Image& ImageChain::preview() {
  if (staged_.empty()) return *image_;
  if (!preview_) preview_ = images_.take(*image_);
  for (; previewed_ < staged_.size(); ++previewed_) {
    apply_delta(*preview_, *staged_[previewed_]);
    note(staged_[previewed_]);
  }
  return *preview_;
}

void ImageChain::advance_to(Offset end) {
  preview_.reset();
  previewed_ = 0;
  for (; !staged_.empty() && *staged_.front()->next_offset <= end; staged_.pop_front()) advance_by(staged_.front());
}

void ImageChain::trim() {
  images_.trim(*image_);
  large_topics_.clear();
}

std::size_t ImageChain::copies() const {
  std::size_t count = images_.copies();
  for (const auto& [id, versions] : large_topics_) count += versions.copies();
  return count;
}

}  // namespace cordwood::broker::metadata
