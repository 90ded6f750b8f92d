// One file of a schema, parsed by libprotobuf. Its type names are not resolved, and its options are not interpreted.
//
// libprotobuf's headers are slow to compile, so only the code that compiles schemas includes this one.
// Thread safety: different threads may parse different files.
#pragma once

#include <google/protobuf/compiler/parser.h>
#include <google/protobuf/descriptor.pb.h>

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>

#include "base/result.h"

namespace cordwood::decoding::protobuf {

namespace pb = google::protobuf;

// The parser recurses without a limit of its own, and keeps a few hundred bytes for each token.
inline constexpr std::size_t kMaxBraceDepth = 32;
inline constexpr std::size_t kMaxTokens = 500'000;

class ProtoFile {
 public:
  using Place = pb::DescriptorPool::ErrorCollector::ErrorLocation;

  // `text` is source text or a FileDescriptorProto in Base64. Errors: invalid, limit.
  static Result<std::unique_ptr<ProtoFile>> parse(std::string_view name, std::string_view text);
  // Returns google/protobuf/descriptor.proto.
  static std::unique_ptr<ProtoFile> descriptor_proto();

  explicit ProtoFile(std::string_view name);

  // Its syntax is "proto3", "editions", or anything else for proto2.
  const pb::FileDescriptorProto& proto() const { return proto_; }
  bool is_source_text() const { return is_source_text_; }

  // These return "name:line:column: problem", or "name: problem" without source text. `element` is a part of proto().
  Error error_at(const pb::Message& element, Place place, std::string_view problem) const;
  Error error_at_import(const std::string& path, std::string_view problem) const;

 private:
  Result<void> parse_source(std::string text);
  Result<void> check_tokens(std::string_view text) const;
  // `line` and `column` count from 0. A negative line is unknown.
  Error error_at_line(int line, int column, std::string_view problem, Errc code = Errc::invalid) const;

  std::string name_;
  pb::FileDescriptorProto proto_;
  pb::compiler::SourceLocationTable locations_;  // points into proto_
  bool is_source_text_ = false;
};

}  // namespace cordwood::decoding::protobuf
