// A test fixture with the parts of one segment on an in-memory file system that can stall and fail.
#pragma once

#include <gtest/gtest.h>

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "io/faulty_file_system.h"
#include "io/gated_file_system_testing.h"
#include "io/memory_file_system.h"
#include "record/builder.h"
#include "storage/segment/segment_file_name.h"
#include "storage/segment/segment_files.h"
#include "storage/segment/segment_indexes.h"
#include "storage/segment/segment_writer.h"

namespace cordwood::storage::segment_parts {

class SegmentPartsTest : public ::testing::Test {
 protected:
  static constexpr ByteCount kIndexBytes{12 * KiB};
  static constexpr ByteCount kIndexInterval{300};

  SegmentPartsTest() {
    fs.create_directories("/log").value();
    files.create({}).value();
    indexes.clear_max_timestamp();
  }

  // A batch with one record at `offset`, whose timestamp is 1000 + offset. All these batches have the same size, which
  // is between half of the index interval and the whole interval.
  static ByteVector batch_at(std::int64_t offset) {
    record::BatchOptions options;
    options.base_offset = {offset};
    record::BatchBuilder builder(options);
    const std::string value(130, 'v');
    builder.add(TimestampMs{1000 + offset}, {}, as_bytes(value));
    return builder.build();
  }
  static FilePosition position_of(std::int64_t offset) { return {offset * std::ssize(batch_at(0))}; }

  Result<void> append_next() {
    TRY(writer.prepare_for_append());
    const ByteVector batch = batch_at(files.size().value / position_of(1).value);
    const BatchInfo info = TRY(describe_batch(batch, files.end()));
    const BytesView bytes = batch;
    return writer.append(std::span(&bytes, 1), std::span(&info, 1));
  }
  void append_batches(int count) {
    for (int i = 0; i < count; ++i) append_next().value();
  }

  bool exists(std::string_view extension) { return fs.exists(files.path_of(extension)).value(); }
  ByteCount size_of(std::string_view extension) { return fs.status(files.path_of(extension)).value().size; }

  io::MemFileSystem memory;
  io::GatedFileSystem gate{memory};
  io::FaultyFileSystem fs{gate};
  SegmentFiles files{fs, "/log", Offset{0}, nullptr};
  SegmentIndexes indexes{files, kIndexBytes, kIndexInterval};
  SegmentWriter writer{files, indexes, {}};
};

}  // namespace cordwood::storage::segment_parts
