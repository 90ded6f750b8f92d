#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <openssl/pem.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <stop_token>
#include <thread>

#include "base/source_path_testing.h"
#include "io/faulty_file_system.h"
#include "record/walk.h"
#include "remote_log/layouts/log_checker.h"
#include "remote_log/layouts/upload_gate.h"
#include "remote_log/remote_log_testing.h"
#include "security/tls/keys_testing.h"

namespace cordwood::remote_log::layouts_test {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::SizeIs;

struct PemPair {
  std::string public_key;
  std::string private_key;
};

// The keys are small, because they are generated in every run.
PemPair generate_pair(std::size_t bits = 1400) {
  const std::shared_ptr<EVP_PKEY> key(EVP_PKEY_Q_keygen(nullptr, nullptr, "RSA", bits), EVP_PKEY_free);
  return {security::TestCertificate::written([&](BIO* out) { return PEM_write_bio_PUBKEY(out, key.get()); }),
          security::TestCertificate::written([&](BIO* out) {
            return PEM_write_bio_PrivateKey(out, key.get(), nullptr, nullptr, 0, nullptr, nullptr);
          })};
}

void write_file(io::FileSystem& fs, const io::Path& path, BytesView bytes) {
  io::write_file_atomically(fs, path, bytes).value();
}

// The files /a.pub and /a.key hold the pair "a", and likewise for "b".
void write_keys(io::FileSystem& fs) {
  static const PemPair kPairs[] = {generate_pair(), generate_pair()};
  for (const int index : {0, 1}) {
    write_file(fs, index == 0 ? "/a.pub" : "/b.pub", as_bytes(kPairs[index].public_key));
    write_file(fs, index == 0 ? "/a.key" : "/b.key", as_bytes(kPairs[index].private_key));
  }
}

EncryptionSettings ring_of(const std::vector<std::string>& ids) {
  EncryptionSettings settings{.active_key_id = ids.front()};
  for (const std::string& id : ids) settings.key_pairs[id] = {"/" + id + ".pub", "/" + id + ".key"};
  return settings;
}

Result<void> use_aiven(TestStore& store, const AivenSettings& settings) {
  store.segments = TRY(open_aiven_layout(settings, store.faults, store.environment));
  return {};
}

TestSegment some_segment(Offset base = {100}, const TopicIdPartition& partition = test_partition()) {
  SegmentMaker maker(base);
  maker.records(3, 200).transactional(7, 2).epoch(2).records(4, 300).skip(5).abort(7, base + OffsetDelta{3});
  return maker.records(1).close(partition);
}

Result<ByteVector> read_log(SegmentStore& segments, const RemoteSegment& segment) {
  const std::shared_ptr<const StoredSegment> stored = TRY(segments.open(segment, {}));
  ByteVector bytes(static_cast<std::size_t>(stored->size().value));
  TRY(stored->read_log({0}, bytes, {}));
  return bytes;
}

enum class Kind : std::uint8_t { local_tiered, plain, compressed, encrypted, compressed_and_encrypted };

struct EveryLayout : testing::TestWithParam<Kind> {
  EveryLayout() {
    if (GetParam() == Kind::local_tiered) return;
    AivenSettings settings{.key_prefix = "some/prefix-", .chunk_size = {300}};
    if (GetParam() == Kind::compressed || GetParam() == Kind::compressed_and_encrypted) {
      settings.compression = ChunkCompression::always;
    }
    if (GetParam() >= Kind::encrypted) {
      write_keys(store.fs);
      settings.encryption = ring_of({"a"});
    }
    use_aiven(store, settings).value();
  }

  std::vector<ListedSegment> list(const std::optional<std::string>& topic = {}) const {
    return store.segments->list(topic, {}).value();
  }
  Error upload_error(const TestSegment& source) const {
    return store.segments->upload(source.remote, source.closed, {}).error();
  }

