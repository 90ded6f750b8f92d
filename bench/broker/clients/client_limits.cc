// Describes what a broker stored, and times the parts of its work that no broker can avoid.
//
//   client_limits segments FILE...   counts the batches in these segments, and decompresses them
//   client_limits encrypt BYTES      AES-128-GCM on that many bytes, in TLS records of 16 KiB
//   client_limits decrypt BYTES
//
// The result is one line of JSON. Its cpu_s covers only the decompression or the cipher, with the input in the cache.
#include <openssl/evp.h>

#include <array>
#include <boost/lexical_cast.hpp>
#include <ctime>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "../../measuring.h"
#include "base/check.h"
#include "base/openssl.h"
#include "record/compression.h"

namespace cordwood::bench {
namespace {

// A broker has just received the bytes that it decompresses, so the batches are timed in groups that fit in the cache.
constexpr std::size_t kGroupBytes = 256 * KiB;
constexpr int kTlsRecordBytes = 16 * KiB;

double thread_cpu_seconds() {
  timespec time{};
  ::clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time);
  return static_cast<double>(time.tv_sec) + static_cast<double>(time.tv_nsec) / 1e9;
}

double time_decompression(std::span<const record::BatchView> batches) {
  static ByteVector plain;
  for (const record::BatchView& batch : batches) CHECK(batch.crc_is_valid(), "the broker stored a corrupt batch");
  const double start = thread_cpu_seconds();
  for (const record::BatchView& batch : batches) {
    plain.clear();
    const auto codec = static_cast<record::Codec>(batch.header().codec_bits());
    must(record::decompress(codec, batch.payload(), {1 * GiB}, plain));
  }
  return thread_cpu_seconds() - start;
}

void describe_segments(std::span<const std::string> files) {
  io::PosixFileSystem fs;
  std::int64_t batches = 0;
  std::int64_t records = 0;
  std::size_t bytes = 0;
  double cpu_s = 0;
  for (const std::string& file : files) {
    const ByteVector content = must(io::read_file(fs, file, {2 * GiB}));
    std::vector<record::BatchView> group;
    std::size_t group_bytes = 0;
    for (BytesView rest = content; !rest.empty();) {
      const record::BatchView batch = must(record::BatchView::parse(rest));
      rest = rest.subspan(batch.bytes().size());
      if (batch.header().is_control()) continue;
      ++batches;
      records += batch.record_count();
      bytes += batch.bytes().size();
      if (batch.header().codec_bits() == 0) continue;
      group.push_back(batch);
      group_bytes += batch.bytes().size();
      if (group_bytes < kGroupBytes) continue;
      cpu_s += time_decompression(group);
      group.clear();
      group_bytes = 0;
    }
    if (!group.empty()) cpu_s += time_decompression(group);
  }
  fmt::print(R"({{"batches": {}, "records": {}, "bytes": {}, "cpu_s": {}}})"
             "\n",
             batches, records, bytes, cpu_s);
}

void time_cipher(bool is_encrypting, std::int64_t bytes) {
  initialize_openssl();
  const std::unique_ptr<EVP_CIPHER_CTX, decltype(&EVP_CIPHER_CTX_free)> owner(EVP_CIPHER_CTX_new(),
                                                                              EVP_CIPHER_CTX_free);
  EVP_CIPHER_CTX* const context = owner.get();
  const std::array<unsigned char, 16> key{};
  const std::array<unsigned char, 12> nonce{};
  std::array<unsigned char, 16> tag{};
  std::vector<unsigned char> input(kTlsRecordBytes);
  std::vector<unsigned char> output(kTlsRecordBytes);
  const auto process_record = [&](int encrypt) {
    int count = 0;
    return EVP_CipherInit_ex(context, nullptr, nullptr, nullptr, nonce.data(), encrypt) == 1 &&
           EVP_CipherUpdate(context, output.data(), &count, input.data(), kTlsRecordBytes) == 1 &&
           (encrypt == 1 || EVP_CIPHER_CTX_ctrl(context, EVP_CTRL_AEAD_SET_TAG, tag.size(), tag.data()) == 1) &&
           EVP_CipherFinal_ex(context, output.data(), &count) == 1 &&
           (encrypt == 0 || EVP_CIPHER_CTX_ctrl(context, EVP_CTRL_AEAD_GET_TAG, tag.size(), tag.data()) == 1);
  };
  CHECK(EVP_CipherInit_ex(context, EVP_aes_128_gcm(), nullptr, key.data(), nullptr, 1) == 1, "no AES-128-GCM");
  CHECK(process_record(1), "the cipher failed");
  input.swap(output);
  const double start = thread_cpu_seconds();
  for (; bytes > 0; bytes -= kTlsRecordBytes) CHECK(process_record(is_encrypting ? 1 : 0), "the cipher failed");
  fmt::print(R"({{"cpu_s": {}}})"
             "\n",
             thread_cpu_seconds() - start);
}

int run(const std::vector<std::string>& arguments) {
  if (arguments.size() >= 2 && arguments[0] == "segments") {
    describe_segments(std::span(arguments).subspan(1));
  } else if (arguments.size() == 2 && (arguments[0] == "encrypt" || arguments[0] == "decrypt")) {
    time_cipher(arguments[0] == "encrypt", boost::lexical_cast<std::int64_t>(arguments[1]));
  } else {
    fmt::print(stderr, "usage: client_limits segments FILE... | encrypt BYTES | decrypt BYTES\n");
    return 2;
  }
  return 0;
}

}  // namespace
}  // namespace cordwood::bench

int main(int argc, char** argv) {
  try {
    return cordwood::bench::run({argv + 1, argv + argc});
  } catch (const std::exception& error) {
    std::fprintf(stderr, "client_limits: %s\n", error.what());
    return 2;
  }
}
