// Saves a response as a file. A plain link would not carry the token, and could not show an error.
import { send } from './http';

const kKeepUrlMs = 60_000;

/** Returns the file's contents. Fails like send(), and also if the transfer breaks off. */
export async function download(address: string, signal: AbortSignal | null = null): Promise<Blob> {
  const response = await send(address, { signal });
  // With this type, a browser never renders the contents.
  const file = new Blob([await response.blob()], { type: 'application/octet-stream' });
  const link = document.createElement('a');
  link.download = /filename="([^"]+)"/.exec(response.headers.get('Content-Disposition') ?? '')?.[1] ?? 'download';
  link.href = URL.createObjectURL(file);
  link.click();
  setTimeout(() => {
    URL.revokeObjectURL(link.href);
  }, kKeepUrlMs);
  return file;
}

export const messageOf = (reason: unknown): string => (reason instanceof Error ? reason.message : String(reason));
