#include "remote_log/stores/directory_store.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <tuple>
#include <utility>
#include <vector>

#include "base/crc32c.h"
#include "base/text/strings.h"
#include "io/direct/direct_io.h"

namespace cordwood::remote_log {
namespace {

// Another broker may be writing a younger file.
constexpr DurationMs kMaxStagedFileAge{std::int64_t{24} * 60 * 60 * 1000};

Result<void> remove_file_if_present(io::FileSystem& fs, const io::Path& path) {
  Result<void> removed = fs.remove_file(path);
  return !removed && removed.error().code == Errc::not_found ? Result<void>() : removed;
}

Result<void> create_directory_durably(io::FileSystem& fs, const io::Path& directory) {
  const Result<io::FileStatus> status = fs.status(directory);
  if (status && status->is_directory) return {};
  if (status) return Error{Errc::exists, fmt::format("{} is not a directory", directory)};
  const io::Path parent(io::parent_of(directory));
  if (status.error().code != Errc::not_found || parent == directory) return status.error();
  TRY(create_directory_durably(fs, parent));
  TRY(fs.create_directories(directory));
  return fs.sync_directory(parent);
}

class DirectoryStore final : public ObjectStore {
 public:
  // The store of a reader has no staging directory.
  DirectoryStore(io::FileSystem& fs, DirectorySettings settings) : fs_(fs), settings_(std::move(settings)) {}

  std::string location() const override { return "file://" + settings_.root; }

  Result<std::unique_ptr<ObjectWriter>> create(const std::string& key, ByteCount /*size_hint*/,
                                               const std::stop_token& stop) override {
    TRY(admit(key, stop));
    Result<std::shared_ptr<io::File>> file = fs_.open(staged_path(key), io::OpenMode::truncate);
    if (!file) return failure("write", key, file.error());
    return std::unique_ptr<ObjectWriter>(std::make_unique<Writer>(*this, key, std::move(*file), stop));
  }

  Result<std::size_t> read(const std::string& key, FilePosition position, MutableBytesView into,
                           const std::stop_token& stop) override {
    const std::shared_ptr<io::File> file = TRY(open_object(key, stop));
    Result<std::size_t> count = io::read_direct(*file, position, into);
    if (!count) return failure("read", key, count.error());
    return count;
  }

  Result<ByteVector> read_all(const std::string& key, ByteCount max_size, const std::stop_token& stop) override {
    const std::shared_ptr<io::File> file = TRY(open_object(key, stop));
    const Result<ByteCount> size = file->size();
    if (!size) return failure("read", key, size.error());
    if (*size > max_size) {
      return Error{Errc::corrupt,
                   fmt::format("{}/{} has {} bytes, but the limit is {}", location(), key, *size, max_size)};
    }
    ByteVector bytes(static_cast<std::size_t>(size->value));
    const Result<std::size_t> count = file->read_at({0}, bytes);
    if (!count) return failure("read", key, count.error());
    bytes.resize(*count);
    return bytes;
  }

  Result<void> list(const std::string& prefix, const std::function<void(ObjectInfo)>& visit,
                    const std::stop_token& stop) override {
    TRY(list_below("", prefix, visit, stop));
    return check_present();
  }

  Result<void> remove(const std::string& key, const std::stop_token& stop) override {
    TRY(admit(key, stop));
    if (!settings_.delete_enable) return {};
    if (const Result<void> removed = remove_files(key); !removed) return failure("delete", key, removed.error());
    return check_present();
  }

 private:
  class Writer final : public ObjectWriter {
   public:
    Writer(DirectoryStore& store, std::string key, std::shared_ptr<io::File> file, std::stop_token stop)
        : store_(store), key_(std::move(key)), file_(std::move(file)), stop_(std::move(stop)) {}
    ~Writer() override {
      if (!is_committed_) std::ignore = store_.fs_.remove_file(store_.staged_path(key_));
    }

