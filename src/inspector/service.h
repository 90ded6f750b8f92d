// inspector/service.h — the inspector's routes: the endpoints, the events and the files of the page. Its base class has the guard,
// /metrics, /ready and /live.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>

#include "base/clock.h"
#include "decoding/decoder.h"
#include "inspector/actions.h"
#include "inspector/contents/downloads.h"
#include "inspector/contents/quiet_logger.h"
#include "inspector/contents/schema_settings.h"
#include "inspector/handlers.h"
#include "inspector/sources/source.h"
#include "inspector/ticker.h"
#include "node/monitoring_service.h"

namespace cordwood::inspector {

using net::HttpAnswer;
using net::HttpRequest;
using node::GuardRules;

struct ServiceParts {
  Source& source;
  Actions* actions = nullptr;             // null: nothing may be changed
  std::function<std::string()> metrics;   // of a running broker; if empty, /metrics describes `source`
  io::FileSystem& files;                  // where /proc is looked for
  const Clock& clock;
  std::string version;
  Measurements measurements = {};
  Peers peers = {};
  SchemaSources schemas = {};
};

class Service : public node::MonitoringService {
 public:
  // What `parts` refers to must outlive it.
  Service(ServiceParts parts, GuardRules rules);

  std::vector<std::string> tick(std::span<const std::shared_ptr<EventStream>> streams) override;
  void all_streams_ended() override;
  void cancel_requests() override;

 private:
  HttpAnswer answer_other_route(const GuardedRequest& request) override;
  HttpAnswer error_answer(int status, const std::string& message) const override;
  HttpAnswer answer_without_token(const HttpRequest& request, std::string_view path,
                                  const node::Refusal& refusal) const override;
  HttpAnswer answer_api(const HttpRequest& request, const api::Target& target);
  Result<HttpAnswer> answer_route(api::Route route, const HttpRequest& request, const api::Target& target);
  HttpAnswer answer_page(const HttpRequest& request, std::string_view path);

  const ServiceParts parts_;
  QuietLogger logger_;  // the warnings about the decoder's settings were logged when they were read
  std::stop_source stop_;
  const decoding::Decoder decoder_;
  SourceHandlers handlers_;
  Downloads downloads_;
  Mutex ticker_mu_;
  Ticker ticker_ GUARDED_BY(ticker_mu_);
};

// "{"error": …, "field": …}"; the field of an error that begins with "name: ".
HttpAnswer problem_answer(int status, const std::string& error);
int status_of(Errc code);

}  // namespace cordwood::inspector
