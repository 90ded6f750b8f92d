#include "inspection_testing.h"

#include <cstdlib>
#include <iostream>

#include "broker/local_connection.h"
#include "record/batch.h"
#include "storage/log/tiering/log_tiering.h"

namespace cordwood::broker::simulation {
namespace {

class ConsoleLogger final : public Logger {
 public:
  void write(Severity /*severity*/, std::string_view line) override { std::cerr << line << '\n'; }
};

}  // namespace

void print_journal_on_request(Journal& journal) {
  static ConsoleLogger console;
  if (std::getenv("CORDWOOD_SIMULATION_LOG") != nullptr) journal.copy_to(console);
}

Result<ByteVector> read_batches(const storage::PartitionLog& log, Offset from, storage::ReadLimit limit) {
  const FileRange range =
      TRY(log.read({.from = from, .max_bytes = {1 * MiB}, .at_least_one_batch = true, .limit = limit})).range;
  if (range.size.value == 0) return ByteVector();
  return flatten_payload({.pieces = {range}});
}

ByteVector read_whole_log(const storage::PartitionLog& log) {
  return try_read_whole_log(log).value();
}

Result<ByteVector> try_read_whole_log(const storage::PartitionLog& log) {
  ByteVector all;
  for (Offset offset = log.tiering().local_start_offset(); offset < log.log_end_offset();) {
    const ByteVector bytes = TRY(read_batches(log, offset, storage::ReadLimit::log_end));
    if (bytes.empty()) break;
    for (BytesView rest = bytes; !rest.empty();) {
      const record::BatchView batch = record::BatchView::parse(rest).value();
      offset = next(batch.last_offset());
      rest = rest.subspan(batch.bytes().size());
    }
    all.insert(all.end(), bytes.begin(), bytes.end());
  }
  return all;
}

}  // namespace cordwood::broker::simulation
