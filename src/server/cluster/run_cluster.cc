#include "server/cluster/run_cluster.h"

#include <memory>
#include <string>
#include <utility>

#include "broker/preflight/directory_names.h"
#include "node/cluster/local_cluster.h"
#include "server/cluster/cluster_inspectors.h"
#include "server/cluster/topic_barrier.h"
#include "server/lifecycle/ready_line.h"
#include "server/lifecycle/start_errors.h"

namespace cordwood::server {
namespace {

Result<std::unique_ptr<node::LocalCluster>> bind_cluster(ProcessRun& process, const BrokerSettings& settings,
                                                         ClusterInspectors& inspectors) {
  const broker::Config& config = settings.config;
  node::LocalCluster::Options options{.brokers = process.command().brokers.value_or(1),
                                      .start = process.start_options(),
                                      .inspector_url = [&inspectors](NodeId id) { return inspectors.url_of(id); },
                                      .own_configs = settings.own_configs};
  const auto barrier =
      std::make_shared<TopicBarrier>(options.brokers, process.command().topics, options.start.stop_requested);
  options.hooks.before_start = [&inspectors, barrier](node::Node& node) {
    inspectors.attach(node);
    node.run_before_serving([barrier](broker::Broker& broker) { return barrier->pass(broker); });
  };
  options.hooks.after_stop = [&inspectors, barrier](const broker::Config& member) {
    barrier->abandon();
    inspectors.serve_stopped(member);
  };
  auto cluster = node::LocalCluster::bind(process.environment(config), config, std::move(options));
  if (cluster) return cluster;
  const Error& error = cluster.error();
  return error.what.starts_with("cannot listen") ? explain_listener_error(error) : explain_directory_error(error);
}

Result<int> serve_cluster(ProcessRun& process, const broker::Config& config, node::LocalCluster& cluster) {
  if (const Result<void> started = cluster.start(); !started) {
    if (const std::optional<int> code = process.exit_code_if_interrupted(started.error())) return *code;
    return explain_directory_error(started.error());
  }
  const auto control = TRY(process.open_control_port(ControlledBrokers::of_cluster(cluster), config));

  const std::string& directory = config.log_dirs.front();
  const std::string token_file = process.publish_generated_token(config);
  process.serve_until_stop_request(process.prints_json()
                                       ? json_ready_line(cluster, directory, control.get(), token_file)
                                       : ready_line(process.elapsed(), cluster, directory, token_file));
  if (control) control->cancel_storage_tasks();
  // Before `control` is destroyed, because its requests may wait for a broker that is starting.
  TRY(cluster.stop());
  process.logger().info("stopped");
  return 0;
}

}  // namespace

Result<int> run_cluster(ProcessRun& process, const BrokerSettings& settings) {
  const broker::Config& config = settings.config;
  TRY(broker::preflight::check_new_directory_names(process.disk(), config, process.logger()));
  TRY(reject_backup_directories(process.disk(), config));
  TRY(check_data_directories(config));
  ClusterInspectors inspectors(process, settings);
  TRY(inspectors.open_ports(process.command().brokers.value_or(1)));
  const std::unique_ptr<node::LocalCluster> cluster = TRY(bind_cluster(process, settings, inspectors));
  inspectors.set_cluster(*cluster);
  Result<int> code = serve_cluster(process, config, *cluster);
  // The pages of stopped brokers read the cluster, and its threads open such pages, so both end before it is destroyed.
  const Result<void> stopped = cluster->stop();
  inspectors.close_ports();
  if (!stopped) process.logger().error("the cluster did not stop cleanly: {}", stopped.error().message());
  return code;
}

}  // namespace cordwood::server
