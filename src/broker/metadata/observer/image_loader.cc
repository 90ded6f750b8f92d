#include "broker/metadata/observer/image_loader.h"

#include <fmt/format.h>

#include <map>
#include <string>
#include <utility>
#include <variant>

#include "broker/metadata/features.h"
#include "broker/metadata/image_chain.h"
#include "broker/metadata/log/metadata_batch.h"

namespace cordwood::broker::metadata {
namespace {

Result<void> check_cluster_levels(std::map<std::string, std::int16_t> levels) {
  // metadata.version need not be the first feature in the log.
  levels.try_emplace(std::string(kMetadataVersion), kDefaultMetadataVersion);
  return check_finalized_features(levels, "the cluster");
}

}  // namespace

Result<void> check_cluster_features(const Image& image) {
  std::map<std::string, std::int16_t> levels = image.features;
  levels[std::string(kKRaftVersion)] = image.kraft_version;
  return check_cluster_levels(std::move(levels));
}

ImageLoader::ImageLoader(Image base)
    : images_(std::make_unique<ImageChain>(std::move(base))),
      end_offset_(images_->image()->next_offset),
      effective_offset_(end_offset_),
      last_epoch_(images_->image()->epoch) {}

ImageLoader::ImageLoader(ImageLoader&&) noexcept = default;
ImageLoader& ImageLoader::operator=(ImageLoader&&) noexcept = default;
ImageLoader::~ImageLoader() = default;

Result<void> ImageLoader::apply(const record::BatchView& batch, std::string_view where) {
  const auto advance = [this](Offset offset) {
    if (!transaction_) effective_offset_ = next(offset);
  };
  BatchVisitor visitor;
  visitor.metadata = [&](const MetadataRecord& record, Offset offset) -> Result<void> {
    TRY(add(record));
    advance(offset);
    return {};
  };
  visitor.control = [&](const ControlRecord& record, Offset offset) -> Result<void> {
    if (std::holds_alternative<KRaftVersionRecord>(record) || std::holds_alternative<VotersRecord>(record)) {
      builder().add(record);
    }
    advance(offset);
    return {};
  };
  TRY(decode_batch(batch, where, visitor));
  const record::BatchHeader header = batch.header();
  end_offset_ = header.next_offset();
  last_epoch_ = header.partition_leader_epoch;
  advance(header.last_offset());
  return {};
}

Result<void> ImageLoader::add(const MetadataRecord& record) {
  if (std::holds_alternative<NoOpRecord>(record.body)) return {};
  const bool begins = std::holds_alternative<BeginTransactionRecord>(record.body);
  const bool ends = std::holds_alternative<EndTransactionRecord>(record.body);
  if (!begins && !ends && !std::holds_alternative<AbortTransactionRecord>(record.body)) {
    if (!transaction_) return change(record);
    transaction_->push_back(record);
    return {};
  }
  if (begins == in_transaction()) {
    return Error{Errc::corrupt,
                 fmt::format("{} {} a metadata transaction", name_of(record), begins ? "inside" : "outside")};
  }
  if (begins) {
    transaction_.emplace();
    return {};
  }
  const std::vector<MetadataRecord> held =
      std::exchange(transaction_, std::nullopt).value_or(std::vector<MetadataRecord>());
  if (!ends) return {};
  for (const MetadataRecord& each : held) TRY(change(each));
  return {};
}

Result<void> ImageLoader::change(const MetadataRecord& record) {
  // The records after a newer metadata.version may be unknown, and the level is the more useful message. Other features
  // may be lowered again later in the log, so only the resulting image is checked for them.
  const auto* feature = std::get_if<FeatureLevelRecord>(&record.body);
  if (feature != nullptr && feature->name == kMetadataVersion && feature->feature_level > kDefaultMetadataVersion) {
    TRY(check_cluster_levels({{feature->name, feature->feature_level}}));
  }
  return builder().add(*images_->image(), record);
}

DeltaBuilder& ImageLoader::builder() {
  if (!builder_) builder_.emplace();
  return *builder_;
}

std::shared_ptr<const Image> ImageLoader::image() {
  if (builder_) {
    builder_->set_position(effective_offset_, last_epoch_);
    images_->advance(builder_->take(*images_->image()));
    builder_.reset();
  }
  return images_->image();
}

}  // namespace cordwood::broker::metadata
