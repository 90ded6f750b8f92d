// The visual grammar: what has a colour of its own, with the second sign for those who see no colour.
// Colours are the custom properties --NAME, --NAME-ink and --NAME-soft of styles/tokens.css.

export type Kind =
  | 'active'
  | 'closed'
  | 'going'
  | 'deleted'
  | 'tombstone'
  | 'control'
  | 'aborted'
  | 'damaged'
  | 'uncopied'
  | 'uploading'
  | 'stored';

export interface Sign {
  /** One word for labels. */
  label: string;
  /** How drawings fill it, besides the colour. */
  pattern: 'solid' | 'open' | 'hatched' | 'outline' | 'crossed' | 'dotted' | 'struck' | 'jagged' | 'barred' | 'rising';
  /** A path in a box of 12 by 12, drawn with stroke and no fill, for badges and for cells too small for a pattern. */
  path: string;
  says: string;
}

export const grammar: Readonly<Record<Kind, Sign>> = {
  active: {
    label: 'active',
    pattern: 'open',
    path: 'M2 3H8M2 9H8M2 3V9M7 6H11M9 4L11 6L9 8',
    says: 'The segment that receives new records. It is drawn with an open right end.',
  },
  closed: {
    label: 'closed',
    pattern: 'solid',
    path: 'M2 3H10V9H2Z',
    says: 'A segment that has been rolled. Only retention and compaction change it.',
  },
  going: {
    label: 'to be deleted',
    pattern: 'hatched',
    path: 'M2 3H10V9H2ZM3 9L7 3M6 9L10 3.5',
    says: 'The next retention check will delete it.',
  },
  deleted: {
    label: 'deleted',
    pattern: 'outline',
    path: 'M2 3H4M6 3H8M10 3V5M10 7V9M8 9H6M4 9H2M2 7V5',
    says: 'Deleted. Its files are kept for file.delete.delay.ms, renamed to .deleted.',
  },
  tombstone: {
    label: 'tombstone',
    pattern: 'crossed',
    path: 'M6 1.5V10.5M3 4.5H9',
    says: 'A key with a null value. Compaction deletes the key.',
  },
  control: {
    label: 'control',
    pattern: 'dotted',
    path: 'M6 1.5L10.5 6L6 10.5L1.5 6Z',
    says: 'A transaction marker or other control record. Applications never see it.',
  },
  aborted: {
    label: 'aborted',
    pattern: 'struck',
    path: 'M6 1.5A4.5 4.5 0 1 1 5.99 1.5M2.8 2.8L9.2 9.2',
    says: 'Part of an aborted transaction. Consumers with read_committed skip it.',
  },
  damaged: {
    label: 'corrupt',
    pattern: 'jagged',
    path: 'M1 8L3.5 4L6 8L8.5 4L11 8',
    says: 'The bytes on disk differ from those that were written.',
  },
  uncopied: {
    label: 'not copied yet',
    pattern: 'barred',
    path: 'M2 3H10V9H2ZM2 6H10',
    says: 'A closed segment that stays on the disk until it has been copied to remote storage.',
  },
  uploading: {
    label: 'uploading',
    pattern: 'rising',
    path: 'M6 10.5V2M2.5 5.5L6 2L9.5 5.5',
    says: 'Its upload is running or was cut short. It is not read.',
  },
  stored: {
    label: 'remote storage',
    pattern: 'solid',
    path: 'M3.2 9.5A2.2 2.2 0 0 1 3 5.1A3 3 0 0 1 8.8 4.7A2.4 2.4 0 0 1 8.8 9.5Z',
    says: 'It has been copied to remote storage, and can be read from there.',
  },
};

/** Whether draw/Patterns.svelte has a pattern to lay over its colour. */
export const isPatterned = (kind: Kind): boolean => !['solid', 'open', 'outline'].includes(grammar[kind].pattern);
