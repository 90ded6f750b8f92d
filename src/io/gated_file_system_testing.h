// A file system for tests that wraps another one and blocks the calls on chosen paths, as a stalled disk would.
//
// Thread safety: safe for all threads. Open files may outlive the file system.
#pragma once

#include <atomic>
#include <cerrno>
#include <memory>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "base/mutex.h"
#include "io/file_system.h"

namespace cordwood::io {

class GatedFileSystem final : public FileSystem {
 public:
  // Whether a stall also blocks write_at(). A real write usually only copies to the page cache.
  enum class Writes { pass, stall };

  explicit GatedFileSystem(FileSystem& inner) : inner_(&inner) {}
  ~GatedFileSystem() override { open_gate(); }

  // Blocks open() of every path that contains `part`. All other calls pass.
  void close_gate(std::string part) {
    gate_->change([&](Rules& rules) { rules.closed = std::move(part); });
  }
  // Blocks every call that needs the disk on a path that contains `part`, also on files that are already open. Those
  // files and their mappings report that they are not cached, and have no descriptor for sendfile. An open file is
  // matched by the path that it was opened with.
  void stall(std::string part, Writes writes = Writes::pass) {
    gate_->change([&](Rules& rules) {
      rules.stalled = std::move(part);
      rules.writes = writes;
    });
  }
  // Ends stall().
  void resume() { stall({}); }
  // Ends both close_gate() and stall().
  void open_gate() {
    close_gate({});
    resume();
  }
  // Makes open() of every path that contains `part` fail with EACCES.
  void refuse(std::string part) {
    gate_->change([&](Rules& rules) { rules.rejected = std::move(part); });
  }
  // Returns once a thread is blocked.
  void wait_for_visitor() { gate_->wait_for_visitor(); }
  // The number of blocked threads.
  int waiting() const { return gate_->waiting(); }

  Result<std::shared_ptr<File>> open(const Path& path, OpenMode mode) override {
    if (gate_->rejects(path)) return system_error("open " + path, EACCES);
    gate_->pass(path, Call::open);
    return std::shared_ptr<File>(std::make_shared<GatedFile>(TRY(inner_->open(path, mode)), gate_));
  }
  Result<FileStatus> status(const Path& path) override { return disk(path).status(path); }
  Result<bool> exists(const Path& path) override { return disk(path).exists(path); }
  Result<std::vector<DirectoryEntry>> list(const Path& directory) override { return disk(directory).list(directory); }
  Result<void> create_directories(const Path& directory) override {
    return disk(directory).create_directories(directory);
  }
  Result<void> rename(const Path& from, const Path& to) override {
    gate_->pass(from);
    return disk(to).rename(from, to);
  }
  Result<void> remove_file(const Path& path) override { return disk(path).remove_file(path); }
  Result<void> remove_directory_tree(const Path& directory) override {
    return disk(directory).remove_directory_tree(directory);
  }
  Result<void> sync_directory(const Path& directory) override { return disk(directory).sync_directory(directory); }
  Result<void> set_modified(const Path& file, TimestampMs modified) override {
    return disk(file).set_modified(file, modified);
  }
  Result<Path> canonical(const Path& path) override { return disk(path).canonical(path); }
  Result<DiskSpace> space(const Path& directory) override { return disk(directory).space(directory); }
  Result<std::unique_ptr<FileLock>> lock(const Path& path) override { return disk(path).lock(path); }
  Result<bool> is_locked(const Path& path) override { return disk(path).is_locked(path); }

 private:
  enum class Call { open, write, other };
  // An empty string matches no path.
  struct Rules {
    std::string closed;
    std::string stalled;
    std::string rejected;
    Writes writes = Writes::pass;
  };

  // The state that the file system shares with its files and mappings.
  class Gate {
   public:
    template <class Change>
    void change(Change apply) {
      MutexLock lock(mu_);
      apply(rules_);
      changed_.notify_all();
    }
    bool rejects(const Path& path) const {
      MutexLock lock(mu_);
      return matches(path, rules_.rejected);
    }
    bool is_stalled(const Path& path) const {
      MutexLock lock(mu_);
      return matches(path, rules_.stalled);
    }
    void pass(const Path& path, Call call = Call::other) {
      MutexLock lock(mu_);
      if (!blocks(path, call)) return;
      ++waiting_;
      changed_.notify_all();
      while (blocks(path, call)) changed_.wait(mu_);
      --waiting_;
    }
    void wait_for_visitor() {
      MutexLock lock(mu_);
      while (waiting_ == 0) changed_.wait(mu_);
    }
    int waiting() const {
      MutexLock lock(mu_);
      return waiting_;
    }

