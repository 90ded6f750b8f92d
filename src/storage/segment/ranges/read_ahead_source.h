// Serves the many small reads of a scan from a few large ones. Thread safety: one thread.
#pragma once

#include <algorithm>
#include <cstddef>
#include <optional>

#include "storage/segment/forward_reader.h"

namespace cordwood::storage {

class ReadAheadSource final : public ByteSource {
 public:
  // `file` must outlive this object. Nothing is read ahead beyond `end`.
  ReadAheadSource(const ByteSource& file, FilePosition end) : file_(file), reader_(file, end) {}

  int native_fd() const override { return -1; }
  Result<std::size_t> read_at(FilePosition position, MutableBytesView into) const override {
    if (std::ssize(into) >= ForwardReader::kWindow.value) return file_.read_at(position, into);
    const std::optional<BytesView> bytes = TRY(reader_.bytes_at(position, into.size()));
    if (!bytes) return file_.read_at(position, into);
    std::ranges::copy(*bytes, into.begin());
    return into.size();
  }

 private:
  const ByteSource& file_;
  mutable ForwardReader reader_;
};

}  // namespace cordwood::storage
