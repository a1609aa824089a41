// Uploads go in pieces. After a break the server tells how much it has, and the rest follows.

const pieceSize = 16 << 20, smallFile = 256 << 10, parallelFiles = 3;
const stallDeadline = 70_000, longestPause = 10_000;
const temporary = [0, 408, 429, 502, 503, 504];

let batch = null; // the uploads under way

// Takes a list of {path, file}; one without a file is an empty folder.
function upload(items, base) {
  if (!items.length) return;
  batch ??= { queue: [], total: 0, sent: 0, done: 0, workers: 0, errors: [], abort: new AbortController() };
  for (const item of items) {
    batch.queue.push({ ...item, url: base + encodePath(item.path), sent: 0 });
    batch.total += item.file?.size ?? 0;
  }
  for (let n = Math.min(parallelFiles - batch.workers, items.length); n > 0; n--) work();
}

async function work() {
  const { signal } = batch.abort;
  batch.workers++;
  for (let item; !signal.aborted && (item = batch.queue.shift());) {
    try {
      await (item.file ? sendFile(item) : call(item.url, { drive: "folder" }));
    } catch (e) {
      if (!signal.aborted) batch.errors.push(`${visible(item.path)}: ${e.status ? reason(e) : say("unreadable")}`);
      if (signal.aborted || e.status === 507) await call(item.url, { ...item.query, drive: "cancel" }).catch(() => {}); // or it expires
    }
    showProgress(item, item.file?.size ?? 0);
  }
  if (--batch.workers) return;
  notify([say("uploaded", batch.done), ...batch.errors].join("\n"), { failed: batch.errors.length });
  batch = null;
  $("transfer").hidden = true;
  load();
}

async function sendFile(item) {
  const { file } = item;
  item.query = { drive: "upload", size: file.size, time: file.lastModified, sample: await sample(file) };
  // An empty piece asks where the upload stands.
  let offset = 0, length = file.size <= smallFile ? file.size : 0, pause = 250;
  for (;;) {
    batch.abort.signal.throwIfAborted();
    const answer = await sendPiece(item, offset, length), { status, response } = answer;
    length = 0;
    if (status === 200 && response) {
      if (response.done) return batch.done++;
      [offset, length, pause] = [response.offset, pieceSize, 250];
      showProgress(item, offset);
    } else if (status === 412 && !item.query.replace && !item.query.keep) {
      const choice = await settleName(item.path);
      if (choice === "skip") return;
      item.query[choice] = "yes";
    } else if (temporary.includes(status)) {
      batch.abort.signal.throwIfAborted();
      await sample(file); // a file that cannot be read looks like a broken connection
      $("transfer").hidden = false;
      $("transfer-text").textContent = say("waiting");
      await new Promise((resume) => setTimeout(resume, pause = Math.min(2 * pause, longestPause)));
    } else {
      throw { status, headers: { get: (name) => answer.getResponseHeader(name) } };
    }
  }
}

// Tells apart files with the same name, size and time, by an FNV hash of both ends.
async function sample(file) {
  const ends = await new Blob([file.slice(0, 65536), file.slice(-65536)]).arrayBuffer();
  return new Uint8Array(ends).reduce((hash, byte) => Math.imul(hash ^ byte, 16777619), 2166136261);
}

// Uses XMLHttpRequest, since fetch reports no progress.
function sendPiece(item, offset, length) {
  return new Promise((resolve) => {
    const request = new XMLHttpRequest(), { signal } = batch.abort, abort = () => request.abort();
    let stall = setTimeout(abort, stallDeadline);
    request.open("POST", `${item.url}?${new URLSearchParams({ ...item.query, offset })}`);
    request.setRequestHeader("X-Drive", "1");
    request.responseType = "json";
    request.upload.onprogress = (e) => {
      clearTimeout(stall);
      stall = setTimeout(abort, stallDeadline);
      if (e.loaded) showProgress(item, offset + e.loaded);
    };
    request.onloadend = () => {
      clearTimeout(stall);
      signal.removeEventListener("abort", abort);
      resolve(request);
    };
    signal.addEventListener("abort", abort);
    request.send(item.file.slice(offset, offset + length));
  });
}

// Returns keep, replace or skip.
function settleName(path) {
  return batch.asking = Promise.resolve(batch.asking).then(async () => {
    const several = batch.queue.length || batch.workers > 1;
    const choice = batch.always ?? (await ask(say("exists", visible(path)), ["keep", "replace", "skip", ...several ? ["keepAll", "replaceAll", "skipAll"] : []])).choice;
    if (choice.endsWith("All")) batch.always = choice;
    return choice.replace("All", "") || "skip";
  });
}

function showProgress(item, sent) {
  batch.sent += sent - item.sent;
  item.sent = sent;
  $("transfer").hidden = false;
  $("transfer-text").textContent = `${visible(item.path)}\n${bytes(batch.sent)} / ${bytes(batch.total)}`;
  $("progress").value = batch.sent / (batch.total || 1);
}

// Adds a dropped file or tree to items.
async function collect(entry, items) {
  const path = entry.fullPath.slice(1), before = items.length;
  if (entry.isFile) return items.push({ path, file: await new Promise((ok, fail) => entry.file(ok, fail)) });
  const reader = entry.createReader();
  for (let some; (some = await new Promise((ok, fail) => reader.readEntries(ok, fail))).length;) {
    for (const child of some) await collect(child, items);
  }
  if (items.length === before) items.push({ path });
}
