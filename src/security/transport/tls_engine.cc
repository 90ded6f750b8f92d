#include "security/transport/tls_engine.h"

#include <openssl/bio.h>
#include <openssl/err.h>
#include <openssl/ssl.h>

#include <algorithm>
#include <cstring>
#include <utility>

#include "base/check.h"
#include "base/types.h"

namespace cordwood::net {
namespace {

// Control messages cost CPU time on the event loop but count as no traffic, so a peer may send only so many.
constexpr std::uint64_t kFreeControlMessages = 64;
constexpr std::uint64_t kBytesPerFurtherControlMessage = 64 * KiB;

constexpr std::size_t kMaxSpareOutputBytes = 1 * MiB;
// The output buffer that this thread used last. Connections borrow it until their output has been sent.
thread_local ByteVector spare_tls_output;

}  // namespace

struct TlsEngine::Callbacks {
  static int read(BIO* bio, char* into, std::size_t size, std::size_t* count) {
    TlsEngine& engine = *static_cast<TlsEngine*>(BIO_get_data(bio));
    BIO_clear_retry_flags(bio);
    *count = has_too_many_control_messages(engine) ? 0 : std::min(size, engine.input_.size());
    if (*count == 0) {
      BIO_set_retry_read(bio);
      return 0;
    }
    std::memcpy(into, engine.input_.data(), *count);
    engine.input_ = engine.input_.subspan(*count);
    return 1;
  }

  static int write(BIO* bio, const char* data, std::size_t size, std::size_t* count) {
    ByteVector& output = static_cast<TlsEngine*>(BIO_get_data(bio))->output_;
    const BytesView bytes = std::as_bytes(std::span(data, size));
    output.insert(output.end(), bytes.begin(), bytes.end());
    *count = size;
    return 1;
  }

  static long control(BIO* /*bio*/, int command, long /*number*/, void* /*pointer*/) {
    return command == BIO_CTRL_FLUSH ? 1 : 0;
  }

  static void count_message(int is_sent, int /*version*/, int content_type, const void* /*message*/,
                            std::size_t /*size*/, SSL* /*session*/, void* engine) {
    if (is_sent == 0 && content_type == SSL3_RT_HANDSHAKE) ++static_cast<TlsEngine*>(engine)->control_messages_;
  }

  static bool has_too_many_control_messages(const TlsEngine& engine) {
    return engine.control_messages_ > kFreeControlMessages + engine.plaintext_bytes_ / kBytesPerFurtherControlMessage;
  }

  static const BIO_METHOD* method() {
    static const BIO_METHOD* const kMethod = [] {
      BIO_METHOD* created = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "cordwood");
      CHECK(created != nullptr, "out of memory");
      BIO_meth_set_read_ex(created, read);
      BIO_meth_set_write_ex(created, write);
      BIO_meth_set_ctrl(created, control);
      return created;
    }();
    return kMethod;
  }
};

TlsEngine::TlsEngine(security::SslSession session, std::shared_ptr<const security::TlsContext> context)
    : context_(std::move(context)), session_(std::move(session)) {}

Result<std::shared_ptr<TlsEngine>> TlsEngine::open(security::SslSession session,
                                                   std::shared_ptr<const security::TlsContext> context) {
  std::shared_ptr<TlsEngine> engine(new TlsEngine(std::move(session), std::move(context)));
  BIO* const bio = BIO_new(Callbacks::method());
  if (bio == nullptr) return Error{Errc::io, "cannot create a TLS session: out of memory"};
  BIO_set_data(bio, engine.get());
  BIO_set_init(bio, 1);
  SSL* const ssl = engine->session_.get();
  SSL_set_bio(ssl, bio, bio);
  // OpenSSL 3.0's own read-ahead moves all unread bytes to the front of its buffer for every record.
  SSL_set_read_ahead(ssl, 0);
  SSL_set_mode(ssl, SSL_MODE_RELEASE_BUFFERS | SSL_MODE_AUTO_RETRY);
  SSL_clear_mode(ssl, SSL_MODE_ENABLE_PARTIAL_WRITE);
  // A second handshake would run on the event loop, and could change the peer's certificate.
  SSL_set_options(ssl, SSL_OP_NO_RENEGOTIATION);
  return engine;
}

void TlsEngine::add_input(BytesView bytes) {
  ByteVector joined(input_.begin(), input_.end());
  joined.insert(joined.end(), bytes.begin(), bytes.end());
  kept_input_ = std::move(joined);
  input_ = kept_input_;
  is_input_borrowed_ = false;
}

void TlsEngine::borrow_input(BytesView bytes) {
  CHECK(input_.empty(), "unread TLS input would be lost");
  input_ = bytes;
  is_input_borrowed_ = true;
}

void TlsEngine::keep_input() {
  if (input_.empty() || is_input_borrowed_) add_input({});
}

bool TlsEngine::has_input() const {
  return !input_.empty() || SSL_pending(session_.get()) > 0;
}

TlsEngine::Status TlsEngine::handshake() {
  ERR_clear_error();
  const int result = SSL_do_handshake(session_.get());
  keep_input();
  if (result != 1) return status_after(result);
  SSL_set_msg_callback(session_.get(), Callbacks::count_message);
  SSL_set_msg_callback_arg(session_.get(), this);
  return Status::done;
}

TlsEngine::Decrypted TlsEngine::decrypt(MutableBytesView into) {
  if (!failure_.empty()) return {Status::failed, 0};
  ERR_clear_error();
  std::size_t filled = 0;
  while (filled < into.size()) {
    std::size_t count = 0;
    const int result = SSL_read_ex(session_.get(), into.data() + filled, into.size() - filled, &count);
    if (result != 1) return {status_after(result), filled};
    filled += count;
    plaintext_bytes_ += count;
  }
  return {Status::done, filled};
}

bool TlsEngine::encrypt(BytesView plaintext) {
  if (!failure_.empty()) return false;
  if (plaintext.empty()) return true;
  if (output_.empty()) output_ = std::exchange(spare_tls_output, {});
  ERR_clear_error();
  std::size_t count = 0;
  plaintext_bytes_ += plaintext.size();
  if (SSL_write_ex(session_.get(), plaintext.data(), plaintext.size(), &count) == 1) return true;
  failure_ = security::describe_tls_failure(*session_);
  return false;
}

void TlsEngine::shut_down() {
  if (!failure_.empty()) return;
  SSL_shutdown(session_.get());
  ERR_clear_error();
}

void TlsEngine::consume_output(std::size_t count) {
  output_sent_ += count;
  if (output_sent_ < output_.size()) return;
  output_sent_ = 0;
  ByteVector sent = std::exchange(output_, {});
  if (sent.capacity() <= spare_tls_output.capacity() || sent.capacity() > kMaxSpareOutputBytes) return;
  sent.clear();
  spare_tls_output = std::move(sent);
}

TlsEngine::Status TlsEngine::status_after(int result) {
  if (Callbacks::has_too_many_control_messages(*this)) {
    ERR_clear_error();
    failure_ = "the peer sent too many handshake messages after the handshake";
    return Status::failed;
  }
  const int error = SSL_get_error(session_.get(), result);
  if (error == SSL_ERROR_WANT_READ) return Status::needs_input;
  if (error == SSL_ERROR_ZERO_RETURN) return Status::closed;
  failure_ = security::describe_tls_failure(*session_);
  return Status::failed;
}

}  // namespace cordwood::net
