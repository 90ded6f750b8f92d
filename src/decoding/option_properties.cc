#include "decoding/option_properties.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <utility>

#include "base/text/properties.h"
#include "decoding/settings.h"

namespace cordwood::decoding {
namespace {

constexpr ByteCount kMaxDecodeConfigSize{4 * MiB};
constexpr std::string_view kDecodeConfigName = "decode-config";

struct DecodingOption {
  std::string_view name;
  const char* setting;
};
constexpr DecodingOption kDecodingOptions[] = {
    {"schema-registry", "schema.registry.url"}, {"ca-file", "schema.registry.ssl.ca.location"},
    {"schemas-topic", kSchemasTopicSetting},    {"schema-files", "schema.files"},
    {"key-schema", "key.schema.file"},          {"key-message", "key.message"},
    {"value-schema", "value.schema.file"},      {"value-message", "value.message"},
};

}  // namespace

Result<security::Settings> read_properties_file(io::FileSystem& fs, const std::string& path,
                                                const SettingWarning& warn) {
  const ByteVector bytes = TRY(io::read_file(fs, path, kMaxDecodeConfigSize));
  const Result<std::vector<Property>> properties = read_properties(as_text(bytes));
  if (!properties) return Error{Errc::invalid, fmt::format("{} {}", path, properties.error().what)};
  security::Settings settings;
  for (const Property& property : *properties) {
    std::string origin = fmt::format("{} line {}", path, property.line);
    if (is_decoding_setting(property.key)) {
      settings.set(property.key, property.value, std::move(origin));
    } else {
      // The key is not shown, because a stray line may be a password.
      warn(fmt::format("ignoring {}, which is not a setting for decoding", origin));
    }
  }
  return settings;
}

Result<security::Settings> read_option_properties(io::FileSystem& fs, const OptionValues& values,
                                                  const SettingWarning& warn) {
  security::Settings properties;
  if (const std::vector<std::string> files = values(kDecodeConfigName); !files.empty()) {
    properties = TRY(read_properties_file(fs, files.back(), warn));
  }
  for (const DecodingOption& option : kDecodingOptions) {
    const std::vector<std::string> given = values(option.name);
    if (given.empty()) continue;
    const bool is_list = option.name == "schema-files";
    properties.set(option.setting, is_list ? fmt::format("{}", fmt::join(given, ",")) : given.back(),
                   fmt::format("--{}", option.name));
  }
  return properties;
}

bool has_decoding_option(const OptionValues& values) {
  const auto is_given = [&](const DecodingOption& option) { return !values(option.name).empty(); };
  return !values(kDecodeConfigName).empty() || std::ranges::any_of(kDecodingOptions, is_given);
}

}  // namespace cordwood::decoding
