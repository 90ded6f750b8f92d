// One side of a TLS connection, without a socket: ciphertext goes in and comes out through memory.
//
// OpenSSL reads and writes one record at a time. The engine collects records, so that its owner can move many of them
// with one system call. It holds no buffer while it has neither unread input nor unsent output.
//
// Thread safety: one thread at a time.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>

#include "base/bytes.h"
#include "base/result.h"
#include "security/tls/tls_context.h"

namespace cordwood::net {

class TlsEngine {
 public:
  enum class Status : std::uint8_t {
    done,
    needs_input,
    closed,  // the peer has sent close_notify
    failed,  // failure() says why; output() may hold an alert for the peer
  };
  struct Decrypted {
    Status status = Status::done;  // done if the buffer is full
    std::size_t count = 0;         // valid with every status
  };

  static constexpr std::size_t kMaxRecordPlaintext = 16 * KiB;

  // `context` may be null. Otherwise the engine keeps it alive. Errors: io (out of memory).
  static Result<std::shared_ptr<TlsEngine>> open(security::SslSession session,
                                                 std::shared_ptr<const security::TlsContext> context);

  // Copies received bytes.
  void add_input(BytesView bytes);
  // Uses received bytes where they are. There must be no other input, and keep_input() must follow before they change.
  void borrow_input(BytesView bytes);
  // Copies the unread part of borrowed input, and frees input that has been read.
  void keep_input();
  // Whether decrypt() may make progress without further input.
  bool has_input() const;

  // Continues the handshake. This may take milliseconds of CPU time.
  Status handshake();
  Decrypted decrypt(MutableBytesView into);
  // Appends the records for all of `plaintext` to the output. Returns false after a failure.
  bool encrypt(BytesView plaintext);
  // Appends close_notify to the output, unless the session has failed.
  void shut_down();

  BytesView output() const { return BytesView(output_).subspan(output_sent_); }
  void consume_output(std::size_t count);

  const std::string& failure() const { return failure_; }
  const ssl_st& session() const { return *session_; }

 private:
  struct Callbacks;

  TlsEngine(security::SslSession session, std::shared_ptr<const security::TlsContext> context);
  Status status_after(int result);

  std::shared_ptr<const security::TlsContext> context_;
  security::SslSession session_;
  BytesView input_;  // unread; borrowed, or the end of kept_input_
  bool is_input_borrowed_ = false;
  ByteVector kept_input_;
  ByteVector output_;
  std::size_t output_sent_ = 0;
  std::uint64_t plaintext_bytes_ = 0;
  std::uint64_t control_messages_ = 0;  // key updates, tickets and the like, received after the handshake
  std::string failure_;
};

}  // namespace cordwood::net
