#include <map>
#include <thread>

#include "cordwood/store_testing.h"

namespace cordwood::embedding::concurrency_test {
namespace {

using ConcurrencyTest = StoreFixture;

TEST_F(ConcurrencyTest, ClosingAmidAppendsAndReadsKeepsExactlyTheAcknowledgedRecords) {
  const Store store = open_store();
  const Log log = store.open_log("notes").value();
  std::vector<std::map<Offset, std::string>> acknowledged(3);
  {
    std::vector<std::jthread> threads;
    threads.reserve(acknowledged.size() + 1);
    for (std::size_t writer = 0; writer < acknowledged.size(); ++writer) {
      threads.emplace_back([&, writer] {
        for (int i = 0; i < 20'000; ++i) {
          const std::string value = fmt::format("{}.{}", writer, i);
          const Result<Offset> offset = log.append({.value = value});
          if (!offset) {
            EXPECT_EQ(offset.error().code, Errc::closed);
            return;
          }
          acknowledged[writer][*offset] = value;
        }
      });
    }
    threads.emplace_back([&] {
      Reader reader = log.read();
      for (Offset expected{0}; expected < Offset{300}; std::this_thread::yield()) {
        for (const Result<Record>& record : reader) EXPECT_EQ(record->offset, std::exchange(expected, next(expected)));
      }
      EXPECT_TRUE(store.close());
    });
  }

  std::map<Offset, std::string> expected;
  for (auto& of_writer : acknowledged) expected.merge(of_writer);
  std::map<Offset, std::string> stored;
  for (const Result<Record>& record : open_store().open_log("notes")->read()) stored[record->offset] = *record->value;
  EXPECT_EQ(stored, expected);
}

}  // namespace
}  // namespace cordwood::embedding::concurrency_test