  TestStore store;
  TestSegment segment = some_segment();
};

INSTANTIATE_TEST_SUITE_P(Layouts, EveryLayout,
                         testing::Values(Kind::local_tiered, Kind::plain, Kind::compressed, Kind::encrypted,
                                         Kind::compressed_and_encrypted));

TEST_P(EveryLayout, ReturnsEveryRangeWithOneRequest) {
  const auto stored = store.segments->open(store.upload(segment), {}).value();
  const std::size_t size = segment.bytes.size();
  ASSERT_EQ(stored->size().value, size);
  for (const std::size_t from : {0UL, 1UL, 299UL, 300UL, 601UL, size - 1}) {
    for (const std::size_t wanted : {1UL, 299UL, 300UL, 301UL, 900UL, size}) {
      ByteVector bytes(std::min(wanted, size - from));
      const std::int64_t before = store.faults->calls(StoreCall::read);
      ASSERT_TRUE(stored->read_log({static_cast<std::int64_t>(from)}, bytes, {}));
      EXPECT_EQ(bytes, to_vector(BytesView(segment.bytes).subspan(from, bytes.size()))) << from << "+" << wanted;
      EXPECT_EQ(store.faults->calls(StoreCall::read), before + 1);
    }
  }
  ByteVector beyond(2);
  EXPECT_EQ(stored->read_log({stored->size().value - 1}, beyond, {}).error().code, Errc::out_of_range);
}

TEST_P(EveryLayout, ReturnsTheCompanions) {
  const storage::SegmentCompanions& companions = segment.closed.companions;
  const auto stored = store.segments->open(store.upload(segment), {}).value();
  EXPECT_EQ(stored->read_companion(Companion::offset_index, {}).value(), companions.offset_index);
  EXPECT_EQ(stored->read_companion(Companion::time_index, {}).value(), companions.time_index);
  EXPECT_EQ(stored->read_companion(Companion::txn_index, {}).value(), companions.txn_index);
  EXPECT_EQ(stored->read_companion(Companion::producer_snapshot, {}).value(), companions.producer_snapshot);
  EXPECT_EQ(stored->read_companion(Companion::leader_epochs, {}).value(), companions.leader_epochs);

  const auto small = store.segments->open(store.upload(SegmentMaker().records(1).close()), {}).value();
  EXPECT_EQ(small->read_companion(Companion::offset_index, {}).value(), ByteVector());
  EXPECT_EQ(small->read_companion(Companion::txn_index, {}).value(), std::nullopt);
}

TEST_P(EveryLayout, StoresEmptyLogsAndLogsOfSeveralPieces) {
  for (const TestSegment& source :
       {SegmentMaker().skip(3).close(), SegmentMaker({9}).records(1, 700'000).records(1, 400'000).close()}) {
    EXPECT_TRUE(read_log(*store.segments, store.upload(source)).value() == source.bytes);
  }
}

TEST_P(EveryLayout, AMissingOrTruncatedObjectIsAnErrorAndNeverFewerRecords) {
  const RemoteSegment remote = store.upload(segment);
  const auto stored = store.segments->open(remote, {}).value();
  store.faults->add_rule({.fault = StoreFault::missing, .key_part = ".log"});
  EXPECT_EQ(read_log(*store.segments, remote).error().code, Errc::not_found);
  store.faults->add_rule({.fault = StoreFault::truncated, .key_part = ".log"});
  EXPECT_EQ(read_log(*store.segments, remote).error().code, Errc::corrupt);
  // Without its transaction index, aborted records would look committed.
  store.faults->add_rule({.fault = StoreFault::missing});
  EXPECT_EQ(stored->read_companion(Companion::txn_index, {}).error().code, Errc::not_found);
}

TEST_P(EveryLayout, ListsSegmentsByTheirKeysAndRemovesThem) {
  TopicIdPartition odd = test_partition("events-1.x", 12);
  odd.topic_id = Uuid::parse("-A_-A_-A_-A_-A_-A_-A-A").value();
  const TestSegment other = some_segment({0}, odd);
  store.upload(segment);
  store.upload(other);
  write_file(store.fs, "/archive/notes.log", as_bytes("not a segment"));
  EXPECT_THAT(list(), SizeIs(2));
  for (const TestSegment* source : {&std::as_const(segment), &other}) {
    const std::vector<ListedSegment> listed = list(source->remote.partition.name.topic);
    ASSERT_THAT(listed, SizeIs(1));
    EXPECT_EQ(listed[0].partition, source->remote.partition);
    EXPECT_EQ(listed[0].id, source->remote.id);
    EXPECT_EQ(listed[0].base_offset, source->remote.base_offset);
    EXPECT_THAT(listed[0].missing_keys, IsEmpty());
    std::vector<std::string> keys;
    for (const ObjectInfo& object : listed[0].objects) keys.push_back(object.key);
    EXPECT_THAT(keys, testing::UnorderedElementsAreArray(store.segments->keys(source->remote)));
    const auto stored = store.segments->open_listed(listed[0], {}).value();
    EXPECT_EQ(stored->size(), source->remote.size);
    EXPECT_EQ(stored->read_companion(Companion::txn_index, {}).value(), source->closed.companions.txn_index);
    EXPECT_TRUE(store.segments->remove(source->remote, {}));
    EXPECT_TRUE(store.segments->remove(source->remote, {}));
  }
  EXPECT_THAT(list(), IsEmpty());
}

TEST_P(EveryLayout, AnInterruptedUploadOrRemovalNeverLooksComplete) {
  const auto count = std::ssize(store.segments->keys(segment.remote));
  for (std::int64_t done = 1; done < count; ++done) {
    store.faults->add_rule({.call = StoreCall::write, .skip = done});
    EXPECT_FALSE(is_source_failure(upload_error(segment)));
    EXPECT_FALSE(list().at(0).missing_keys.empty()) << done << " objects were written";
    store.upload(segment);
    store.faults->add_rule({.call = StoreCall::remove, .skip = done});
    EXPECT_FALSE(store.segments->remove(segment.remote, {}));
    EXPECT_FALSE(list().at(0).missing_keys.empty()) << done << " objects were removed";
    ASSERT_TRUE(store.segments->remove(segment.remote, {}));
  }
}

TEST_P(EveryLayout, ABadSourceIsBlamedAndNothingIsStored) {
  segment.bytes[segment.bytes.size() - 3] ^= std::byte{1};
  segment.closed.log = range_with(segment.bytes);
  EXPECT_EQ(upload_error(segment).code, Errc::corrupt);

  io::FaultyFileSystem faulty(store.fs);
  write_file(store.fs, "/local.log", some_segment().bytes);
  segment.closed.log.source = faulty.open("/local.log", io::OpenMode::read).value();
  faulty.arm({.counted = io::FileCall::read, .fail_at = 1});
  const Error unreadable = upload_error(segment);
  EXPECT_TRUE(is_source_failure(unreadable));
  EXPECT_EQ(unreadable.sys_errno, EIO);

  // A truncation of the log is no fault of its disk.
  segment.closed.log.size += ByteCount{100};
  EXPECT_FALSE(is_source_failure(upload_error(segment)));
  EXPECT_THAT(list(), IsEmpty());
}

TEST(LocalTieredLayout, NamesItsFilesAsKafkaDoes) {
  TestStore store;
  RemoteSegment segment = SegmentMaker({601}).records(1).close(test_partition("a")).remote;
  segment.id = Uuid::parse("W3wFjIgGQ8Cx7ZOtDBeoUQ").value();
  const std::string stem = "a-0-yNJQ98ZtSvGSa0d9dPjW4A/00000000000000000601-W3wFjIgGQ8Cx7ZOtDBeoUQ";
  EXPECT_THAT(store.segments->keys(segment), ElementsAre(stem + ".log", stem + ".index", stem + ".timeindex",
                                                         stem + ".snapshot", stem + ".leader_epoch_checkpoint"));
}

TEST(LocalTieredLayout, AnEmptiedTransactionIndexDoesNotExposeAbortedRecords) {
  TestStore store;
  const RemoteSegment remote = store.upload(some_segment());
  write_file(store.fs, "/archive/" + store.segments->keys(remote).back(), {});
  const auto stored = store.segments->open(remote, {}).value();
  EXPECT_EQ(stored->read_companion(Companion::txn_index, {}).error().code, Errc::corrupt);
}

TEST(AivenLayout, TheHeuristicLooksAtTheFirstBatch) {
  TestStore store(AivenSettings{.chunk_size = {64}, .compression = ChunkCompression::unless_compressed});
  const record::BatchOptions lz4{.compression = {.codec = record::Codec::lz4}};
  const auto chunk_size = [&](const TestSegment& source) {
    return store.segments->open(store.upload(source), {}).value()->chunk_size().value;
  };
  EXPECT_EQ(chunk_size(SegmentMaker({0}).records(2, 20, lz4).records(2).close()), 1);
  EXPECT_EQ(chunk_size(SegmentMaker({4}).records(2).records(2, 20, lz4).close()), 64);
}

TEST(AivenLayout, CustomMetadataFindsASegmentAfterThePrefixHasChanged) {
  TestStore store(AivenSettings{.key_prefix = "old/", .custom_metadata = {.object_prefix = true}});
  const TestSegment segment = some_segment();
  const RemoteSegment remote = store.upload(segment);
  ASSERT_TRUE(use_aiven(store, {.key_prefix = "new/"}));
  EXPECT_EQ(read_log(*store.segments, remote).value(), segment.bytes);
  EXPECT_EQ(read_log(*store.segments, segment.remote).error().code, Errc::not_found);
  ASSERT_TRUE(store.segments->remove(remote, {}));
  EXPECT_EQ(read_log(*store.segments, remote).error().code, Errc::not_found);
}

TEST(AivenLayout, AManifestMustAgreeWithTheCatalog) {
  TestStore store(AivenSettings{});
  RemoteSegment remote = store.upload(some_segment());
  remote.size -= ByteCount{1};
  EXPECT_EQ(store.segments->open(remote, {}).error().code, Errc::corrupt);
}

TEST(AivenLayout, OldKeyPairsStayReadableAndAMissingOneIsNamed) {
  TestStore store;
  write_keys(store.fs);
  const TestSegment segment = some_segment();
  ASSERT_TRUE(use_aiven(store, {.encryption = ring_of({"a"})}));
  const RemoteSegment remote = store.upload(segment);
  const ByteVector object = store.faults->read_all(store.segments->keys(remote)[0], {1 * MiB}, {}).value();
  EXPECT_FALSE(as_text(object).contains("........"));
  store.faults->add_rule({.fault = StoreFault::corrupt, .key_part = ".log"});
  EXPECT_THAT(read_log(*store.segments, remote).error().what, HasSubstr("authentication tag"));

  ASSERT_TRUE(use_aiven(store, {.encryption = ring_of({"b", "a"})}));
  EXPECT_EQ(read_log(*store.segments, remote).value(), segment.bytes);
  for (const AivenSettings& settings : {AivenSettings{}, AivenSettings{.encryption = ring_of({"b"})}}) {
    ASSERT_TRUE(use_aiven(store, settings));
    EXPECT_THAT(read_log(*store.segments, remote).error().what, HasSubstr("the key pair \"a\""));
  }
  ASSERT_TRUE(use_aiven(store, {.encryption = EncryptionSettings{"a", {{"a", {"/b.pub", "/b.key"}}}}}));
  EXPECT_THAT(read_log(*store.segments, remote).error().what, HasSubstr("cannot decrypt"));
}

TEST(AivenLayout, ABadKeyFileIsRejectedBeforeAnyUpload) {
  TestStore store;
  write_keys(store.fs);
  write_file(store.fs, "/small.key", as_bytes(generate_pair(1024).private_key));
  const auto open = [&](const KeyPairFiles& files) {
    return use_aiven(store, {.encryption = EncryptionSettings{"k", {{"k", files}}}});
  };
  EXPECT_THAT(open({"/b.pub", "/a.key"}).error().what, HasSubstr("k.public.key.file: cannot use /b.pub: it does not"));
  EXPECT_THAT(open({"/a.key", "/a.key"}).error().what, HasSubstr("BEGIN PUBLIC KEY"));
  EXPECT_THAT(open({"/a.pub", "/a.pub"}).error().what, HasSubstr("k.private.key.file"));
  EXPECT_THAT(open({"/a.pub", "/none"}).error().what, HasSubstr("/none"));
  EXPECT_THAT(open({"/a.pub", "/small.key"}).error().what, HasSubstr("at least 1296 bits"));

  for (const char* path : {"/a.pub", "/a.key"}) {
    std::string utf16 = "\xff\xfe";
    for (const std::byte byte : io::read_file(store.fs, path).value()) {
      if (byte == std::byte{'\n'}) utf16 += {'\r', '\0'};
      utf16 += {static_cast<char>(byte), '\0'};
    }
    write_file(store.fs, path, as_bytes(utf16));
  }
  EXPECT_TRUE(open({"/a.pub", "/a.key"}));
}

Result<void> check_in_pieces(BytesView log, Offset base, Offset next, std::size_t piece_size) {
  LogChecker checker(base, next, {std::ssize(log)});
  for (std::size_t at = 0; at < log.size(); at += piece_size) {
    TRY(checker.check(log.subspan(at, std::min(piece_size, log.size() - at))));
  }
  return {};
}

TEST(LogChecker, FindsEveryChangedByteAndEveryCutInPiecesOfAnySize) {
  const TestSegment segment = SegmentMaker({10}).records(2).commit(7).records(1, 1).close();
  const auto check = [&](BytesView log, std::size_t piece_size) {
    return check_in_pieces(log, {10}, segment.closed.next_offset, piece_size).has_value();
  };
  std::size_t batch_start = 0;
  std::size_t batch_end = 0;
  for (std::size_t at = 0; at < segment.bytes.size(); ++at) {
    if (at == batch_end) {
      batch_start = at;
      batch_end += record::read_prefix(BytesView(segment.bytes).subspan(at)).value().total_size().value;
    }
    EXPECT_TRUE(check(segment.bytes, at + 1)) << at;
    EXPECT_EQ(check(BytesView(segment.bytes).first(at), 7), at == batch_start) << at;
    // No checksum covers the leader epoch, and the log itself has checked it.
    if (at - batch_start >= record::kPartitionLeaderEpoch && at - batch_start < record::kMagic) continue;
    ByteVector changed = segment.bytes;
    changed[at] ^= std::byte{0x48};
    EXPECT_FALSE(check(changed, 1 + at % 70)) << at;
  }
}

TEST(LogChecker, ChecksOldMessageFormats) {
  io::PosixFileSystem fs;
  ByteVector log = io::read_file(fs, source_path("tests/golden/record/legacy_segment.log")).value();
  for (const std::size_t piece_size : {1UL, 20UL, log.size()}) {
    EXPECT_TRUE(check_in_pieces(log, {0}, {1000}, piece_size));
  }
  log[25] ^= std::byte{1};
  EXPECT_THAT(check_in_pieces(log, {0}, {1000}, 64).error().what, HasSubstr("corrupt at byte 0"));
}

TEST(UploadGate, UploadsTakeTurnsInAPoolThatIsTooSmall) {
  TestStore store;
  const auto pool = std::make_shared<MemoryPool>(ByteCount{100});
  UploadGate gate(*store.faults, pool);
  std::unique_ptr<ObjectWriter> first = gate.create("first", {0}, {150}, {}).value();
  EXPECT_EQ(pool->used().value, 150);

  std::stop_source cancelled;
  cancelled.request_stop();
  EXPECT_EQ(gate.create("cancelled", {0}, {1}, cancelled.get_token()).error().code, Errc::closed);

  std::atomic<std::int64_t> used_by_second = 0;
  std::thread second([&] {
    const std::unique_ptr<ObjectWriter> writer = gate.create("second", {0}, {60}, {}).value();
    used_by_second = pool->used().value;
  });
  first.reset();
  second.join();
  EXPECT_EQ(used_by_second, 60);
  EXPECT_EQ(pool->used().value, 0);
}

}  // namespace cordwood::remote_log::layouts_test
