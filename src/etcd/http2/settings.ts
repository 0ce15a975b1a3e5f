/** Reads the settings that a client sends (RFC 9113, section 6.5.2). */
import { HTTP2_ERROR_CODE, Http2Failure } from './failure.ts';
import { HTTP2_PAYLOAD_BYTES_MAX, HTTP2_SETTING, UINT31_MAX } from './frames.ts';

const RANGES: ReadonlyMap<number, readonly [least: number, most: number, code: number]> = new Map([
  [HTTP2_SETTING.enablePush, [0, 1, HTTP2_ERROR_CODE.protocol]],
  [HTTP2_SETTING.initialWindow, [0, UINT31_MAX, HTTP2_ERROR_CODE.flowControl]],
  [
    HTTP2_SETTING.payloadBytesMax,
    [HTTP2_PAYLOAD_BYTES_MAX, 2 ** 24 - 1, HTTP2_ERROR_CODE.protocol],
  ],
]);

/** The settings by number, including those that this server does not use. @throws Http2Failure */
export function parseHttp2Settings(payload: Buffer): ReadonlyMap<number, number> {
  const settings = new Map<number, number>();
  for (let at = 0; at < payload.length; at += 6) {
    const id = payload.readUInt16BE(at);
    const value = payload.readUInt32BE(at + 2);
    const [least, most, code] = RANGES.get(id) ?? [0, Infinity, HTTP2_ERROR_CODE.protocol];
    if (value < least || value > most)
      throw new Http2Failure(code, `setting ${id} cannot be ${value}`);
    settings.set(id, value);
  }
  return settings;
}
