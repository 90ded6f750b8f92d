#include "remote_log/stores/overlay_store.h"

#include <string>
#include <utility>

#include "remote_log/stores/read_only_store.h"

namespace cordwood::remote_log {
namespace {

class OverlayStore final : public ObjectStore {
 public:
  OverlayStore(std::shared_ptr<ObjectStore> base, std::unique_ptr<ObjectStore> own)
      : base_(make_read_only(std::move(base))), own_(std::move(own)) {}

  std::string location() const override { return base_->location(); }
  Result<std::unique_ptr<ObjectWriter>> create(const std::string& key, ByteCount size_hint,
                                               const std::stop_token& stop) override {
    return own_->create(own_key(key), size_hint, stop);
  }
  Result<std::size_t> read(const std::string& key, FilePosition position, MutableBytesView into,
                           const std::stop_token& stop) override {
    Result<std::size_t> count = own_->read(own_key(key), position, into, stop);
    if (count || count.error().code != Errc::not_found) return count;
    return base_->read(key, position, into, stop);
  }
  Result<ByteVector> read_all(const std::string& key, ByteCount max_size, const std::stop_token& stop) override {
    Result<ByteVector> bytes = own_->read_all(own_key(key), max_size, stop);
    if (bytes || bytes.error().code != Errc::not_found) return bytes;
    return base_->read_all(key, max_size, stop);
  }
  Result<void> list(const std::string& prefix, const std::function<void(ObjectInfo)>& visit,
                    const std::stop_token& stop) override {
    return base_->list(prefix, visit, stop);
  }
  Result<void> remove(const std::string& key, const std::stop_token& stop) override {
    return own_->remove(own_key(key), stop);
  }

 private:
  static std::string own_key(const std::string& key) { return std::string(io::file_name(key)); }

  const std::unique_ptr<ObjectStore> base_;
  const std::unique_ptr<ObjectStore> own_;
};

}  // namespace

std::unique_ptr<ObjectStore> make_overlay_store(std::shared_ptr<ObjectStore> base, std::unique_ptr<ObjectStore> own) {
  return std::make_unique<OverlayStore>(std::move(base), std::move(own));
}

}  // namespace cordwood::remote_log