   private:
    static bool matches(const Path& path, const std::string& part) {
      return !part.empty() && path.find(part) != Path::npos;
    }
    bool blocks(const Path& path, Call call) const REQUIRES(mu_) {
      if (call == Call::open && matches(path, rules_.closed)) return true;
      return matches(path, rules_.stalled) && (call != Call::write || rules_.writes == Writes::stall);
    }

    mutable Mutex mu_;
    ConditionVariable changed_;
    Rules rules_ GUARDED_BY(mu_);
    int waiting_ GUARDED_BY(mu_) = 0;
  };

  class GatedMapping final : public MappedFile {
   public:
    GatedMapping(std::unique_ptr<MappedFile> inner, std::shared_ptr<Gate> gate, Path path)
        : inner_(std::move(inner)), gate_(std::move(gate)), path_(std::move(path)) {}

    MutableBytesView bytes() override { return inner_->bytes(); }
    Result<void> sync() override {
      gate_->pass(path_);
      return inner_->sync();
    }
    void survive_faults(std::atomic<bool>& faulted) override { inner_->survive_faults(faulted); }
    bool is_cached(BytesView part) const override { return !gate_->is_stalled(path_) && inner_->is_cached(part); }
    void recheck_cache() override { inner_->recheck_cache(); }

   private:
    const std::unique_ptr<MappedFile> inner_;
    const std::shared_ptr<Gate> gate_;
    const Path path_;
  };

  class GatedFile final : public File {
   public:
    GatedFile(std::shared_ptr<File> inner, std::shared_ptr<Gate> gate)
        : inner_(std::move(inner)), gate_(std::move(gate)) {}

    int native_fd() const override { return gate_->is_stalled(path()) ? -1 : inner_->native_fd(); }
    bool is_cached(FilePosition position, ByteCount size) const override {
      return !gate_->is_stalled(path()) && inner_->is_cached(position, size);
    }
    Result<std::size_t> read_at_if_cached(FilePosition position, MutableBytesView into) const override {
      if (gate_->is_stalled(path())) return would_wait();
      return inner_->read_at_if_cached(position, into);
    }
    Result<std::size_t> read_at(FilePosition position, MutableBytesView into) const override {
      return disk().read_at(position, into);
    }
    Result<void> prefetch(FilePosition position, ByteCount size) const override {
      return disk().prefetch(position, size);
    }
    Result<void> write_at(FilePosition position, BytesView bytes) override {
      return disk(Call::write).write_at(position, bytes);
    }
    Result<void> write_at(FilePosition position, std::span<const BytesView> pieces) override {
      return disk(Call::write).write_at(position, pieces);
    }
    Result<ByteCount> size() const override { return inner_->size(); }
    Result<void> truncate(ByteCount size) override { return disk().truncate(size); }
    Result<void> reserve(ByteCount size) override { return disk().reserve(size); }
    Result<void> sync_data() override { return disk().sync_data(); }
    Result<void> sync() override { return disk().sync(); }
    Result<std::unique_ptr<MappedFile>> map(ByteCount size) override {
      return std::unique_ptr<MappedFile>(std::make_unique<GatedMapping>(TRY(disk().map(size)), gate_, path()));
    }
    Result<void> close() override { return inner_->close(); }
    const Path& path() const override { return inner_->path(); }
    void expect_writes(FilePosition from, FilePosition to) override { inner_->expect_writes(from, to); }
    void expect_no_writes() override { inner_->expect_no_writes(); }
    void start_writeback() override { inner_->start_writeback(); }

   private:
    // Returns the wrapped file once the gate lets the call pass.
    File& disk(Call call = Call::other) const {
      gate_->pass(path(), call);
      return *inner_;
    }

    const std::shared_ptr<File> inner_;
    const std::shared_ptr<Gate> gate_;
  };

  // Returns the wrapped file system once the gate lets a call on `path` pass.
  FileSystem& disk(const Path& path) {
    gate_->pass(path);
    return *inner_;
  }

  FileSystem* inner_;
  const std::shared_ptr<Gate> gate_ = std::make_shared<Gate>();
};

}  // namespace cordwood::io
