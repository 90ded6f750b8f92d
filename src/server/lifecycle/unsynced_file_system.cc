#include "server/lifecycle/unsynced_file_system.h"

#include <utility>

namespace cordwood::server {
namespace {

class UnsyncedMapping final : public io::MappedFile {
 public:
  explicit UnsyncedMapping(std::unique_ptr<io::MappedFile> inner) : inner_(std::move(inner)) {}

  Result<void> sync() override { return {}; }

  MutableBytesView bytes() override { return inner_->bytes(); }
  void survive_faults(std::atomic<bool>& faulted) override { inner_->survive_faults(faulted); }
  bool is_cached(BytesView part) const override { return inner_->is_cached(part); }
  void recheck_cache() override { inner_->recheck_cache(); }

 private:
  std::unique_ptr<io::MappedFile> inner_;
};

class UnsyncedFile final : public io::File {
 public:
  explicit UnsyncedFile(std::shared_ptr<io::File> inner) : inner_(std::move(inner)) {}

  Result<void> sync_data() override { return {}; }
  Result<void> sync() override { return {}; }
  void start_writeback() override {}
  Result<std::unique_ptr<io::MappedFile>> map(ByteCount size) override {
    return std::unique_ptr<io::MappedFile>(std::make_unique<UnsyncedMapping>(TRY(inner_->map(size))));
  }

  int native_fd() const override { return inner_->native_fd(); }
  Result<std::size_t> read_at(FilePosition position, MutableBytesView into) const override {
    return inner_->read_at(position, into);
  }
  bool is_cached(FilePosition position, ByteCount size) const override { return inner_->is_cached(position, size); }
  Result<std::size_t> read_at_if_cached(FilePosition position, MutableBytesView into) const override {
    return inner_->read_at_if_cached(position, into);
  }
  Result<void> prefetch(FilePosition position, ByteCount size) const override {
    return inner_->prefetch(position, size);
  }
  Result<void> write_at(FilePosition position, BytesView bytes) override { return inner_->write_at(position, bytes); }
  Result<void> write_at(FilePosition position, std::span<const BytesView> pieces) override {
    return inner_->write_at(position, pieces);
  }
  Result<ByteCount> size() const override { return inner_->size(); }
  Result<void> truncate(ByteCount size) override { return inner_->truncate(size); }
  Result<void> reserve(ByteCount size) override { return inner_->reserve(size); }
  Result<void> close() override { return inner_->close(); }
  const io::Path& path() const override { return inner_->path(); }
  void expect_writes(FilePosition from, FilePosition to) override { inner_->expect_writes(from, to); }
  void expect_no_writes() override { inner_->expect_no_writes(); }

 private:
  std::shared_ptr<io::File> inner_;
};

}  // namespace

Result<std::shared_ptr<io::File>> UnsyncedFileSystem::open(const io::Path& path, io::OpenMode mode) {
  return std::shared_ptr<io::File>(std::make_shared<UnsyncedFile>(TRY(inner_.open(path, mode))));
}

}  // namespace cordwood::server
