#include "broker/coordinator/state_machine.h"

#include "record/control_record.h"

namespace cordwood::broker::coordinator {

Result<void> replay_record(Replayable& target, const record::BatchHeader* batch, const record::RecordView& record) {
  if (!record.key) return {};
  std::optional<BatchProducer> producer;
  if (batch != nullptr && batch->is_transactional()) producer = {batch->producer_id, batch->producer_epoch};
  Journal journal(Journal::Mode::replay, producer, record.offset);
  if (batch == nullptr || !batch->is_control()) return target.replay(*record.key, record.value, journal);

  const record::ControlKey control = TRY(record::parse_control_key(*record.key));
  if (control.type == record::ControlType::commit) {
    target.end_transaction(batch->producer_id, TxnResult::commit, journal);
  } else if (control.type == record::ControlType::abort) {
    target.end_transaction(batch->producer_id, TxnResult::abort, journal);
  }
  return {};
}

}  // namespace cordwood::broker::coordinator
