// The settings for decoding. The inspector, find and the console consumer all parse them here.
//
//   schema.registry.url            URLs, separated by commas; each may have user:password@ and a path
//   basic.auth.user.info           user:password; also with the prefix "schema.registry.", like the next three
//   basic.auth.credentials.source  URL or USER_INFO; by default, a URL's own credentials win
//   http.connect.timeout.ms
//   http.read.timeout.ms
//   schema.registry.ssl.*          Kafka's ssl.* settings, and ssl.ca.location for a PEM file of authorities
//   schemas.topic                  the registry's topic; "_schemas" unless there is a URL; empty for none
//   schema.files                   files and folders, separated by commas; 17.avsc is the schema with id 17, and
//                                  orders-value.avsc is that of the values of the topic orders
//   value.format                   a name from format.h
//   value.schema.file              an .avsc, .proto or .json file, for payloads without framing or with an unknown id
//   value.message                  the Protobuf message in that file; by default the first
//   key.*                          the same three for keys
//   topic.NAME.key.*, topic.NAME.value.*   the same for one topic
//
// Thread safety: values.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "base/types.h"
#include "decoding/format.h"
#include "security/http/url.h"
#include "security/settings.h"

namespace cordwood::decoding {

enum class Part : std::uint8_t { key, value };

constexpr std::string_view part_name(Part part) {
  return part == Part::key ? "key" : "value";
}

// How the keys or the values of a topic are read.
struct PartSettings {
  std::optional<Format> format;
  std::string schema_file;
  std::string message;
};

struct RegistrySettings {
  struct Server {
    security::Url url;          // its target is the path prefix, without a final slash
    std::string authorization;  // the value of that header, or empty; a secret
  };
  std::vector<Server> servers;  // empty without a registry
  security::Settings tls;       // under Kafka's names, such as ssl.truststore.location
  DurationMs connect_timeout{2000};
  DurationMs read_timeout{3000};
};

struct DecodingSettings {
  RegistrySettings registry;
  std::string schemas_topic = "_schemas";  // empty if no topic is to be read
  std::vector<std::string> schema_files;
  std::array<PartSettings, 2> all_topics;  // by Part
  std::map<std::string, std::array<PartSettings, 2>, std::less<>> topics;

  // Reads the keys that consist of `prefix` and a name from the list above, and ignores all others. It opens no file.
  // Fails with Errc::invalid and a message that names the key and its origin, and contains no secret.
  static Result<DecodingSettings> parse(const security::Settings& properties, std::string_view prefix = {});

  // The settings of `topic`, completed with those for all topics.
  PartSettings of(std::string_view topic, Part part) const;
};

// Whether parse() reads this key. `name` has no prefix. Callers use it to report misspelled keys.
bool is_decoding_setting(std::string_view name);

}  // namespace cordwood::decoding
