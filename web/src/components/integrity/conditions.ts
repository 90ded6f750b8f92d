// The colour, the name and the meaning of each state of a replica.
import type { ReplicaCondition } from '../../lib/api';
import type { Kind } from '../../lib/grammar';

export const kConditions: Record<ReplicaCondition, { kind: Kind | null; text: string; from: string }> = {
  intact: { kind: null, text: 'intact', from: 'Its broker knows of no fault.' },
  repairing: { kind: 'going', text: 'repairing', from: 'It is closed while it is repaired from the other replicas.' },
  waiting: { kind: 'damaged', text: 'repair waits', from: 'It is closed, and waits for another replica or its disk.' },
  needs_operator: { kind: 'damaged', text: 'needs operator', from: 'It is closed, and no replica has what it lacks.' },
  catching_up: { kind: 'going', text: 'incomplete', from: 'It may lack records. It cannot lead until it catches up.' },
  disk_full: { kind: 'damaged', text: 'disk full', from: 'It has given way to replicas that can append.' },
  corrupt: { kind: 'damaged', text: 'corrupt', from: 'The scrubber found corruption, and there is no other replica.' },
  marked: { kind: 'going', text: 'marked', from: 'Its replica-health file records a fault.' },
};
