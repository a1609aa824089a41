
// Sends a visitor's files by the drive's upload.js, which calls call, reason, notify and load.
// Each file has a secret by which the server finds its upload again. The browser keeps it until all
// files have arrived, so that choosing them again after a break sends only the rest.

const secretLife = 2 * 24 * 3600_000; // the server keeps an unfinished upload for a day
const cancelTries = 20;

/** @type {string[]} the keys in `settings` of the files under way */
let sending = [];

/** @param {File[]} files */
function send(files) {
  $("notice").replaceChildren(); // it tells of earlier files
  for (const file of files) upload([{ path: file.name, file }], `${root}${secretOf(file)}/`);
}

/**
 * @param {File} file
 * @returns {string}
 */
function secretOf(file) {
  const facts = new TextEncoder().encode(JSON.stringify([root, file.name, file.size, file.lastModified]));
  const key = `upload-${facts.reduce((hash, byte) => Math.imul(hash ^ byte, 16777619), 2166136261)}`;
  const fresh = `${Date.now()}-${crypto.getRandomValues(new Uint32Array(4)).reduce((text, n) => text + n.toString(16).padStart(8, "0"), "")}`;
  if (sending.includes(key)) return fresh; // two files that look alike
  sending.push(key);
  try {
    return settings[key] ??= fresh;
  } catch { // the browser's storage is full
    return fresh;
  }
}

/** @param {boolean} arrived whether all files of the batch have */
function forgetSecrets(arrived) {
  for (const key of Object.keys(settings)) {
    const old = key.startsWith("upload-") && Date.now() - parseInt(settings[key]) > secretLife;
    if (old || arrived && sending.includes(key)) delete settings[key];
  }
  sending = [];
}

/**
 * Cancels an upload, which gives its room back. The broken request may still be ending.
 * @param {string} url
 * @param {Record<string, string>} query
 */
async function call(url, query) {
  for (let tries = 1; ; tries++) {
    const { status } = await fetch(`${url}?${new URLSearchParams(query)}`, { method: "POST", headers: { "X-Drive": "1" } });
    if (status !== 503 || tries === cancelTries) return;
    await new Promise((again) => setTimeout(again, 500));
  }
}

/** @param {{status: number}} refusal of an upload */
const reason = ({ status }) => say({ 403: 401, 404: "ended", 413: "noRoomLeft" }[status] ?? status);

/**
 * Reports the end of a batch.
 * @param {string} text
 * @param {{failed: number}} outcome
 */
function notify(text, { failed }) {
  forgetSecrets(!failed && !batch.abort.signal.aborted);
  tell(text, failed > 0);
}

/**
 * Returns the files of a drop. A link takes no folders, so it gets the files in them.
 * @param {DataTransfer} transfer
 * @returns {Promise<File[]>}
 */
async function droppedFiles(transfer) {
  const items = [];
  for (const [entry, file] of [...transfer.items].map((item) => [item.webkitGetAsEntry(), item.getAsFile()])) {
    if (entry?.isDirectory) await collect(entry, items);
    else items.push({ file });
  }
  return items.map((item) => item.file).filter(Boolean);
}
