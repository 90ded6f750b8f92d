#include "decoding/protobuf/proto_file.h"

#include <fmt/format.h>
#include <google/protobuf/io/tokenizer.h>
#include <google/protobuf/io/zero_copy_stream_impl_lite.h>

#include <exception>
#include <mutex>
#include <optional>
#include <utility>

#include "base/text/base64.h"
#include "base/text/log_escape.h"
#include "base/text/text_encoding.h"

static_assert(GOOGLE_PROTOBUF_VERSION < 4'000'000, "Cordwood needs libprotobuf 3.x, as in Debian 12 and 13");

namespace cordwood::decoding::protobuf {
namespace {

// The tokens of a text, and the first error that the tokenizer or a parser has found in it.
struct TokenStream final : pb::io::ErrorCollector {
  struct Problem {
    int line = 0;
    int column = 0;
    std::string text;
  };

  explicit TokenStream(std::string_view text)
      : input(text.data(), static_cast<int>(text.size())), tokenizer(&input, this) {}

  void AddError(int line, int column, const std::string& message) override {
    if (!problem) problem = Problem{line, column, message};
  }

  std::optional<Problem> problem;
  pb::io::ArrayInputStream input;
  pb::io::Tokenizer tokenizer;
};

// libprotobuf 3.21 predates editions. Their grammar is nearly that of proto3, and the parser keeps their features as
// options, so only the first statement has to change. Returns whether the text had one.
bool replace_edition_statement(std::string& text) {
  std::size_t start = 0;
  {
    TokenStream tokens(text);
    if (!tokens.tokenizer.Next() || tokens.tokenizer.current().text != "edition") return false;
    for (int line = 0; line < tokens.tokenizer.current().line; ++line) start = text.find('\n', start) + 1;
  }
  start = text.find("edition", start);
  const std::size_t end = text.find(';', start);
  if (end == std::string::npos) return false;
  text.replace(start, end - start, R"(syntax ="proto3")");
  return true;
}

}  // namespace

ProtoFile::ProtoFile(std::string_view name) : name_(name) {
  // The library would write warnings about its input to stderr. Its log handler belongs to the whole process.
  static std::once_flag silenced;
  std::call_once(silenced, [] { pb::SetLogHandler(nullptr); });
}

Result<std::unique_ptr<ProtoFile>> ProtoFile::parse(std::string_view name, std::string_view text) {
  auto file = std::make_unique<ProtoFile>(name);
  try {
    // Source text always has characters that Base64 lacks.
    if (const auto binary = from_base64(trim_blanks(text))) {
      if (file->proto_.ParseFromArray(binary->data(), static_cast<int>(binary->size()))) return file;
      return file->error_at_line(-1, 0, "this is neither .proto source nor a FileDescriptorProto in Base64");
    }
    TRY(file->parse_source(std::string(text)));
  } catch (const std::exception& exception) {
    // libprotobuf throws when one of its own checks fails.
    return file->error_at_line(-1, 0, exception.what());
  }
  return file;
}

std::unique_ptr<ProtoFile> ProtoFile::descriptor_proto() {
  const pb::FileDescriptor& descriptor = *pb::FileDescriptorProto::descriptor()->file();
  auto file = std::make_unique<ProtoFile>(descriptor.name());
  descriptor.CopyTo(&file->proto_);
  return file;
}

Result<void> ProtoFile::parse_source(std::string text) {
  is_source_text_ = true;
  TRY(check_tokens(text));
  const bool has_edition = replace_edition_statement(text);
  TokenStream tokens(text);
  pb::compiler::Parser parser;
  parser.RecordErrorsTo(&tokens);
  parser.RecordSourceLocationsTo(&locations_);
  if (!parser.Parse(&tokens.tokenizer, &proto_)) {
    auto problem = tokens.problem.value_or(TokenStream::Problem{-1, 0, "the syntax is invalid."});
    if (has_edition) problem.text += " Syntax that only editions have is not supported.";
    return error_at_line(problem.line, problem.column, problem.text);
  }
  if (has_edition) proto_.set_syntax("editions");
  // This frees the comments and positions, which are most of the memory.
  const std::unique_ptr<pb::SourceCodeInfo> unused(proto_.release_source_code_info());
  return {};
}

// The parser goes on after an error, so it is only given text whose tokens are valid.
Result<void> ProtoFile::check_tokens(std::string_view text) const {
  TokenStream tokens(text);
  std::size_t depth = 0;
  for (std::size_t count = 1; tokens.tokenizer.Next() && !tokens.problem; ++count) {
    const pb::io::Tokenizer::Token& token = tokens.tokenizer.current();
    const auto exceeds = [&](std::size_t limit, std::string_view what) {
      const std::string problem = fmt::format("the file exceeds the limit of {} {}", limit, what);
      return error_at_line(token.line, token.column, problem, Errc::limit);
    };
    if (count > kMaxTokens) return exceeds(kMaxTokens, "tokens");
    if (token.text == "{" && ++depth > kMaxBraceDepth) return exceeds(kMaxBraceDepth, "nested braces");
    if (token.text == "}" && depth > 0) --depth;
  }
  if (tokens.problem) return error_at_line(tokens.problem->line, tokens.problem->column, tokens.problem->text);
  return {};
}

Error ProtoFile::error_at(const pb::Message& element, Place place, std::string_view problem) const {
  int line = -1;
  int column = 0;
  locations_.Find(&element, place, &line, &column);
  return error_at_line(line, column, problem);
}

Error ProtoFile::error_at_import(const std::string& path, std::string_view problem) const {
  int line = -1;
  int column = 0;
  locations_.FindImport(&proto_, path, &line, &column);
  return error_at_line(line, column, problem);
}

Error ProtoFile::error_at_line(int line, int column, std::string_view problem, Errc code) const {
  const std::string position = line < 0 ? "" : fmt::format(":{}:{}", line + 1, column + 1);
  return {code, escape_for_log(fmt::format("{}{}: {}", name_, position, problem))};
}

}  // namespace cordwood::decoding::protobuf
