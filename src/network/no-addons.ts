/**
 * Import this before `ws`, which would load optional native modules if some are installed. Unauthenticated data should
 * not reach native code that this program did not choose.
 */
process.env['WS_NO_BUFFER_UTIL'] = '1';
process.env['WS_NO_UTF_8_VALIDATE'] = '1';