    Result<void> write(BytesView bytes) override {
      TRY(store_.check_running(stop_));
      const Result<void> written = io::write_direct(*file_, end_, bytes);
      if (!written) return store_.failure("write", key_, written.error());
      end_ += ByteCount{std::ssize(bytes)};
      return {};
    }

    Result<void> commit() override {
      TRY(store_.check_running(stop_));
      if (const Result<void> synced = sync_and_close(); !synced) return store_.failure("write", key_, synced.error());
      if (const Result<void> moved = store_.publish(key_); !moved) return store_.failure("write", key_, moved.error());
      is_committed_ = true;
      return {};
    }

   private:
    Result<void> sync_and_close() {
      TRY(file_->sync());
      const ByteCount size = TRY(file_->size());
      if (size.value != end_.value) return Error{Errc::io, fmt::format("the file has {} of {} bytes", size, end_)};
      return file_->close();
    }

    DirectoryStore& store_;
    const std::string key_;
    const std::shared_ptr<io::File> file_;
    const std::stop_token stop_;
    FilePosition end_{0};
    bool is_committed_ = false;
  };

  io::Path path_of(std::string_view key) const { return io::join(settings_.root, key); }

  // The name depends only on the key, so that remove() finds what a crashed upload has left.
  io::Path staged_path(const std::string& key) const {
    return io::join(settings_.staging, fmt::format("{}.{:08x}.tmp", io::file_name(key), crc32c(as_bytes(key))));
  }

  Result<void> check_running(const std::stop_token& stop) const {
    if (stop.stop_requested()) return Error{Errc::closed, fmt::format("the access to {} was cancelled", location())};
    return {};
  }

  Result<void> admit(const std::string& key, const std::stop_token& stop) const {
    if (is_valid_directory_key(key)) return check_running(stop);
    return Error{Errc::invalid, fmt::format("{:?} is not the name of a file in {}", key, location())};
  }

  // A root that is a mount point still exists after an unmount, but the staging directory in it does not.
  Result<void> check_present() const {
    for (const io::Path* directory : {&settings_.root, &settings_.staging}) {
      if (directory->empty()) continue;
      const Result<bool> exists = fs_.exists(*directory);
      if (exists && *exists) continue;
      const std::string cause = exists ? fmt::format("{} is missing", *directory) : exists.error().message();
      return Error{Errc::io, fmt::format("the remote storage {} is unavailable: {}. Check that its volume is mounted",
                                         location(), cause)};
    }
    return {};
  }

  Error failure(std::string_view action, std::string_view key, const Error& cause) const {
    if (const Result<void> present = check_present(); !present) return present.error();
    return {Errc::io, fmt::format("cannot {} {}/{}: {}", action, location(), key, cause.message())};
  }

  Result<std::shared_ptr<io::File>> open_object(const std::string& key, const std::stop_token& stop) {
    TRY(admit(key, stop));
    Result<std::shared_ptr<io::File>> file = fs_.open(path_of(key), io::OpenMode::read);
    if (file) return file;
    if (file.error().code != Errc::not_found) return failure("read", key, file.error());
    TRY(check_present());
    return Error{Errc::not_found, fmt::format("{}/{} does not exist", location(), key)};
  }

  Result<void> publish(const std::string& key) {
    // Otherwise create_directories() would create a missing root.
    TRY(check_present());
    const io::Path path = path_of(key);
    TRY(fs_.create_directories(io::Path(io::parent_of(path))));
    TRY(fs_.rename(staged_path(key), path));
    // Another thread or broker may have created a directory without having synced it yet.
    for (std::size_t end = key.rfind('/'); end != std::string::npos; end = key.rfind('/', end - 1)) {
      TRY(fs_.sync_directory(path_of(std::string_view(key).substr(0, end))));
    }
    return fs_.sync_directory(settings_.root);
  }

