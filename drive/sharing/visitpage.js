
// Shows a link: a file, a folder, a place for uploads, or why none of these. Names go into the page
// as text, never as HTML.

/**
 * @typedef {{kind: "file"|"folder"|"collect", name: string, size: number, expires: number, room?: {size: number, files: number}}} Link
 */

const rootPath = location.pathname.match(/^.*?\/\.honeyant\/link\/[^/]*/)?.[0] ?? "";
const root = `${location.origin}${rootPath}/`;

/** @type {Link|undefined} */
let link;
/** @type {Entry[]} */
let shown = [];
let loading = new AbortController();

const encodePath = encodeURIComponent; // upload.js gets only names
const dates = () => new Intl.DateTimeFormat(language, { dateStyle: "medium", timeStyle: "short" });

/**
 * @param {string} url
 * @param {RequestInit} [options]
 * @returns {Promise<Response>} or throws it
 */
async function request(url, options = {}) {
  const response = await fetch(url, { ...options, headers: { "X-Drive": "1", ...options.headers } });
  if (!response.ok) throw response;
  return response;
}

/**
 * @param {string} text
 * @param {boolean} failed
 */
function tell(text, failed) {
  $("notice").className = failed ? "failed" : "";
  $("notice").replaceChildren(el("span", {}, text), el("button", { onclick: () => $("notice").replaceChildren() }, say("close")));
}

/**
 * Shows one part of the page under a heading.
 * @param {"message"|"locked"|"file"|"listing"|"inbox"} part
 * @param {...(Node|string)} heading
 */
function showPart(part, ...heading) {
  for (const id of ["message", "locked", "file", "listing", "inbox"]) $(id).hidden = id !== part;
  $("path").replaceChildren(...heading.map((h) => h === " / " || h instanceof Node ? h : el("span", {}, h)));
  document.title = `${$("path").lastChild.textContent} – Honeyant`;
  const size = part === "file" ? `${bytes(link.size)} · ` : "";
  $("facts").textContent = link ? size + say("until", dates().format(link.expires)) : "";
  $("grid").hidden = true;
  $("download").hidden = part !== "file" && part !== "listing";
}

async function load() {
  loading.abort();
  const { signal } = loading = new AbortController();
  let found;
  try {
    link = found = await (await request(`${root}?drive=link`, { signal })).json();
    await { file: showFile, folder: showFolder, collect: showInbox }[link.kind](signal);
  } catch (e) {
    if (signal.aborted) return;
    link = found;
    if (!link && [401, 403].includes(e.status)) {
      showPart("locked", say("link"));
      return $("password").focus();
    }
    $("message").textContent = say(!link && e.status === 404 ? "ended" : e.status);
    showPart("message", ...link?.kind === "folder" ? steps() : [say("link")]);
  }
}

/** @param {SubmitEvent} event */
async function unlock(event) {
  event.preventDefault();
  $("refusal").textContent = "";
  try {
    await request(`${root}?drive=unlock`, { method: "POST", body: new URLSearchParams({ password: $("password").value }) });
  } catch (e) {
    $("refusal").textContent = say({ 401: "wrongPassword", 403: "wrongPassword", 404: "ended" }[e.status] ?? e.status);
    return $("password").select();
  }
  $("password").value = "";
  await load();
  if (!$("locked").hidden) $("refusal").textContent = say("needsCookies");
}

function showFile() {
  showPart("file", visible(link.name));
  Object.assign($("download"), { href: `${root}?download`, textContent: say("download"), onclick: null });
  showContent({ name: link.name, size: link.size, url: root, raw: `${root}?raw` }, $("file"));
}

function showInbox() {
  showPart("inbox", link.name ? say("sendTo", visible(link.name)) : say("sendFiles"));
  $("room").textContent = `${say("roomSize", bytes(link.room.size))} · ${say("roomFiles", link.room.files)}`;
}

// A folder

/** The address below the link: its folders, and then a file's name or "". */
const parts = () => location.pathname.slice(rootPath.length + 1).split("/");
const folderAt = (depth) => root + parts().slice(0, depth).map((part) => `${part}/`).join("");

/** @param {string} url */
function go(url) {
  history.pushState(null, "", url);
  load();
}

/** @returns {(Node|string)[]} the way from the link's folder to this one */
function steps() {
  const names = [link.name || say("files"), ...parts().slice(0, -1).map(decode)];
  return names.flatMap((name, depth) => {
    const href = folderAt(depth);
    return [" / ", el("a", { href, onclick: plainClick(() => go(href)) }, visible(name))];
  }).slice(1);
}

