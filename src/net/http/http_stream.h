// The socket of an HTTP connection, with or without TLS, as a stream for Boost.Beast. Only http_server.cc includes it.
//
// The TLS handshake happens inside the first read, so the timeout of the first request covers it. One read and one
// write may be pending at a time, and their handlers must keep the stream alive. Thread safety: the thread of its
// io_context.
#pragma once

#include <sys/socket.h>

#include <algorithm>
#include <boost/asio/buffer.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/write.hpp>
#include <boost/beast/core/buffer_traits.hpp>
#include <boost/beast/core/tcp_stream.hpp>
#include <cstddef>
#include <functional>
#include <memory>
#include <utility>

#include "base/bytes.h"
#include "security/transport/tls_engine.h"

namespace cordwood::net {

class HttpStream {
 public:
  using executor_type = boost::beast::tcp_stream::executor_type;  // the name that Asio requires

  // `tls` is null for plain HTTP.
  HttpStream(boost::asio::ip::tcp::socket socket, std::shared_ptr<TlsEngine> tls)
      : tcp_(std::move(socket)), tls_(std::move(tls)) {}

  executor_type get_executor() { return tcp_.get_executor(); }
  boost::beast::tcp_stream& tcp() { return tcp_; }

  template <class Buffers, class Handler>
  void async_read_some(const Buffers& buffers, Handler&& handler) {
    if (!tls_) return tcp_.async_read_some(buffers, std::forward<Handler>(handler));
    const boost::asio::mutable_buffer first = boost::beast::buffers_front(buffers);
    // Posted, because a handler must not run inside the call that starts its operation.
    boost::asio::post(get_executor(), [this, first, done = copyable(std::forward<Handler>(handler))] {
      decrypt({static_cast<std::byte*>(first.data()), first.size()}, done);
    });
  }

  template <class Buffers, class Handler>
  void async_write_some(const Buffers& buffers, Handler&& handler) {
    if (!tls_) return tcp_.async_write_some(buffers, std::forward<Handler>(handler));
    ByteVector plaintext(std::min(boost::asio::buffer_size(buffers), kMaxWriteBytes));
    boost::asio::buffer_copy(boost::asio::buffer(plaintext), buffers);
    const bool is_encrypted = tls_->encrypt(plaintext);
    send([done = copyable(std::forward<Handler>(handler)), is_encrypted, size = plaintext.size()](Code error,
                                                                                                  std::size_t) {
      if (!is_encrypted) error = boost::asio::error::connection_aborted;
      done(error, error ? 0 : size);
    });
  }

  // Sends close_notify or the pending alert if the socket takes it at once, and closes the socket.
  void close() {
    if (tls_ && !is_sending_ && tcp_.socket().is_open()) {
      if (is_established_) tls_->shut_down();
      const BytesView output = tls_->output();
      ::send(tcp_.socket().native_handle(), output.data(), output.size(), MSG_NOSIGNAL | MSG_DONTWAIT);
    }
    ::shutdown(tcp_.socket().native_handle(), SHUT_RDWR);
    tcp_.close();
  }

 private:
  using Code = boost::system::error_code;
  using Done = std::function<void(Code, std::size_t)>;
  static constexpr std::size_t kMaxWriteBytes = 4 * TlsEngine::kMaxRecordPlaintext;

  template <class Handler>
  static Done copyable(Handler&& handler) {
    return [shared = std::make_shared<std::decay_t<Handler>>(std::forward<Handler>(handler))](
               Code error, std::size_t count) { (*shared)(error, count); };
  }

  void decrypt(MutableBytesView into, const Done& done) {
    TlsEngine::Decrypted decrypted;
    if (is_established_) {
      decrypted = tls_->decrypt(into);
      tls_->keep_input();
    } else {
      decrypted.status = tls_->handshake();
      is_established_ = decrypted.status == TlsEngine::Status::done;
      if (is_established_ || (decrypted.status == TlsEngine::Status::needs_input && !tls_->output().empty())) {
        return send([this, into, done](Code error, std::size_t) { error ? done(error, 0) : decrypt(into, done); });
      }
    }
    if (decrypted.count > 0 || decrypted.status == TlsEngine::Status::done) return done({}, decrypted.count);
    if (decrypted.status == TlsEngine::Status::closed) return done(boost::asio::error::eof, 0);
    if (decrypted.status == TlsEngine::Status::failed) return done(boost::asio::error::connection_aborted, 0);
    received_.resize(TlsEngine::kMaxRecordPlaintext);
    tcp_.async_read_some(boost::asio::buffer(received_), Done([this, into, done](Code error, std::size_t count) {
                           if (error) return done(error, 0);
                           tls_->add_input(BytesView(received_).first(count));
                           decrypt(into, done);
                         }));
  }

  // The output is copied, because a concurrent read may append to it.
  void send(Done done) {
    sending_ = to_vector(tls_->output());
    tls_->consume_output(sending_.size());
    is_sending_ = true;
    boost::asio::async_write(tcp_, boost::asio::buffer(sending_),
                             Done([this, done = std::move(done)](Code error, std::size_t count) {
                               is_sending_ = false;
                               done(error, count);
                             }));
  }

  boost::beast::tcp_stream tcp_;
  std::shared_ptr<TlsEngine> tls_;
  ByteVector received_;
  ByteVector sending_;
  bool is_established_ = false;
  bool is_sending_ = false;
};

}  // namespace cordwood::net