  // An empty directory stays, because another broker may be about to use it.
  Result<void> remove_files(const std::string& key) {
    TRY(remove_file_if_present(fs_, staged_path(key)));
    const io::Path path = path_of(key);
    Result<void> removed = fs_.remove_file(path);
    if (removed) removed = fs_.sync_directory(io::Path(io::parent_of(path)));
    return !removed && removed.error().code == Errc::not_found ? Result<void>() : removed;
  }

  // `directory` is empty or ends with '/'. A file or directory that is deleted meanwhile is skipped.
  Result<void> list_below(const std::string& directory, const std::string& prefix,
                          const std::function<void(ObjectInfo)>& visit, const std::stop_token& stop) {
    TRY(check_running(stop));
    const auto entries = fs_.list(directory.empty() ? settings_.root : path_of(directory));
    if (!entries && entries.error().code == Errc::not_found) return {};
    if (!entries) return failure("list", directory, entries.error());
    for (const io::DirectoryEntry& entry : *entries) {
      std::string key = directory + entry.name;
      if (entry.name == kStagingDirectory || key == "lost+found") continue;
      if (entry.kind == io::DirectoryEntry::Kind::file) {
        if (!key.starts_with(prefix)) continue;
        const Result<io::FileStatus> status = fs_.status(path_of(key));
        if (!status && status.error().code != Errc::not_found) return failure("list", key, status.error());
        if (status) visit({std::move(key), status->size, status->modified});
      } else if (entry.kind != io::DirectoryEntry::Kind::other) {
        key += '/';
        if (key.starts_with(prefix) || prefix.starts_with(key)) TRY(list_below(key, prefix, visit, stop));
      }
    }
    return {};
  }

  io::FileSystem& fs_;
  const DirectorySettings settings_;
};

void remove_old_staged_files(io::FileSystem& fs, const io::Path& staging, TimestampMs now) {
  const Result<std::vector<io::DirectoryEntry>> entries = fs.list(staging);
  if (!entries) return;
  for (const io::DirectoryEntry& entry : *entries) {
    const io::Path path = io::join(staging, entry.name);
    const Result<io::FileStatus> status = fs.status(path);
    if (status && now - status->modified > kMaxStagedFileAge) std::ignore = fs.remove_file(path);
  }
}

Result<void> prepare_store_directories(const DirectorySettings& settings, const StoreEnvironment& environment,
                                       StoreAccess access) {
  io::FileSystem& fs = *environment.fs;
  if (access == StoreAccess::read_write && settings.create_root) TRY(create_directory_durably(fs, settings.root));
  if (!TRY(fs.status(settings.root)).is_directory) return Error{Errc::exists, "it is not a directory"};
  if (access == StoreAccess::read_only) return {};
  TRY(create_directory_durably(fs, settings.staging));
  remove_old_staged_files(fs, settings.staging, environment.clock->now());
  return {};
}

}  // namespace

bool is_valid_directory_key(std::string_view key) {
  return std::ranges::none_of(split_at(key, '/'), [](std::string_view part) {
    return part.empty() || part == "." || part == ".." || part == kStagingDirectory || part.contains('\0');
  });
}

Result<std::unique_ptr<ObjectStore>> open_directory_store(const DirectorySettings& settings,
                                                          const StoreEnvironment& environment, StoreAccess access) {
  DirectorySettings resolved = settings;
  if (resolved.staging.empty()) resolved.staging = io::join(resolved.root, kStagingDirectory);
  if (const Result<void> prepared = prepare_store_directories(resolved, environment, access); !prepared) {
    return Error{Errc::invalid,
                 fmt::format("cannot use {} as remote storage: {}", settings.root, prepared.error().message())};
  }
  if (access == StoreAccess::read_write) {
    return std::unique_ptr<ObjectStore>(std::make_unique<DirectoryStore>(*environment.fs, std::move(resolved)));
  }
  resolved.staging.clear();
  return make_read_only(std::make_shared<DirectoryStore>(*environment.fs, std::move(resolved)));
}

}  // namespace cordwood::remote_log
