// The directories, ports and settings of the nodes of a LocalCluster, derived from the settings of one broker.
//
//   DIR/controller   the controller's metadata log
//   DIR/broker-1     the log directory of broker 1, and so on
//
// With several log directories, each gets a folder for every broker, and the first one holds the controller.
#pragma once

#include <cstdint>
#include <string>

#include "base/result.h"
#include "base/types.h"
#include "broker/config.h"
#include "io/file_system.h"
#include "node/cluster/internal_login.h"

namespace cordwood::node {

inline constexpr std::int32_t kMaxLocalBrokers = 16;
inline constexpr NodeId kLocalControllerId{100};

// Checks that `brokers` brokers can be derived from `base`, and that its directories hold nothing but such a cluster
// with at most that many brokers. Changes nothing. Fails with Errc::invalid.
Result<void> check_cluster_layout(io::FileSystem& files, const broker::Config& base, std::int32_t brokers);

// Fails with Errc::invalid if a log directory of `config` holds a local cluster, which a single broker cannot open.
Result<void> reject_cluster_directories(io::FileSystem& files, const broker::Config& config);

// Sets the replication factors to three, or to `brokers` if that is less, and shortens the heartbeat interval. Settings
// that the user has chosen stay.
broker::Config with_cluster_defaults(broker::Config base, std::int32_t brokers);

broker::Config controller_config(broker::Config base);

// Broker `id` listens `id - 1` ports above each port of `base`. Port 0 stays 0.
broker::Config member_config(broker::Config base, NodeId id, const broker::ControllerAddress& controller,
                             const std::string& cluster_id);

// Keeps the traffic between the brokers of a cluster without security settings on loopback, unless the settings name an
// inter-broker listener. The brokers get a listener of their own if the first one is not advertised at its own loopback
// address. `member` comes from member_config().
void keep_inter_broker_traffic_local(broker::Config& member);

// Secures the traffic between the brokers of a cluster with is_security_configured(). `member` comes from
// member_config().
//
// If the settings name an inter-broker listener, the brokers use it with the user's credentials, as in Kafka. Otherwise
// they get a loopback listener of their own, on which `login` is a super user.
// Errors: invalid, or unsupported for Kerberos, if the named listener cannot be used.
Result<void> secure_inter_broker_traffic(broker::Config& member, const InternalLogin& login);

}  // namespace cordwood::node
