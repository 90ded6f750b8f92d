#include "remote_log/settings/store_settings.h"

#include <fmt/format.h>

#include <utility>

#include "base/text/text_encoding.h"
#include "remote_log/layouts/local_tiered_layout.h"
#include "remote_log/settings/plugin_properties.h"
#include "remote_log/settings/store_url.h"

namespace cordwood::remote_log {
namespace {

constexpr std::string_view kPluginClassKey = "remote.log.storage.manager.class.name";
constexpr std::string_view kMetadataManagerClassKey = "remote.log.metadata.manager.class.name";
constexpr std::string_view kTopicBasedManagerClass =
    "org.apache.kafka.server.log.remote.metadata.storage.TopicBasedRemoteLogMetadataManager";
constexpr std::string_view kS3BackendClass = "io.aiven.kafka.tieredstorage.storage.s3.S3Storage";
constexpr std::string_view kFileSystemBackendClass =
    "io.aiven.kafka.tieredstorage.storage.filesystem.FileSystemStorage";

bool names_bucket(const std::optional<StoreUrl>& url) {
  return url && url->scheme == StoreUrl::Scheme::s3;
}

Error contradicts_url(const PluginProperties& plugin, std::string_view name) {
  return plugin.error(name, fmt::format("the value contradicts {}. Remove one of them", kRemoteStorageKey));
}

// The URL and the plugin's key may both name the directory, if they agree.
Result<io::Path> choose_store_directory(PluginProperties& plugin, std::string_view name,
                                        const std::optional<StoreUrl>& url) {
  if (!url) return without_final_slashes(TRY(plugin.required_text(name, "the directory for remote segments")));
  if (plugin.has(name) && without_final_slashes(plugin.text(name)) != url->path) return contradicts_url(plugin, name);
  return url->path;
}

Result<StoreSettings> parse_local_tiered_settings(PluginProperties& plugin, const std::optional<StoreUrl>& url) {
  if (plugin.has("transferer.class")) {
    return plugin.error("transferer.class", "Cordwood cannot load Java classes", Errc::unsupported);
  }
  // Kafka ignores this key beside the class LocalTieredStorage. With a URL, the user expects it to work.
  if (url && TRY(plugin.flag("encryption.enabled"))) {
    return plugin.error("encryption.enabled",
                        fmt::format("the layout of a file:// URL has no encryption. To use Aiven's layout in that "
                                    "directory, set {}={}",
                                    kPluginClassKey, kAivenPluginClass));
  }
  const io::Path directory = TRY(choose_store_directory(plugin, "dir", url));
  // Kafka's plugin takes every directory in its root for a partition, so the staging directory is beside the root.
  DirectorySettings objects{.root = io::join(directory, kLocalTieredRoot),
                            .staging = io::join(directory, kStagingDirectory)};
  objects.delete_enable = TRY(plugin.flag("delete.enable", true));
  return StoreSettings{.location = "file://" + directory, .objects = std::move(objects)};
}

Result<void> reject_iceberg(PluginProperties& plugin) {
  constexpr std::string_view kWhy = "Cordwood stores segments only in Kafka's format, and does not support Iceberg";
  const std::string format = plugin.text("segment.format");
  if (format == "iceberg") return plugin.error("segment.format", kWhy, Errc::unsupported);
  if (plugin.has("segment.format") && format != "kafka")
    return plugin.error("segment.format", "the value must be kafka");
  // The plugin reads old Iceberg segments even if it writes the other format.
  if (plugin.has("iceberg.catalog.class")) return plugin.error("iceberg.catalog.class", kWhy, Errc::unsupported);
  return {};
}

Result<ChunkCompression> parse_chunk_compression(PluginProperties& plugin) {
  const bool is_enabled = TRY(plugin.flag("compression.enabled"));
  if (!TRY(plugin.flag("compression.heuristic.enabled"))) {
    return is_enabled ? ChunkCompression::always : ChunkCompression::never;
  }
  if (is_enabled) return ChunkCompression::unless_compressed;
  return plugin.error("compression.heuristic.enabled",
                      fmt::format("it needs {} to be true", plugin.describe("compression.enabled")));
}

Result<EncryptionSettings> parse_encryption_settings(PluginProperties& plugin) {
  EncryptionSettings settings;
  TRY(plugin.required_text("encryption.key.pairs", "the ids of the RSA key pairs"));
  for (const std::string& id : plugin.list("encryption.key.pairs")) {
    if (id.contains(':')) return plugin.error("encryption.key.pairs", "an id cannot contain a colon");
    KeyPairFiles& files = settings.key_pairs[id];
    files.public_key = TRY(plugin.required_text("encryption.key.pairs." + id + ".public.key.file", "a PEM file"));
    files.private_key = TRY(plugin.required_text("encryption.key.pairs." + id + ".private.key.file", "a PEM file"));
  }
  settings.active_key_id = TRY(plugin.required_text("encryption.key.pair.id", "the id of the pair for new segments"));
  if (settings.key_pairs.contains(settings.active_key_id)) return settings;
  return plugin.error("encryption.key.pair.id",
                      fmt::format("{} is not in {}", quote_for_message(settings.active_key_id),
                                  plugin.describe("encryption.key.pairs")));
}

Result<CustomMetadataFields> parse_custom_metadata_fields(PluginProperties& plugin) {
  constexpr std::string_view kName = "custom.metadata.fields.include";
  CustomMetadataFields fields;
  for (const std::string& field : plugin.list(kName)) {
    if (field == "REMOTE_SIZE") {
      fields.remote_size = true;
    } else if (field == "OBJECT_PREFIX") {
      fields.object_prefix = true;
    } else if (field == "OBJECT_KEY") {
      fields.object_key = true;
    } else {
      return plugin.error(kName,
                          fmt::format("{} is not REMOTE_SIZE, OBJECT_PREFIX or OBJECT_KEY", quote_for_message(field)));
    }
  }
  return fields;
}

Result<AivenSettings> parse_aiven_layout(PluginProperties& plugin, const std::optional<StoreUrl>& url) {
  TRY(reject_iceberg(plugin));
  AivenSettings settings;
  settings.key_prefix = plugin.text("key.prefix");
  if (names_bucket(url) && !url->path.empty()) {
    if (plugin.has("key.prefix") && settings.key_prefix != url->path) return contradicts_url(plugin, "key.prefix");
    settings.key_prefix = url->path;
  }
  settings.chunk_size.value = TRY(plugin.number("chunk.size", settings.chunk_size.value));
  if (settings.chunk_size.value < 1 || settings.chunk_size > AivenSettings::kMaxChunkSize) {
    return plugin.error("chunk.size", fmt::format("the value must be from 1 to {}", AivenSettings::kMaxChunkSize));
  }
  settings.compression = TRY(parse_chunk_compression(plugin));
  if (TRY(plugin.flag("encryption.enabled"))) settings.encryption = TRY(parse_encryption_settings(plugin));
  settings.custom_metadata = TRY(parse_custom_metadata_fields(plugin));
  return settings;
}

Result<S3Settings> parse_s3_backend(PluginProperties& plugin, const std::optional<StoreUrl>& url) {
  constexpr std::string_view kProvider = "storage.aws.credentials.provider.class";
  constexpr std::string_view kBucket = "storage.s3.bucket.name";
  if (plugin.has(kProvider)) {
    return plugin.error(kProvider,
                        "Cordwood cannot load a credentials provider class. Remove the setting, and use access keys, "
                        "a credentials file or a web identity token",
                        Errc::unsupported);
  }
  S3Settings s3{.bucket_origin = url ? std::string(kRemoteStorageKey) : plugin.describe(kBucket)};
  if (url && plugin.has(kBucket) && plugin.text(kBucket) != url->bucket) return contradicts_url(plugin, kBucket);
  s3.bucket = url ? url->bucket : TRY(plugin.required_text(kBucket, "the name of the bucket"));
  s3.properties = plugin.take_s3_properties();
  return s3;
}

Result<StoreSettings> parse_aiven_settings(PluginProperties& plugin, const std::optional<StoreUrl>& url) {
  constexpr std::string_view kBackend = "storage.backend.class";
  const std::string choices = fmt::format("{} or {}", kS3BackendClass, kFileSystemBackendClass);
  std::string backend(names_bucket(url) ? kS3BackendClass : kFileSystemBackendClass);
  if (url && plugin.has(kBackend) && plugin.text(kBackend) != backend) return contradicts_url(plugin, kBackend);
  if (!url) backend = TRY(plugin.required_text(kBackend, choices));
  if (backend != kS3BackendClass && backend != kFileSystemBackendClass) {
    return plugin.error(kBackend, fmt::format("{} is not supported. Use {}", quote_for_message(backend), choices),
                        Errc::unsupported);
  }
  const AivenSettings layout = TRY(parse_aiven_layout(plugin, url));
  if (backend == kS3BackendClass) {
    S3Settings s3 = TRY(parse_s3_backend(plugin, url));
    std::string location = prefixed_location("s3://" + s3.bucket, layout.key_prefix);
    return StoreSettings{.location = std::move(location), .objects = std::move(s3), .aiven = layout};
  }
  if (!is_valid_directory_key(layout.key_prefix + "topic")) {
    return plugin.error("key.prefix", R"(in a directory, no part of the prefix may be empty, "." or "..")");
  }
  const io::Path root = TRY(choose_store_directory(plugin, "storage.root", url));
  // The plugin does not create its root either.
  return StoreSettings{.location = prefixed_location("file://" + root, layout.key_prefix),
                       .objects = DirectorySettings{.root = root, .create_root = url.has_value()},
                       .aiven = layout};
}

Result<std::optional<StoreUrl>> find_store_url(const security::Settings& properties) {
  const std::string text = properties.text(kRemoteStorageKey);
  if (text.empty()) return std::optional<StoreUrl>();
  Result<StoreUrl> url = parse_store_url(text);
  if (!url) return properties.error(kRemoteStorageKey, url.error().what, url.error().code);
  return std::optional(std::move(*url));
}

// Returns one of the two supported classes.
Result<std::string> choose_plugin_class(const security::Settings& properties, const std::optional<StoreUrl>& url) {
  const std::string_view implied = !url ? "" : names_bucket(url) ? kAivenPluginClass : kLocalTieredStorageClass;
  std::string name = properties.text(kPluginClassKey, implied);
  const std::string advice =
      fmt::format("Use {} or {}, or a URL in {}", kAivenPluginClass, kLocalTieredStorageClass, kRemoteStorageKey);
  if (name.empty()) {
    return properties.error(kPluginClassKey, fmt::format("{} needs this setting. {}", kSystemEnableKey, advice));
  }
  if (name != kAivenPluginClass && name != kLocalTieredStorageClass) {
    return properties.error(kPluginClassKey, fmt::format("Cordwood cannot load the plugin {:?}. {}", name, advice),
                            Errc::unsupported);
  }
  if (names_bucket(url) && name != kAivenPluginClass) {
    return properties.error(kPluginClassKey, fmt::format("this class cannot use the bucket of {}", kRemoteStorageKey));
  }
  return name;
}

}  // namespace

Result<std::optional<StoreSettings>> parse_store_settings(const security::Settings& properties,
                                                          const AwsVariables& variables) {
  const std::optional<StoreUrl> url = TRY(find_store_url(properties));
  if (!TRY(properties.flag(kSystemEnableKey, url.has_value()))) {
    if (!url) return std::optional<StoreSettings>();
    return properties.error(kSystemEnableKey, fmt::format("the value contradicts {}. Remove one of them",
                                                          properties.describe(kRemoteStorageKey)));
  }
  const std::string plugin_class = TRY(choose_plugin_class(properties, url));
  if (properties.text(kMetadataManagerClassKey, kTopicBasedManagerClass) != kTopicBasedManagerClass) {
    return properties.error(kMetadataManagerClassKey,
                            fmt::format("Cordwood supports only the default, {}", kTopicBasedManagerClass),
                            Errc::unsupported);
  }
  const std::string prefix = properties.text(kPluginPrefixKey, kDefaultPluginPrefix);
  if (prefix.empty()) return properties.error(kPluginPrefixKey, "the value must not be empty");

  PluginProperties plugin(properties, prefix);
  StoreSettings settings = TRY(plugin_class == kAivenPluginClass ? parse_aiven_settings(plugin, url)
                                                                 : parse_local_tiered_settings(plugin, url));
  if (auto* const s3 = std::get_if<S3Settings>(&settings.objects)) s3->variables = variables;
  settings.warnings = plugin.warnings();
  return std::optional(std::move(settings));
}

Result<std::optional<StoreSettings>> parse_store_settings(const std::map<std::string, std::string>& properties,
                                                          const AwsVariables& variables) {
  security::Settings settings;
  for (const auto& [key, value] : properties) settings.set(key, value);
  return parse_store_settings(settings, variables);
}

}  // namespace cordwood::remote_log
