// The successive images of one metadata log. A step from one to the next costs time in proportion to its delta.
//
// An image is immutable for as long as anyone holds it. Afterwards its memory becomes a later image (recycler.h), so
// the address of an image identifies it only while you hold it. The same goes for large topics.
//
// Thread safety: one thread. The images are safe for all threads.
#pragma once

#include <cstddef>
#include <deque>
#include <map>
#include <memory>

#include "broker/metadata/image_delta.h"
#include "broker/metadata/recycler.h"

namespace cordwood::broker::metadata {

class ImageChain {
 public:
  explicit ImageChain(Image first = {});

  const std::shared_ptr<const Image>& image() const { return image_; }
  // Makes the next image. `delta` must start from image(), and nothing may be staged.
  void advance(ImageDelta delta);
  // The delta from `earlier` to image(). Unless `earlier` directly precedes it, the two are compared completely.
  std::shared_ptr<const ImageDelta> delta_since(const std::shared_ptr<const Image>& earlier) const;

  // A controller stages the changes that share a flush. It decides each on the preview of those before it, and makes
  // their images one by one after the flush. So it needs two images, however many changes are waiting.
  //
  // `delta` must start from preview(), and must have a next_offset.
  void stage(ImageDelta delta);
  // image() with all staged deltas. The reference is valid until the next call of a method that is not const.
  const Image& preview();
  // Advances by each staged delta that ends at or before `end`.
  void advance_to(Offset end);

  // Releases the memory that a burst of changes has needed. One spare image remains. Call it about once a minute.
  void trim();
  // How often an image or a large topic had to be copied, because no earlier version was free.
  std::size_t copies() const;

 private:
  using DeltaPtr = std::shared_ptr<const ImageDelta>;

  void advance_by(const DeltaPtr& delta);
  void note(const DeltaPtr& delta);
  std::shared_ptr<TopicState> copy_topic(const TopicState& topic, const DeltaPtr& delta);

  std::shared_ptr<const Image> image_;
  std::weak_ptr<const Image> previous_;
  DeltaPtr last_delta_;  // from previous_ to image_
  Recycler<Image> images_;
  std::map<Uuid, Recycler<TopicState>> large_topics_;

  std::deque<DeltaPtr> staged_;
  std::shared_ptr<Image> preview_;  // null until it is needed
  std::size_t previewed_ = 0;       // the number of staged deltas that preview_ has
};

}  // namespace cordwood::broker::metadata
