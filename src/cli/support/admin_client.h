// cli/support/admin_client.h — the cluster that a command talks to: made from --bootstrap-server and --command-config, its warnings
// logged as Kafka's clients log them.
#pragma once

#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/result.h"
#include "command/session.h"
#include "client/cluster.h"

namespace cordwood::cli {

// Waits; false when the user wants the program to end, or did before.
bool pause(const Session& session, DurationMs wait);

using Properties = std::vector<std::pair<std::string, std::string>>;

// The file's pairs in order. Errors: not_found with the path alone as its text (as Java's NoSuchFileException has it); invalid
// naming the file and the line. file_error() turns any of them into what a command prints.
Result<Properties> read_properties_file(Session& session, const std::string& path);
// The last value of `key`; `otherwise` when it is not there.
std::string property(const Properties& properties, std::string_view key, std::string_view otherwise = "");

// What the properties of a client say of times and names. Errors: invalid naming the key ("Invalid value x for configuration
// retry.backoff.ms: Not a number of type LONG"). It leaves `security` null.
Result<client::ClusterOptions> cluster_options(const Properties& properties, client::ClusterOptions defaults = {});

// client::parse_bootstrap_servers(), with the warning that Java's clients log where an address is named twice.
Result<std::vector<client::HostPort>> bootstrap_servers(Session& session, std::string_view text);

// cluster_options() of an administrator's client, with config providers and security (security/client_settings.h).
// Errors: also that default.api.timeout.ms is below request.timeout.ms.
Result<client::ClusterOptions> admin_options(Properties properties, Session& session, client::ClusterOptions defaults = {});

// Logs "[AdminClient clientId=x] Connection to node -1 (localhost/127.0.0.1:9092) could not be established. ...".
class ConnectionLog final : public client::ClusterListener {
 public:
  // `who` is "AdminClient clientId=adminclient-1". Producers, consumers and the old admin client also log that a bootstrap
  // broker is gone.
  enum class Bootstrap { quiet, told };
  ConnectionLog(Session& session, std::string who, Bootstrap bootstrap = Bootstrap::quiet)
      : session_(session), who_(std::move(who)), bootstrap_(bootstrap) {}
  void cannot_connect(const client::Node& node, const std::string& address) override;
  void unresolvable(const client::HostPort& server) override;
  void wrong_endpoint(const client::Failure& failure) override;
  void authentication_failed(const client::Node& node, const std::string& address, const client::Failure& failure,
                             const std::string& tls_cause) override;
  void tls_handshake_ended(const client::Node& node, const std::string& address) override;
  void leader_lookup_denied(const std::string& topic) override;
  // Prints each text once.
  void hint(const std::string& text) override;
  const std::string& who() const { return who_; }

 private:
  void log_disconnected_bootstrap(const client::Node& node);

  std::set<std::string> hints_;
  Session& session_;
  std::string who_;
  Bootstrap bootstrap_;
};

// A Cluster together with its log. `options.pause` is set here.
struct AdminClient {
  AdminClient(Session& session, client::ClusterOptions options);
  ConnectionLog log;
  client::Cluster cluster;
};

}  // namespace cordwood::cli
