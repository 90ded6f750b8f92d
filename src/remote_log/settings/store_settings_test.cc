#include "remote_log/settings/store_settings.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>
#include <string>

#include "remote_log/remote_log_testing.h"
#include "remote_log/settings/open_store.h"
#include "remote_log/settings/store_url.h"

namespace cordwood::remote_log::store_settings_test {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::Not;
using Properties = std::map<std::string, std::string>;

constexpr const char* kUrl = "cordwood.remote.storage";
constexpr const char* kEnable = "remote.log.storage.system.enable";
constexpr const char* kClass = "remote.log.storage.manager.class.name";

Properties with(const Properties& base, Properties changes) {
  changes.insert(base.begin(), base.end());
  return changes;
}

Properties local_tiered() {
  return {{kEnable, "true"}, {kClass, std::string(kLocalTieredStorageClass)}, {"rsm.config.dir", "/mnt/archive/"}};
}

Properties aiven_s3() {
  return {{kEnable, "true"},
          {kClass, std::string(kAivenPluginClass)},
          {"rsm.config.chunk.size", "1024"},
          {"rsm.config.storage.backend.class", "io.aiven.kafka.tieredstorage.storage.s3.S3Storage"},
          {"rsm.config.storage.s3.bucket.name", "bucket"}};
}

Properties aiven_files() {
  return {{kEnable, "true"},
          {kClass, std::string(kAivenPluginClass)},
          {"rsm.config.storage.backend.class", "io.aiven.kafka.tieredstorage.storage.filesystem.FileSystemStorage"},
          {"rsm.config.storage.root", "/root"}};
}

StoreSettings parsed(const Properties& properties) {
  return parse_store_settings(properties).value().value();
}

TEST(StoreUrl, NamesADirectoryOrABucketWithAPrefix) {
  using enum StoreUrl::Scheme;
  const std::pair<const char*, StoreUrl> cases[] = {
      {"file:///mnt/archive", {file, "", "/mnt/archive"}},
      {" FILE:///mnt/my%20archive%2525// ", {file, "", "/mnt/my archive%25"}},
      {"file://localhost/a@b", {file, "", "/a@b"}},
      {"file:/a", {file, "", "/a"}},
      {"file:///", {file, "", "/"}},
      {"s3://bucket", {s3, "bucket", ""}},
      {"s3://bucket/", {s3, "bucket", ""}},
      {"s3://bucket/a/b", {s3, "bucket", "a/b/"}},
      {"s3://my.bucket/a+b%C3%A4@//", {s3, "my.bucket", "a+b\xc3\xa4@/"}},
  };
  for (const auto& [text, url] : cases) EXPECT_EQ(parse_store_url(text).value(), url) << text;
}

TEST(StoreUrl, AMistakeIsExplainedWithoutRepeatingTheUrl) {
  const std::pair<const char*, const char*> cases[] = {
      {"/mnt/hidden", "must be a URL"},
      {"hidden/a:b", "must be a URL"},
      {"file://hidden/archive", "three slashes"},
      {"file://./hidden", "three slashes"},
      {"file:hidden", "three slashes"},
      {"file:///hidden%2", "%25"},
      {"file:///hidden%zz", "%25"},
      {"file:///hidden%00", "control character"},
      {"gs://hidden", "s3:// or file://"},
      {"https://hidden:9000/bucket", "endpoint.url"},
      {"s3://hidden:9000/bucket", "endpoint.url"},
      {"s3:///hidden", "no bucket"},
      {"s3:", "no bucket"},
      {"s3://id:hidden/hidden@bucket", "credentials"},
      {"s3://bucket/a?secret=hidden", "options"},
      {"s3://bucket/hidden/%2e%2e/b", "no part of the prefix"},
  };
  for (const auto& [text, message] : cases) {
    const std::string what = parse_store_url(text).error().what;
    EXPECT_THAT(what, HasSubstr(message)) << text;
    EXPECT_THAT(what, Not(HasSubstr("hidden")));
  }
}

TEST(StoreSettings, NothingIsCheckedWhileTheFeatureIsOff) {
  for (const Properties& properties :
       {Properties{}, Properties{{kUrl, ""}, {kClass, "other"}}, with(aiven_s3(), {{kEnable, "false"}})}) {
    EXPECT_FALSE(parse_store_settings(properties).value());
  }
}

TEST(StoreSettings, AFileUrlIsTheSameAsKafkasDirectoryPlugin) {
  for (const Properties& properties : {local_tiered(), Properties{{kUrl, "file:///mnt/archive"}},
                                       with(local_tiered(), {{kUrl, "file:///mnt/archive"}})}) {
    const StoreSettings settings = parsed(properties);
    EXPECT_EQ(settings.location, "file:///mnt/archive");
    EXPECT_EQ(std::get<DirectorySettings>(settings.objects),
              (DirectorySettings{"/mnt/archive/kafka-tiered-storage", "/mnt/archive/.cordwood-uploads"}));
    EXPECT_FALSE(settings.aiven);
    EXPECT_THAT(settings.warnings, IsEmpty());
  }
}

TEST(StoreSettings, ThePluginsKeysRefineABucketUrl) {
  const Properties properties{{kUrl, "s3://bucket/prefix"},
                              {"rsm.config.compression.enabled", "TRUE"},
                              {"rsm.config.compression.heuristic.enabled", "true"},
                              {"rsm.config.custom.metadata.fields.include", "REMOTE_SIZE, OBJECT_KEY"},
                              {"rsm.config.encryption.enabled", "true"},
                              {"rsm.config.encryption.key.pair.id", "k"},
                              {"rsm.config.encryption.key.pairs", "k"},
                              {"rsm.config.encryption.key.pairs.k.public.key.file", "/pub"},
                              {"rsm.config.encryption.key.pairs.k.private.key.file", "/key"},
                              {"rsm.config.storage.s3.region", "eu-north-1"},
                              {"-Dhttps.proxyHost", "proxy"},
                              {"ssl.key.password", "not for S3"}};
  const StoreSettings settings = parse_store_settings(properties, {{"AWS_PROFILE", "p"}}).value().value();
  EXPECT_EQ(settings.location, "s3://bucket/prefix");
  EXPECT_EQ(settings.aiven, (AivenSettings{.key_prefix = "prefix/",
                                           .compression = ChunkCompression::unless_compressed,
                                           .encryption = EncryptionSettings{"k", {{"k", {"/pub", "/key"}}}},
                                           .custom_metadata = {.remote_size = true, .object_key = true}}));
  const auto& s3 = std::get<S3Settings>(settings.objects);
  EXPECT_EQ(s3.bucket, "bucket");
  EXPECT_THAT(s3.properties.keys(), ElementsAre("-Dhttps.proxyHost", "rsm.config.storage.s3.region"));
  EXPECT_EQ(s3.variables.at("AWS_PROFILE"), "p");
  EXPECT_THAT(settings.warnings, IsEmpty());
}

TEST(StoreSettings, AnotherPrefixReplacesTheUsualOne) {
  const StoreSettings settings = parsed({{kUrl, "s3://bucket"},
                                         {"remote.log.storage.manager.impl.prefix", "my."},
                                         {"my.key.prefix", "cluster-"},
                                         {"my.storage.s3.region", "mine"},
                                         {"rsm.config.storage.s3.endpoint.url", "unused"}});
  EXPECT_EQ(settings.aiven->key_prefix, "cluster-");
  const security::Settings& s3 = std::get<S3Settings>(settings.objects).properties;
  EXPECT_THAT(s3.keys(), ElementsAre("rsm.config.storage.s3.region"));
  EXPECT_THAT(s3.describe("rsm.config.storage.s3.region"), HasSubstr("my.storage.s3.region"));
}

TEST(StoreSettings, AWrongValueIsRejectedWithItsKey) {
  const Properties file_url{{kUrl, "file:///a"}};
  const Properties bucket_url{{kUrl, "s3://b/p"}};
  const struct {
    Properties base;
    const char* key;
    std::string_view value;
    Errc code = Errc::invalid;
  } cases[] = {
      {{}, kUrl, "gs://bucket", Errc::unsupported},
      {file_url, kEnable, "false"},
      {file_url, "rsm.config.dir", "/b"},
      {file_url, "rsm.config.encryption.enabled", "true"},
      {bucket_url, kClass, kLocalTieredStorageClass},
      {bucket_url, "rsm.config.key.prefix", "p"},
      {bucket_url, "rsm.config.storage.s3.bucket.name", "c"},
      {local_tiered(), kEnable, "yes"},
      {local_tiered(), kClass, ""},
      {local_tiered(), kClass, "com.example.Plugin", Errc::unsupported},
      {local_tiered(), "remote.log.metadata.manager.class.name", "com.example.Manager", Errc::unsupported},
      {local_tiered(), "rsm.config.dir", ""},
      {local_tiered(), "rsm.config.transferer.class", "com.example.Copy", Errc::unsupported},
      {aiven_s3(), "rsm.config.storage.backend.class", "io.aiven.kafka.tieredstorage.storage.gcs.GcsStorage",
       Errc::unsupported},
      {aiven_s3(), "rsm.config.storage.aws.credentials.provider.class", "com.example.Keys", Errc::unsupported},
      {aiven_s3(), "rsm.config.segment.format", "iceberg", Errc::unsupported},
      {aiven_s3(), "rsm.config.iceberg.catalog.class", "com.example.Catalog", Errc::unsupported},
      {aiven_s3(), "rsm.config.segment.format", "parquet"},
      {aiven_s3(), "rsm.config.storage.s3.bucket.name", ""},
      {aiven_s3(), "rsm.config.chunk.size", "0"},
      {aiven_s3(), "rsm.config.chunk.size", "4MiB"},
      {aiven_s3(), "rsm.config.chunk.size", "1073741824"},
      {aiven_s3(), "rsm.config.compression.heuristic.enabled", "true"},
      {aiven_s3(), "rsm.config.custom.metadata.fields.include", "SIZE"},
      {with(aiven_s3(), {{"rsm.config.encryption.enabled", "true"}}), "rsm.config.encryption.key.pairs", "a:b"},
      {aiven_files(), "rsm.config.key.prefix", "../"},
      {aiven_files(), "rsm.config.key.prefix", "/etc/"},
  };
  for (const auto& each : cases) {
    const auto settings = parse_store_settings(with(each.base, {{each.key, std::string(each.value)}}));
    ASSERT_FALSE(settings) << each.key << "=" << each.value;
    EXPECT_THAT(settings.error().what, testing::StartsWith(each.key));
    EXPECT_EQ(settings.error().code, each.code) << settings.error().what;
  }
}

TEST(StoreSettings, UnusedKeysAreReportedWithoutTheirValues) {
  const StoreSettings settings = parsed(with(aiven_s3(), {{"rsm.config.aws.secret.access.key", "hidden"},
                                                          {"rsm.config.compresion.enabled", "true"},
                                                          {"rsm.config.fetch.chunk.cache.size", "1"}}));
  EXPECT_THAT(settings.warnings, ElementsAre(HasSubstr("Did you mean rsm.config.storage.aws.secret.access.key?"),
                                             HasSubstr("Did you mean rsm.config.compression.enabled?"),
                                             HasSubstr("rsm.config.fetch.chunk.cache.size has no effect")));
  EXPECT_THAT(settings.warnings[0], Not(HasSubstr("hidden")));

  Properties misspelt = with(aiven_files(), {{"rsm.config.storage.rooot", "/root"}});
  misspelt.erase("rsm.config.storage.root");
  EXPECT_THAT(parse_store_settings(misspelt).error().what, HasSubstr("Is rsm.config.storage.rooot misspelt?"));
}

TEST(OpenStore, KafkasTreeHoldsNothingButSegments) {
  TestStore test;
  const auto store = open_segment_store(parsed(local_tiered()), test.environment).value();
  EXPECT_EQ(store->location(), "file:///mnt/archive");
  const TestSegment segment = SegmentMaker().records(1).close();
  ASSERT_TRUE(store->upload(segment.remote, segment.closed, {}));
  const auto entries = test.fs.list("/mnt/archive/kafka-tiered-storage").value();
  ASSERT_EQ(entries.size(), 1);
  EXPECT_EQ(entries[0].name, "events-0-yNJQ98ZtSvGSa0d9dPjW4A");

  const Properties keeping = with(local_tiered(), {{"rsm.config.delete.enable", "false"}});
  ASSERT_TRUE(open_segment_store(parsed(keeping), test.environment).value()->remove(segment.remote, {}));
  EXPECT_EQ(store->list({}, {}).value().size(), 1);
}

TEST(OpenStore, AGivenObjectStoreReplacesTheConfiguredOneAndCanBeReadOnly) {
  TestStore test;
  const StoreSettings settings = parsed({{kUrl, "s3://bucket/prefix"}});
  const TestSegment segment = SegmentMaker().records(1).close();
  const auto writer = open_segment_store(settings, test.environment, StoreAccess::read_write, test.faults).value();
  ASSERT_TRUE(writer->upload(segment.remote, segment.closed, {}));
  const auto reader = open_segment_store(settings, test.environment, StoreAccess::read_only, test.faults).value();
  EXPECT_FALSE(reader->remove(segment.remote, {}));
  EXPECT_TRUE(reader->open(segment.remote, {}));
}

}  // namespace cordwood::remote_log::store_settings_test
