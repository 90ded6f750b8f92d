// The TLS contexts of a broker's listeners, and their replacement through dynamic configs (KIP-226).
//
// Files are not watched. The stores are read at startup, when a dynamic setting of this broker changes, and by
// reload(). A store that cannot be used leaves the old context in place, and open connections always keep theirs.
//
// Thread safety: safe for all threads. open(), validate() and finish_reload() must not run on an event loop.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "base/result.h"
#include "security/settings.h"
#include "security/tls/tls_context.h"

namespace cordwood {
class Executor;
}

namespace cordwood::broker {

struct Config;
namespace metadata {
struct Image;
}

class ListenerTls {
 public:
  using Context = std::shared_ptr<const security::TlsContext>;
  // Takes the name of the listener whose contexts have been replaced.
  using Observer = std::function<void(const std::string& listener)>;

  // Builds the contexts of all SSL and SASL_SSL listeners. Without such a listener it does not touch OpenSSL, and the
  // other methods do nothing.
  //
  // `image` is null if the metadata is not known yet; the first on_image() then applies the dynamic settings. If
  // those do not work but the static ones do, it logs an error and uses the static ones. `io` runs reloads and must
  // allow blocking. `config`, `io` and the parts of `environment` must outlive the object.
  static Result<std::unique_ptr<ListenerTls>> open(const Config& config, const metadata::Image* image,
                                                   const security::Environment& environment, Executor& io);
  // Waits for a running reload. Those that are still queued do nothing.
  ~ListenerTls();

  // Returns the context for a new connection to `listener`, or null if that listener does not use TLS. It takes a
  // short lock and does no I/O, so an event loop may call it for each connection that it accepts.
  Context server_context(std::string_view listener) const;
  // Returns the context for this broker's own connections through `listener`. It is null unless that listener uses TLS
  // and is the inter-broker listener or the controller listener. On a single node it may be null in any case.
  Context client_context(std::string_view listener) const;

  // Adds a function that is called on `io` after each replacement, until this object is destroyed.
  void observe(Observer observer);

  // Checks an alteration of this broker's dynamic settings before it is committed. `proposed` is the current image with
  // the alteration applied; only its `configs` are read. Report a failure as INVALID_REQUEST with the error's text.
  Result<void> validate(const metadata::Image& proposed) const;

  // Starts a reload if this broker's dynamic settings differ from those of the previous image. It does not block.
  void on_image(const metadata::Image& image);

  // Starts a reload with the settings of the last image. Call it after each committed alteration of this broker's
  // settings, because setting the same path again changes no image but must reread the file. It does not block.
  void reload();

  // Returns when the reloads that have been started are done, and may read files itself. After open() without an image,
  // call it before the ports open, so that no client is admitted with settings that a dynamic one replaces.
  void finish_reload();

 private:
  class State;
  explicit ListenerTls(std::shared_ptr<State> state);

  std::shared_ptr<State> state_;  // null without a TLS listener
};

}  // namespace cordwood::broker
