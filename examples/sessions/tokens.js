/**
 * State tokens: data that a browser keeps for the nodes, encrypted and tamper-proof. Every node can open and renew them
 * locally. Their keys are derived from a secret, which all web servers have in a file, and from a salt, which the
 * cluster replaces. So the log contains no key.
 */
import { createCipheriv, createDecipheriv, hkdfSync, randomBytes } from 'node:crypto';

/** @typedef {import('./machine.js').Key} Key */

const ALGORITHM = 'aes-256-gcm';
const [NONCE_BYTES, TAG_BYTES] = [12, 16];

/**
 * @param {Uint8Array} secret
 * @param {Key} key
 */
function cipherKey(secret, { salt }) {
  return new Uint8Array(hkdfSync('sha256', secret, salt, 'state token', 32));
}

/**
 * @param {unknown} state
 * @param {Uint8Array} secret
 * @param {Key} key
 */
export function seal(state, secret, key) {
  const nonce = randomBytes(NONCE_BYTES);
  const cipher = createCipheriv(ALGORITHM, cipherKey(secret, key), nonce);
  cipher.setAAD(Buffer.from(String(key.id)));
  const content = Buffer.concat([cipher.update(JSON.stringify(state)), cipher.final()]);
  const sealed = Buffer.concat([nonce, cipher.getAuthTag(), content]);
  return `${key.id}.${sealed.toString('base64url')}`;
}

/**
 * Opens a token. Returns null if none of the keys has sealed it, because it is too old or was changed.
 *
 * @param {string} token
 * @param {Uint8Array} secret
 * @param {readonly Key[]} keys
 * @returns {any}
 */
export function open(token, secret, keys) {
  const [id, text = ''] = token.split('.');
  const key = keys.find((each) => String(each.id) === id);
  const sealed = Buffer.from(text, 'base64url');
  if (key === undefined || sealed.length < NONCE_BYTES + TAG_BYTES) return null;
  const decipher = createDecipheriv(
    ALGORITHM,
    cipherKey(secret, key),
    sealed.subarray(0, NONCE_BYTES),
    { authTagLength: TAG_BYTES },
  );
  decipher.setAAD(Buffer.from(String(key.id)));
  decipher.setAuthTag(sealed.subarray(NONCE_BYTES, NONCE_BYTES + TAG_BYTES));
  try {
    const content = decipher.update(sealed.subarray(NONCE_BYTES + TAG_BYTES));
    return JSON.parse(Buffer.concat([content, decipher.final()]).toString());
  } catch {
    return null;
  }
}
