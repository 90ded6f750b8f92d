#include "remote_log/settings/open_store.h"

#include <utility>
#include <variant>

#include "remote_log/layouts/local_tiered_layout.h"
#include "remote_log/s3/s3_store.h"

namespace cordwood::remote_log {

Result<std::unique_ptr<ObjectStore>> open_object_store(const StoreSettings& settings,
                                                       const StoreEnvironment& environment, StoreAccess access) {
  const auto* const directory = std::get_if<DirectorySettings>(&settings.objects);
  if (directory != nullptr) return open_directory_store(*directory, environment, access);
  std::unique_ptr<ObjectStore> s3 = TRY(open_s3_store(std::get<S3Settings>(settings.objects), environment));
  if (access == StoreAccess::read_only) s3 = make_read_only(std::move(s3));
  return s3;
}

Result<std::unique_ptr<SegmentStore>> open_segment_store(const StoreSettings& settings,
                                                         const StoreEnvironment& environment, StoreAccess access,
                                                         std::shared_ptr<ObjectStore> objects) {
  if (!objects) {
    objects = TRY(open_object_store(settings, environment, access));
  } else if (access == StoreAccess::read_only) {
    objects = make_read_only(std::move(objects));
  }
  if (settings.aiven) return open_aiven_layout(*settings.aiven, std::move(objects), environment);
  return make_local_tiered_layout(std::move(objects), environment);
}

}  // namespace cordwood::remote_log
