// Collects the settings for decoding from a properties file and from the options of a command.
// Thread safety: free functions without shared state.
#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "io/file_system.h"
#include "security/settings.h"

namespace cordwood::decoding {

inline constexpr const char* kSchemasTopicSetting = "schemas.topic";

// Returns the values that a command got for an option such as "schema-registry".
using OptionValues = std::function<std::vector<std::string>(std::string_view name)>;
// Gets a warning such as "ignoring decode.properties line 3, which is not a setting for decoding".
using SettingWarning = std::function<void(const std::string& warning)>;

// Fails if the file cannot be read or parsed.
Result<security::Settings> read_properties_file(io::FileSystem& fs, const std::string& path,
                                                const SettingWarning& warn);

// Reads the file of --decode-config. The other options of command/decoding_options.h override its settings.
Result<security::Settings> read_option_properties(io::FileSystem& fs, const OptionValues& values,
                                                  const SettingWarning& warn);

// Whether the command got any of those options.
bool has_decoding_option(const OptionValues& values);

}  // namespace cordwood::decoding
