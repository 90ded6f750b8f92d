#include "remote_log/stores/read_only_store.h"

#include <fmt/format.h>

#include <utility>

namespace cordwood::remote_log {
namespace {

class ReadOnlyObjects final : public ObjectStore {
 public:
  explicit ReadOnlyObjects(std::shared_ptr<ObjectStore> inner) : inner_(std::move(inner)) {}

  std::string location() const override { return inner_->location(); }
  Result<std::unique_ptr<ObjectWriter>> create(const std::string& key, ByteCount /*size_hint*/,
                                               const std::stop_token& /*stop*/) override {
    return rejection(key);
  }
  Result<std::size_t> read(const std::string& key, FilePosition position, MutableBytesView into,
                           const std::stop_token& stop) override {
    return inner_->read(key, position, into, stop);
  }
  Result<ByteVector> read_all(const std::string& key, ByteCount max_size, const std::stop_token& stop) override {
    return inner_->read_all(key, max_size, stop);
  }
  Result<void> list(const std::string& prefix, const std::function<void(ObjectInfo)>& visit,
                    const std::stop_token& stop) override {
    return inner_->list(prefix, visit, stop);
  }
  Result<void> remove(const std::string& key, const std::stop_token& /*stop*/) override { return rejection(key); }

 private:
  Error rejection(const std::string& key) const {
    return {Errc::invalid, fmt::format("cannot change {}/{}: the store is open for reading only", location(), key)};
  }

  const std::shared_ptr<ObjectStore> inner_;
};

}  // namespace

std::unique_ptr<ObjectStore> make_read_only(std::shared_ptr<ObjectStore> store) {
  return std::make_unique<ReadOnlyObjects>(std::move(store));
}

}  // namespace cordwood::remote_log
