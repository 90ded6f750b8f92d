// Turns what was typed into changes of a topic's settings. The values are validated by the broker, not here.
import type { Setting, SettingChange } from '../../lib/api';
import { settingMeans } from '../../lib/format';

const kRetentionSettings = [
  'retention.ms',
  'retention.bytes',
  'cleanup.policy',
  'remote.storage.enable',
  'remote.log.delete.on.disable',
];

export const isRetentionSetting = (name: string): boolean => kRetentionSettings.includes(name);

/** The topic's own value, or '' if it uses the broker's. */
export const ownValue = (setting: Setting): string => (setting.source === 'topic' ? setting.value : '');

/** The hint beside a field. For a time or a size it is never empty, so that the unit is visible while one types. */
export function unitHint(name: string, value: string): string {
  const means = settingMeans(name, value);
  if (means !== null) return means;
  const unit = name.endsWith('.ms') ? 'ms' : name.endsWith('.bytes') ? 'bytes' : null;
  if (unit === null) return '';
  return /^\d+$/.test(value) ? `${Number(value)} ${unit === 'ms' ? 'ms' : 'B'}` : `in ${unit}`;
}

/** `typed` has the fields that were edited. An emptied field resets its setting to the default. */
export function changesOf(settings: readonly Setting[], typed: Readonly<Record<string, string>>): SettingChange[] {
  return settings.flatMap((setting) => {
    const value = typed[setting.name]?.trim();
    if (value === undefined || value === ownValue(setting)) return [];
    return [{ name: setting.name, value: value === '' ? null : value }];
  });
}

/** Reads lines of name=value. Returns a sentence if a line has another form. */
export function parseSettings(text: string): SettingChange[] | string {
  const settings: SettingChange[] = [];
  for (const [index, line] of text.split(/\r?\n/).entries()) {
    if (line.trim() === '') continue;
    const equals = line.indexOf('=');
    const name = line.slice(0, equals).trim();
    if (equals < 0 || name === '') return `Line ${index + 1} must have the form name=value.`;
    settings.push({ name, value: line.slice(equals + 1).trim() });
  }
  return settings;
}
