#include "security/tls/stores/pem.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <utility>

#include "base/text/base64.h"
#include "base/text/text_encoding.h"
#include "security/tls/stores/password_encryption.h"
#include "security/tls/stores/store_content.h"

namespace cordwood::security {
namespace {

constexpr std::string_view kPemBegin = "-BEGIN ";
constexpr std::string_view kPemEnd = "-END ";
constexpr std::size_t kMaxPemLabelSize = 40;

struct PemBlock {
  std::string label;  // only upper-case letters, digits and spaces, so that messages may show it
  std::string body;
  std::size_t line = 0;

  Error error(std::string_view problem, Errc code = Errc::corrupt) const {
    return {code, fmt::format("line {}: the {} {}", line, label, problem)};
  }
};

Result<std::vector<PemBlock>> split_pem(std::string_view bytes) {
  const Result<std::string> decoded = decode_text(bytes);
  if (!decoded) return Error{Errc::corrupt, "it is not PEM text"};
  std::vector<PemBlock> blocks;
  std::string_view rest = *decoded;
  std::size_t line = 1;
  const auto skip = [&](std::size_t size) {
    const std::string_view skipped = rest.substr(0, size);
    line += static_cast<std::size_t>(std::ranges::count(skipped, '\n'));
    rest.remove_prefix(skipped.size());
  };
  for (std::size_t begin = rest.find(kPemBegin); begin != std::string_view::npos; begin = rest.find(kPemBegin)) {
    skip(begin + kPemBegin.size());
    const std::size_t label_size = rest.find_first_not_of("ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789 ");
    if (label_size > kMaxPemLabelSize || rest[label_size] != '-') continue;
    PemBlock block{std::string(trim_blanks(rest.substr(0, label_size))), {}, line};
    skip(label_size);
    const std::size_t end = rest.find(kPemEnd);
    const std::string_view body = rest.substr(0, end);
    if (end == std::string_view::npos || body.contains(kPemBegin)) {
      return block.error("has no END line; the text may be truncated");
    }
    block.body = body;
    skip(end);
    blocks.push_back(std::move(block));
  }
  return blocks;
}

Result<ByteVector> decode_pem_body(const PemBlock& block) {
  std::string digits;
  for (std::string_view rest = block.body; !rest.empty();) {
    std::size_t size = rest.starts_with("\\n") || rest.starts_with("\\r") ? 2 : leading_blank_size(rest);
    if (size == 0) {
      if (rest.front() != '-' && rest.front() != '\\') digits += rest.front();
      size = 1;
    }
    rest.remove_prefix(size);
  }
  std::optional<ByteVector> der = from_base64(digits);
  if (!der) return block.error("contains characters that are not Base64");
  return *std::move(der);
}

Error missing_pem_block(std::string_view wanted, const std::vector<PemBlock>& blocks) {
  if (blocks.empty()) return {Errc::invalid, fmt::format("it contains no {} in PEM format (no BEGIN line)", wanted)};
  return {Errc::invalid, fmt::format("it contains no {}; its first block is of type {}", wanted, blocks.front().label)};
}

}  // namespace

bool looks_like_pem(std::string_view bytes) {
  const Result<std::string> text = decode_text(bytes);
  return text && text->contains(kPemBegin);
}

Result<std::vector<Certificate>> read_pem_certificates(std::string_view bytes) {
  const std::vector<PemBlock> blocks = TRY(split_pem(bytes));
  std::vector<Certificate> certificates;
  for (const PemBlock& block : blocks) {
    if (!block.label.ends_with("CERTIFICATE")) continue;
    const ByteVector der = TRY(decode_pem_body(block));
    Result<Certificate> certificate = parse_certificate(der);
    if (!certificate) return block.error("is corrupt");
    certificates.push_back(*std::move(certificate));
  }
  if (certificates.empty()) return missing_pem_block("certificate", blocks);
  return certificates;
}

Result<PrivateKey> read_pem_private_key(std::string_view bytes, const std::optional<std::string>& password) {
  const std::vector<PemBlock> blocks = TRY(split_pem(bytes));
  const auto is_key = [](const PemBlock& block) { return block.label.ends_with("PRIVATE KEY"); };
  const auto block = std::ranges::find_if(blocks, is_key);
  if (block == blocks.end()) return missing_pem_block("private key", blocks);
  if (const auto second = std::find_if(block + 1, blocks.end(), is_key); second != blocks.end()) {
    return second->error("is a second key, but a PEM key store can hold only one", Errc::invalid);
  }
  if (block->body.contains("DEK-Info:")) {
    return block->error("has OpenSSL's old encryption; convert it with `openssl pkcs8 -topk8`", Errc::unsupported);
  }
  if (block->label.starts_with("OPENSSH")) return block->error("is for SSH, not for TLS", Errc::unsupported);

  const ByteVector der = TRY(decode_pem_body(*block));
  if (block->label.starts_with("ENCRYPTED")) {
    const auto encrypted = parse_der<d2i_X509_SIG, X509_SIG_free>(der);
    if (!encrypted) return block->error("is corrupt");
    IterationBudget budget;
    return decrypt_private_key(*encrypted, password ? password->c_str() : "", budget);
  }
  auto key = parse_der<d2i_AutoPrivateKey, EVP_PKEY_free>(der);
  if (!key) return block->error("is corrupt or of an unknown type");
  return PrivateKey(std::move(key));
}

}  // namespace cordwood::security
