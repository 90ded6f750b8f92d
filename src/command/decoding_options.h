// The options with which `find` and `inspect` name the sources of schemas. decoding/option_properties.h reads them.
#pragma once

#include "command/options.h"

namespace cordwood::cli {

inline constexpr OptionSpec kSchemasTopicOption{
    .name = "schemas-topic", .argument = "TOPIC", .help = "name of the registry's topic", .default_text = "_schemas"};
inline constexpr OptionSpec kSchemaRegistryOption{
    .name = "schema-registry", .argument = "URL", .help = "fetch schemas from this registry instead of its topic"};
inline constexpr OptionSpec kRegistryCaFileOption{
    .name = "ca-file", .argument = "FILE", .help = "PEM file with the certificate authority of the registry"};
inline constexpr OptionSpec kKeySchemaOption{
    .name = "key-schema", .argument = "FILE", .help = "schema of the keys: an .avsc, .proto or .json file"};
inline constexpr OptionSpec kKeyMessageOption{
    .name = "key-message", .argument = "NAME", .help = "Protobuf message in --key-schema (default: the first)"};
inline constexpr OptionSpec kValueSchemaOption{
    .name = "value-schema", .argument = "FILE", .help = "schema of the values: an .avsc, .proto or .json file"};
inline constexpr OptionSpec kValueMessageOption{
    .name = "value-message", .argument = "NAME", .help = "Protobuf message in --value-schema (default: the first)"};
inline constexpr OptionSpec kSchemaFilesOption{
    .name = "schema-files",
    .argument = "PATH",
    .help = "schema file or folder of them, with names such as 17.avsc (an id) or orders-value.proto",
    .repeatable = true};
inline constexpr OptionSpec kDecodeConfigOption{
    .name = "decode-config",
    .argument = "FILE",
    .help = "properties file with settings for decoding, such as basic.auth.user.info and schema.registry.ssl.*"};

}  // namespace cordwood::cli
