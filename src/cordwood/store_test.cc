#include <filesystem>
#include <fstream>

#include "cordwood/store_testing.h"

namespace cordwood::embedding::store_test {
namespace {

using StoreTest = StoreFixture;

TEST_F(StoreTest, KeepsRecordsAndSettingsWhenReopened) {
  {
    const Log log = open_store().open_log("notes", {{"cleanup.policy", "compact"}}).value();
    ASSERT_TRUE(log.append({.key = "k", .value = "first"}));  // The log keeps its store open.
  }
  EXPECT_TRUE(std::filesystem::exists(directory_ + "/.kafka_cleanshutdown"));
  const Log log = open_store().open_log("notes", {{"retention.ms", "-1"}}).value();
  EXPECT_TRUE(fails_with(log.append({.value = "no key"}), Errc::invalid, "without key"));
  EXPECT_EQ(log.append({.key = "k", .value = "second"}).value(), Offset{1});
  EXPECT_EQ(lines_of(log.read()), (Lines{"0 first", "1 second"}));
}

TEST_F(StoreTest, RecoversFromACrashInTheMiddleOfAnAppend) {
  const std::string crashed = root_ / "crashed";
  const Log log = open_store().open_log("notes").value();
  ASSERT_TRUE(log.append({.value = "kept"}));
  ASSERT_TRUE(log.flush());
  std::filesystem::copy(directory_, crashed, std::filesystem::copy_options::recursive);
  std::ofstream(crashed + "/notes-0/00000000000000000000.log", std::ios::app) << "half a batch";

  const Log recovered = Store::open(crashed, {.logger = &logger_})->open_log("notes").value();
  ASSERT_TRUE(recovered.append({.value = "next"}));
  EXPECT_EQ(lines_of(recovered.read()), (Lines{"0 kept", "1 next"}));
}

TEST_F(StoreTest, LocksItsDirectoryUntilItIsClosed) {
  const Store store = open_store();
  EXPECT_TRUE(fails_with(Store::open(directory_, {.logger = &logger_}), Errc::locked, directory_));
  ASSERT_TRUE(store.close());
  EXPECT_TRUE(Store::open(directory_ + "/", {.logger = &logger_}));
}

TEST_F(StoreTest, FailsEveryCallAfterClose) {
  const Store store = open_store();
  const Log log = store.open_log("notes").value();
  ASSERT_TRUE(log.append({.value = "a"}));
  ASSERT_TRUE(store.close());
  EXPECT_TRUE(store.close());
  EXPECT_TRUE(fails_with(store.open_log("notes"), Errc::closed, directory_));
  EXPECT_TRUE(fails_with(log.append({.value = "b"}), Errc::closed, "is closed"));
  EXPECT_TRUE(fails_with(log.flush(), Errc::closed, "is closed"));
  EXPECT_EQ(lines_of(log.read()), Lines{"closed"});
  EXPECT_EQ(lines_of(log.read_from(log.end_offset())), Lines{"closed"});
  EXPECT_EQ(lines_of(log.read_since(TimestampMs{0})), Lines{"closed"});
}

TEST_F(StoreTest, NamesWhatIsWrongAndCreatesNothing) {
  EXPECT_TRUE(fails_with(Store::open(""), Errc::invalid, "empty"));
  EXPECT_TRUE(fails_with(Store::open(directory_, {{{"log.dirs", "x"}}}), Errc::invalid, "log.dirs"));
  EXPECT_TRUE(fails_with(Store::open(directory_, {{{"log.retention.ms", "soon"}}}), Errc::invalid, "log.retention.ms"));
  EXPECT_FALSE(std::filesystem::exists(directory_));

  const Store store = open_store();
  EXPECT_TRUE(fails_with(store.open_log("../notes"), Errc::invalid, "../notes"));
  EXPECT_TRUE(fails_with(store.open_log("__consumer_offsets"), Errc::invalid, "internal"));
  EXPECT_TRUE(fails_with(store.open_log("__cluster_metadata"), Errc::invalid, "__cluster_metadata"));
  EXPECT_TRUE(fails_with(store.open_log("notes", {{"retention.mss", "1"}}), Errc::invalid, "retention.mss"));
  EXPECT_TRUE(fails_with(store.create_topic("notes", -1), Errc::invalid, "at least 1 partition"));
  EXPECT_TRUE(fails_with(store.open_partition("notes", 0), Errc::not_found, "notes-0"));
}

TEST_F(StoreTest, ChangesSettingsOfAnOpenLogTogetherOrNotAtAll) {
  const Store store = open_store();
  const Log log = store.open_log("notes").value();
  const std::string large(2000, 'x');
  EXPECT_TRUE(fails_with(store.open_log("notes", {{"max.message.bytes", "1000"}, {"retention.ms", "soon"}}),
                         Errc::invalid, "retention.ms"));
  EXPECT_TRUE(log.append({.value = large}));
  ASSERT_TRUE(store.open_log("notes", {{"max.message.bytes", "1000"}}));
  EXPECT_TRUE(fails_with(log.append({.value = large}), Errc::limit, "max.message.bytes (1000)"));
}

TEST_F(StoreTest, KeepsPartitionsApart) {
  const Store store = Store::open(root_ / "a, b", {.logger = &logger_}).value();
  ASSERT_TRUE(store.create_topic("orders", 3));
  EXPECT_TRUE(store.create_topic("orders", 3));
  EXPECT_TRUE(fails_with(store.create_topic("orders", 2), Errc::exists, "is 3, not 2"));
  ASSERT_TRUE(store.open_partition("orders", 2)->append({.value = "a"}));
  EXPECT_TRUE(std::filesystem::exists(root_ / "a, b/orders-2"));
  EXPECT_EQ(lines_of(store.open_log("orders")->read()), Lines{});
  EXPECT_EQ(lines_of(store.open_partition("orders", 2)->read()), Lines{"0 a"});
  EXPECT_TRUE(fails_with(store.open_partition("orders", 3), Errc::not_found, "orders-3"));
}

TEST_F(StoreTest, RunsRetentionInTheBackground) {
  const Store store = open_store(eager_background());
  const Log log = store.open_log("notes", {{"segment.ms", "1000"}, {"retention.ms", "-1"}}).value();
  ASSERT_TRUE(log.append({.value = "from 1970", .timestamp = TimestampMs{1}}));
  ASSERT_TRUE(log.append({.value = "new"}));
  Reader not_started = log.read();

  ASSERT_TRUE(store.open_log("notes", {{"retention.ms", "86400000"}}));
  ASSERT_TRUE(becomes_true([&] { return log.start_offset() == Offset{1}; }));
  EXPECT_EQ(lines_of(not_started), Lines{"1 new"});
  EXPECT_EQ(lines_of(log.read_from(Offset{0})), Lines{to_string(Errc::out_of_range)});
}

TEST_F(StoreTest, RunsCompactionInTheBackground) {
  const Log log = open_store(eager_background()).open_log("state", {{"cleanup.policy", "compact"}}).value();
  ASSERT_TRUE(log.append({.key = "a", .value = "old", .timestamp = TimestampMs{1}}));
  ASSERT_TRUE(log.append_batch({{.key = "b", .value = "old", .timestamp = TimestampMs{1}},
                                {.key = "a", .value = "new", .timestamp = TimestampMs{1}},
                                {.key = "b", .value = "new", .timestamp = TimestampMs{1}}}));
  ASSERT_TRUE(log.append({.key = "c", .value = "rolls the segment"}));
  const Lines compacted{"2 new", "3 new", "4 rolls the segment"};
  EXPECT_TRUE(becomes_true([&] { return lines_of(log.read()) == compacted; }));
  EXPECT_EQ(lines_of(log.read_from(Offset{1})), compacted);
}

TEST_F(StoreTest, ABrokerReportsItsAddressAndAPortInUse) {
  const EmbeddedBroker broker = EmbeddedBroker::start(directory_, {.logger = &logger_}).value();
  EXPECT_TRUE(broker.bootstrap_servers().starts_with("127.0.0.1:"));
  const StoreOptions same_port{{{"listeners", "PLAINTEXT://" + broker.bootstrap_servers()}}, &logger_};
  EXPECT_TRUE(fails_with(EmbeddedBroker::start(root_ / "other", same_port), Errc::io, broker.bootstrap_servers()));
  EXPECT_TRUE(broker.open_log("notes")->append({.value = "a"}));
  EXPECT_TRUE(broker.close());
}

}  // namespace
}  // namespace cordwood::embedding::store_test