/** @param {AbortSignal} signal */
async function showFolder(signal) {
  const folder = folderAt(-1), list = await (await request(`${folder}?drive=list`, { signal })).json();
  const { compare } = new Intl.Collator(language, { numeric: true }), focused = $("rows").contains(document.activeElement);
  shown = (list.entries ?? []).map((e) => ({ ...e, url: folder + (e.url ?? encodeURIComponent(e.name)) }));
  for (const e of shown) e.raw = `${e.url}?raw`;
  shown.sort((a, b) => !a.folder - !b.folder || compare(a.name, b.name));
  showPart("listing", ...steps());
  Object.assign($("download"), { href: `${folder}?drive=zip`, textContent: say("zip"), onclick: plainClick(() => downloadZip(folder)) });
  showRows();
  if (focused) focusRow(0);
  $("end").textContent = say(list.more ? "firstOnly" : "count", shown.length);
  if (!parts().at(-1)) return;
  // The address names an entry.
  const named = shown.find((e) => e.name === decode(parts().at(-1)));
  history.replaceState(null, "", named?.folder ? `${named.url}/` : folder);
  if (named?.folder) await showFolder(signal);
  else if (named) preview(named);
  else tell(say(404), true);
}

function showRows() {
  $("rows").replaceChildren();
  addRows();
  $("grid").hidden = !grid.offered(shown);
}

function addRows(count = rowsAtOnce) {
  const from = $("rows").rows.length, { format } = dates();
  for (const e of shown.slice(from, from + count)) {
    const href = e.url + (e.folder ? "/" : ""), onclick = plainClick(() => e.folder ? go(href) : preview(e));
    $("rows").append(el("tr", {},
      el("td", {}, el("a", { className: `name ${kindOf(e)}`, href, onclick }, visible(e.name))),
      el("td", { className: "size" }, e.folder ? "" : bytes(e.size)),
      el("td", { className: "time" }, format(e.time))));
  }
  grid.decorate(from, shown);
}

/**
 * Asks first, since a page does not see the answer to a download.
 * @param {string} folder
 */
async function downloadZip(folder) {
  try {
    await request(`${folder}?drive=zip&check`);
    el("a", { href: `${folder}?drive=zip`, download: "" }).click();
  } catch (e) {
    tell(say(e.status), true);
  }
}

// Events

/** @param {Element} target */
function shortcuts(target) {
  if (target.matches("select, input, video, audio")) return {};
  if ($("preview").open) return viewerKeys;
  if (!$("inbox").hidden) return { u: () => $("picker").click() };
  if ($("listing").hidden) return {};
  return { ...arrowKeys(), Backspace: () => $("path").lastChild.previousElementSibling?.click() };
}

function translate() {
  document.documentElement.lang = $("language").value = language;
  for (const e of document.querySelectorAll("[data-text]")) e.textContent = say(e.dataset.text);
  for (const e of document.querySelectorAll("[data-label]")) e.ariaLabel = say(e.dataset.label);
}

$("locked").onsubmit = unlock;
$("upload").onclick = () => $("picker").click();
$("cancel").onclick = () => batch?.abort.abort();
$("grid").onclick = () => {
  grid.toggle();
  showRows();
};
$("picker").onchange = ({ target }) => {
  send([...target.files]);
  target.value = "";
};
$("language").onchange = ({ target }) => {
  settings.language = language = target.value;
  $("notice").replaceChildren();
  $("refusal").replaceChildren();
  translate();
  load();
};
addEventListener("keydown", (event) => {
  const act = !event.ctrlKey && !event.metaKey && !event.altKey && shortcuts(event.target)[event.key];
  if (!act) return;
  event.preventDefault();
  act();
});
addEventListener("dragover", (event) => {
  event.preventDefault();
  const welcome = !$("inbox").hidden && event.dataTransfer.types.includes("Files");
  event.dataTransfer.dropEffect = welcome ? "copy" : "none";
  document.body.classList.toggle("dropping", welcome);
});
addEventListener("dragleave", () => document.body.classList.remove("dropping"));
addEventListener("drop", (event) => {
  event.preventDefault();
  document.body.classList.remove("dropping");
  if (!$("inbox").hidden) droppedFiles(event.dataTransfer).then(send, () => tell(say("unreadable"), true));
});
addEventListener("beforeunload", (event) => batch && event.preventDefault());
addEventListener("popstate", () => {
  $("preview").close();
  load();
});
new IntersectionObserver((changes) => changes.at(-1).isIntersecting && addRows(), { rootMargin: "800px" }).observe($("end"));
translate();
load();
