#include "broker/admin/detail/controller_submission.h"

#include <future>
#include <memory>
#include <utility>

#include "broker/api/request_worker.h"
#include "broker/request_meter.h"

namespace cordwood::broker {

void submit_to_controller(metadata::Controller& controller, metadata::Controller::Decide decide) {
  controller.submit(std::move(decide));
  if (!RequestWorker::is_current_thread()) return;
  // The controller reports outcomes in order. The wait also ends if it drops this decision.
  auto reached = std::make_shared<std::promise<void>>();
  const std::future<void> done = reached->get_future();
  controller.submit([reached = std::move(reached)](const metadata::Image&) {
    metadata::Controller::Decision decision;
    decision.done = [reached](const Result<std::shared_ptr<const metadata::Image>>&) { reached->set_value(); };
    return decision;
  });
  const UnmeteredWork while_waiting;
  done.wait();
}

}  // namespace cordwood::broker
