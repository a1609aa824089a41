// The list and its actions. Names go into the page as text, never as HTML.

const longestSelection = 12_000; // in an address; the gateway takes 16 KiB of headers
const maxNumber = 1000; // in a name that is taken

let visit = { prefix: "" }, place = {}, entries = [], shown = [], selected = new Set();
let order = { by: "name", sign: 1 }, incomplete = false, unfinished = 0, listing;

const encodePath = (path) => path.split("/").map(encodeURIComponent).join("/");
const here = () => location.origin + location.pathname.replace(/\/*$/, "/");
const home = () => location.origin + encodePath(visit.prefix) + "/";
const inTrash = () => location.hash === "#trash";
const canChange = () => Boolean(place.writable);
const canMove = (list) => canChange() && list.length > 0 && !list.some((e) => e.fixed);
const lastPart = ({ url }) => url.slice(url.lastIndexOf("/") + 1);

async function request(url, options) {
  const response = await fetch(url, options);
  if (!response.ok) throw response;
  return response;
}

async function call(url, query, signal) {
  const method = query.drive === "list" ? "GET" : "POST";
  return (await request(`${url}?${new URLSearchParams(query)}`, { method, signal, headers: { "X-Drive": "1" } })).json();
}

// Says why a request has failed: a response, or {status, headers}.
function reason(e) {
  const missing = new URLSearchParams(e.headers?.get("Honeyant-Missing") ?? "");
  if (missing.has("name")) {
    const names = missing.getAll("name").map(visible), more = missing.get("count") - names.length;
    return say("missing", names.join(", ") + (more > 0 ? ` (+${more})` : ""));
  }
  const quota = e.headers?.get("Honeyant-Quota"), held = Number(e.headers?.get("Honeyant-Unfinished"));
  const why = quota ? say(e.status === 507 ? "quota" : "border", visible(decode(quota))) : say(e.status);
  return held ? `${why} ${say("unfinished", bytes(held))}` : why;
}

function notify(text, { failed, undo } = {}) {
  const button = (word, then) => el("button", { onclick: () => { $("notice").replaceChildren(); then?.(); } }, say(word));
  $("notice").className = failed ? "failed" : "";
  $("notice").replaceChildren(el("span", {}, text), undo ? button("undo", undo) : "", button("close"));
}

// Asks one question after another. With a value it asks for a name.
let lastQuestion = Promise.resolve();
function ask(text, choices, value) {
  return lastQuestion = lastQuestion.then(() => new Promise((resolve) => {
    const dialog = $("question"), input = $("answer");
    $("question-text").textContent = text;
    $("choices").replaceChildren(...choices.map((c, i) => el("button", { value: c, className: i ? "" : "main", formNoValidate: i > 0 }, say(c))));
    input.hidden = input.disabled = value === undefined;
    input.value = value ?? "";
    input.setCustomValidity("");
    dialog.returnValue = "";
    dialog.onclose = () => resolve({ choice: dialog.returnValue, name: input.value });
    dialog.showModal();
    if (value) input.setSelectionRange(0, value.replace(/(.)\.[^.]*$/, "$1").length);
  }));
}

// The list

async function load() {
  listing?.abort();
  const { signal } = listing = new AbortController(), base = here(), filter = incomplete ? $("filter").value : "";
  $("end").textContent = say("loading");
  try {
    const list = await call(base, { drive: inTrash() ? "trash" : "list", filter }, signal);
    ({ visit, entries, unfinished = 0, place = { writable: !inTrash() && visit.writable } } = list); // the list of the trash has no place
    if (mustMoveOn()) return go(`${home()}${visit.start}/`, "replaceState");
    for (const e of entries) e.url = base + (e.url ?? encodeURIComponent(e.name));
    if (inTrash()) markEarlier(entries);
    incomplete = list.more || filter !== "";
    sort();
    if (list.more) notify(say("more", entries.length));
    if (list.partial) notify(say("partial"), { failed: true });
  } catch (e) {
    if (!signal.aborted) $("end").textContent = say(e.status);
  }
}

// Each save leaves a file of the same name in the trash, whose list has the newest first.
function markEarlier(list) {
  const seen = new Set();
  for (const e of list) {
    e.earlier = seen.has(e.name);
    seen.add(e.name);
  }
}

// Who arrives at a top where she cannot write goes on to her folder. Who has chosen the top stays.
const mustMoveOn = () => !history.state && !inTrash() && decode(here()) === decode(home()) && !canChange() && visit.start && visit.start !== ".";

function go(url, how = "pushState") {
  if (url) { // only these two parts may change: the page's address may hold a user's name
    const { pathname, hash } = new URL(url, here());
    history[how]("chosen", "", Object.assign(new URL(document.URL), { pathname, hash }));
  }
  [entries, place, incomplete, unfinished, $("filter").value] = [[], {}, false, 0, ""];
  $("preview").close();
  show();
  load();
}

function sort() {
  const { compare } = new Intl.Collator(language, { numeric: true }), { by, sign } = order;
  entries.sort((a, b) => !a.folder - !b.folder || sign * (by !== "name" && a[by] - b[by] || compare(a.name, b.name)));
  for (const th of document.querySelectorAll("[data-sort]")) th.ariaSort = th.dataset.sort !== by ? null : sign > 0 ? "ascending" : "descending";
  show();
}

function show() {
  const fold = (text) => text.normalize("NFKC").toLowerCase(), filter = fold($("filter").value);
  const focused = focusedRow(), count = $("rows").rows.length;
  shown = entries.filter((e) => !filter || fold(e.name).includes(filter));
  selected.clear();
  $("rows").replaceChildren();
  addRows(Math.max(count, rowsAtOnce));
  if (focused >= 0) focusRow(focused);
  $("end").textContent = say(entries.length || filter || !canChange() ? "count" : "empty", shown.length);
  const expires = shown.reduce((first, e) => Math.min(first, e.expires ?? Infinity), Infinity);
  if (expires < Infinity) $("end").append(" · ", say("kept", new Date(expires).toLocaleDateString(language, { dateStyle: "medium" })));
  if (unfinished && canChange()) {
    $("end").append(el("br"), say("unfinished", bytes(unfinished)), " ", el("button", { id: "discard", onclick: discardUnfinished }, say("discard")));
  }
  $("space").textContent = describePlace() || "\u00a0"; // so that the list does not jump
  showPath();
  showTools();
}

function describePlace() {
  if ("room" in place) return say("space", bytes(place.room));
  if (place.writable !== false || !visit.writable || inTrash()) return "";
  const leadsOn = !place.snapshot && entries.some((e) => e.folder && !e.read_only) || here() === home() && visit.start;
  return say(leadsOn ? "openFolder" : "onlyReading");
}

function showPath() {
  const parts = location.pathname.split("/").slice(visit.prefix.split("/").length).filter(Boolean);
  const steps = inTrash() ? [[say("trash"), "#trash"]] : parts.map((p, i) => [visible(decode(p)), `${home()}${parts.slice(0, i + 1).join("/")}/`]);
  const link = ([name, href]) => el("a", { href, onclick: plainClick(() => go(href)) }, name);
  $("path").replaceChildren(link([say("files"), home()]), ...steps.flatMap((step) => [" / ", link(step)]));
  document.title = `${$("path").lastChild.textContent} – Honeyant`;
}

function addRows(count) {
  const dates = new Intl.DateTimeFormat(language, { dateStyle: "medium", timeStyle: inTrash() ? "medium" : "short" }), from = $("rows").rows.length;
  for (const e of shown.slice(from, from + count)) {
    const name = visible(e.name), href = e.url + (e.folder ? "/" : "");
    const link = inTrash() ? { tabIndex: 0 } : { href, onclick: plainClick(() => e.folder ? go(href) : preview(e)) };
    const onchange = () => { selected.delete(e) || selected.add(e); showTools(); };
    $("rows").append(el("tr", {},
      el("td", { className: "check" }, el("label", {}, el("input", { type: "checkbox", ariaLabel: name, checked: selected.has(e), onchange }))),
      el("td", {}, el("a", { className: `name ${kindOf(e)}`, ...link }, name)),
      el("td", { className: "size" }, e.folder ? "" : bytes(e.size)),
      el("td", { className: "time" }, dates.format(e.time), e.earlier ? el("div", {}, say("earlier")) : "")));
  }
  for (const decorate of afterRows) decorate(from);
}

function showTools() {
  const n = selected.size, change = canChange(), movable = canMove([...selected]);
  const offered = {
    upload: change && !n, folder: change && !n, rename: movable, move: movable, remove: movable,
    download: n && !inTrash(), restore: inTrash(), purge: inTrash(),
    login: visit.writable === false, logout: visit.logout, "to-trash": visit.start, "to-dashboard": visit.dashboard,
  };
  for (const id in offered) $(id).hidden = !offered[id];
  for (const item of added) $(item.id).hidden = !item.offered([...selected]);
  $("keys").textContent = [say("keys"), ...added.filter((item) => item.key && item.offered(shown.slice(0, 1))).map(keyHelp)].join(" · ");
  $("acts").classList.toggle("ticked", n > 0);
  $("rename").disabled = n !== 1;
  $("restore").disabled = $("purge").disabled = !n;
  $("all").checked = n > 0 && n === shown.length;
  $("to-dashboard").href = `${home()}.dashboard/`;
}

// What the scripts in features/ add. An item's id is also the key of its word.

const added = [];
const afterRows = []; // functions that get the index of the first new row
const keyHelp = ({ key, id }) => `${key.toUpperCase()}\u00a0${say(id)}`;

function addButton(item, insert) {
  const button = el("button", { id: item.id, hidden: true, onclick: () => item.run([...selected]) }, say(item.id));
  button.dataset.text = item.id;
  insert(button);
  added.push(item);
}

// A tool acts on the ticked entries, or by its key on the focused one.
const addTool = (item) => addButton(item, (button) => $("rename").before(button));
const addMenu = (item) => addButton(item, (button) => $("logout").before(button));
const addFinder = (item) => addButton(item, (button) => $("filter").after(button));

// Opens a dialog that is removed when it closes.
function openPanel(title) {
  const body = el("div", { className: "body" });
  const close = el("button", { onclick: () => dialog.close() }, say("close"));
  const dialog = el("dialog", { className: "panel", ariaLabel: title }, el("header", {}, el("h2", {}, title), close), body);
  dialog.addEventListener("close", () => dialog.remove());
  document.body.append(dialog);
  dialog.showModal();
  return { dialog, body };
}

// Actions

const namesShown = 10;

function nameList(list) {
  const names = list.slice(0, namesShown).map((e) => visible(e.name)).join(", ");
  return list.length > namesShown ? `${names} (+${list.length - namesShown})` : names;
}

// Does something with each entry until it fails. With a word, it shows its progress and then tells
// which entries are done: those for which act has returned an object, which undo gets.
async function each(list, act, { word, undo } = {}) {
  const done = [], lines = [];
  let at = 0;
  if (word) {
    selected.clear(); // so that nobody starts it again meanwhile
    for (const box of $("rows").querySelectorAll("input")) box.checked = false;
    showTools();
  }
  try {
    for (; at < list.length; at++) {
      if (word) notify(say("working", `${visible(list[at].name)} (${at + 1}/${list.length})`));
      const result = await act(list[at]);
      if (word && result) done.push({ name: list[at].name, ...result });
    }
  } catch (e) {
    lines.push(`${visible(list[at].name)}: ${reason(e)}`);
    if (list.length > 1) lines.push(say("notDone", nameList(list.slice(at))));
  }
  const failed = lines.length > 0, byName = failed || done.length === 1 || word === "restoredAs";
  if (done.length) lines.unshift(say(word, byName ? nameList(done) : done.length));
  if (lines.length) notify(lines.join("\n"), { failed, undo: undo && done.length > 0 && (() => undo(done)) });
  else if (word) $("notice").replaceChildren();
  load();
}

async function discardUnfinished() {
  const folder = here(), { choice } = await ask(say("sureDiscard"), ["cancel", "discard"]);
  if (choice !== "discard") return;
  $("notice").replaceChildren();
  each([{ name: say("discard") }], async () => {
    if ((await call(folder, { drive: "discard" })).running) notify(say("stillRunning"));
  });
}

// Lets the user walk through the folders, except those that move. Returns the address of one, or "".
function choosePlace(moving) {
  const dialog = $("places"), from = here();
  let target;
  async function enter(url) {
    target = url;
    const row = (name, to, className) => el("button", { type: "button", className, onclick: () => enter(to) }, name);
    const up = url === home() ? [] : [row(`↑ ${say("up")}`, url.replace(/[^/]*\/$/, ""), "")];
    const parts = new URL(url).pathname.split("/").slice(visit.prefix.split("/").length).filter(Boolean);
    $("place").textContent = [say("files"), ...parts.map((p) => visible(decode(p)))].join(" / ");
    $("move-here").disabled = true;
    $("folders").replaceChildren(...up);
    try {
      const { compare } = new Intl.Collator(language, { numeric: true }), list = await call(url, { drive: "list" });
      if (target !== url) return;
      $("move-here").disabled = decode(url) === decode(from) || list.place?.writable === false;
      for (const e of list.entries.filter((e) => e.folder).sort((a, b) => compare(a.name, b.name))) {
        const to = url + (e.url ?? encodeURIComponent(e.name));
        if (!moving.some((m) => decode(m.url) === decode(to))) $("folders").append(row(visible(e.name), to + "/", "name folder"));
      }
    } catch (e) {
      if (target === url) $("folders").append(el("p", {}, reason(e)));
    }
    $("folders").querySelector("button")?.focus();
  }
  dialog.returnValue = "";
  dialog.showModal();
  enter(from);
  return new Promise((resolve) => dialog.onclose = () => resolve(dialog.returnValue === "ok" ? target : ""));
}

const moveTo = (from, to) => request(from, { method: "MOVE", headers: { Destination: to, Overwrite: "F" } });

// Returns the entry's new address, or "" if its name is taken and keepsBoth says no.
async function moveInto(folder, entry, keepsBoth) {
  const [, stem, extension = ""] = lastPart(entry).match(entry.folder ? /(.*)/ : /^(.+?)(\.[^.]*)?$/);
  for (let n = 1; ; n++) {
    const to = folder + stem + (n > 1 ? `%20(${n})` : "") + extension;
    try {
      await moveTo(entry.url, to);
      return to;
    } catch (e) {
      if (e.status !== 412 || n === maxNumber) throw e;
      if (n === 1 && !await keepsBoth(entry)) return "";
    }
  }
}

// Returns the addresses of a selection's ZIP files: one, unless its names do not fit into that.
function archivesOf(list) {
  if (list.length === 1) return [`${list[0].url}?drive=zip`];
  if (list.length === entries.length && !incomplete) return [`${here()}?drive=zip`];
  const urls = [];
  for (const entry of list) {
    const name = lastPart(entry).replace(/[&+=]/g, encodeURIComponent);
    if (urls.length && urls.at(-1).length + name.length < longestSelection) urls[urls.length - 1] += `/${name}`;
    else urls.push(`${here()}?drive=zip&only=${name}`);
  }
  return urls;
}

const actions = {
  upload: () => $("picker").click(),
  cancel: () => batch?.abort.abort(),
  login: () => each([{ name: say("login") }], () => call(here(), { drive: "login" })),
  restore: (list) => each(list, ({ id }) => call(home(), { drive: "restore", id }), { word: "restoredAs" }),
  // Makes the browser remember a login that is none; the server knows its name.
  async logout() {
    if (batch) return notify(say("busy"), { failed: true });
    const ask = new XMLHttpRequest();
    ask.open("POST", `${home()}?drive=logout`, true, "logged out", "-");
    await new Promise((done) => { ask.onloadend = done; ask.send(); });
    if (ask.status !== 204) return notify(say("closeBrowser"), { failed: true });
    listing?.abort();
    [visit, place, entries] = [{ prefix: visit.prefix, writable: false }, {}, []];
    $("notice").replaceChildren();
    show();
    $("end").textContent = say("loggedOut");
  },
  async download(list) {
    if (list.length === 1 && !list[0].folder) return el("a", { href: list[0].url, download: list[0].name }).click();
    const archives = archivesOf(list);
    if (archives.length > 1) notify(say("zipParts", archives.length));
    for (const href of archives) {
      try {
        await request(`${href}&check`);
      } catch (e) {
        return notify(reason(e), { failed: true });
      }
      el("a", { href, download: "" }).click();
      await new Promise((next) => setTimeout(next, 200)); // browsers drop downloads that come faster
    }
  },
  async move(list) {
    const folder = await choosePlace(list);
    if (!folder) return;
    let choice = "";
    const keepsBoth = async ({ name }) => {
      if (choice !== "keepAll") ({ choice } = await ask(say("existsThere", visible(name)), ["keep", ...list.length > 1 ? ["keepAll"] : [], "skip"]));
      return choice.startsWith("keep");
    };
    const undo = (moved) => each(moved, (e) => moveTo(e.now, e.url).then(() => e), { word: "movedBack" });
    await each(list, async (entry) => {
      const now = await moveInto(folder, entry, keepsBoth);
      return now && { ...entry, now };
    }, { word: "moved", undo });
  },
  async folder() {
    const { choice, name } = await ask(say("folder"), ["ok", "cancel"], "");
    if (choice === "ok") each([{ name }], () => request(here() + encodeURIComponent(name), { method: "MKCOL" }));
  },
  async rename([entry]) {
    const { choice, name } = await ask(say("rename"), ["ok", "cancel"], entry.name);
    if (choice !== "ok" || name === entry.name) return;
    each([{ name }], () => moveTo(entry.url, here() + encodeURIComponent(name)));
  },
  async remove(list) {
    await each(list, async ({ name, url }) => {
      try {
        return await call(url, { drive: "delete" });
      } catch (e) { // deleting must work on a full drive
        if (e.status !== 507 || (await ask(`${say("noRoom", visible(name))} ${say("stays")}`, ["cancel", "purge"])).choice !== "purge") throw e;
        await request(url, { method: "DELETE" });
      }
    }, { word: "removed", undo: actions.restore });
  },
  async purge(list) {
    const { choice } = await ask(`${say("sure", list.length)} ${say("stays")}`, ["cancel", "purge"]);
    if (choice === "purge") each(list, ({ id }) => call(home(), { drive: "purge", id }));
  },
};

// Events

function shortcuts(target) {
  if ($("question").open || $("places").open || target.matches("select, video, audio")) return {};
  if ($("preview").open) return viewerKeys;
  if (document.querySelector("dialog[open]")) return {};
  const row = focusedRow(), arrows = arrowKeys();
  if (target === $("filter")) return { ArrowDown: arrows.ArrowDown };
  const list = selected.size || row < 0 ? [...selected] : [shown[row]];
  return {
    ...arrows, "/": () => $("filter").focus(),
    Backspace: () => $("path").lastChild?.previousElementSibling?.click(),
    " ": target.matches(".name") && (() => target.closest("tr").querySelector("input").click()),
    ...Object.fromEntries(added.filter((item) => item.key && item.offered(list)).map((item) => [item.key, () => item.run(list)])),
    Delete: (inTrash() ? list.length : canMove(list)) && (() => actions[inTrash() ? "purge" : "remove"](list)),
    ...canChange() && { u: actions.upload, n: actions.folder },
    ...canMove(list) && { m: () => actions.move(list), F2: list.length === 1 && (() => actions.rename(list)) },
  };
}

function translate() {
  document.documentElement.lang = $("language").value = language;
  for (const e of document.querySelectorAll("[data-text]")) e.textContent = say(e.dataset.text);
  for (const e of document.querySelectorAll("[data-label]")) e.ariaLabel = e.placeholder = say(e.dataset.label);
}

for (const id in actions) $(id).onclick = () => actions[id]([...selected]);
for (const th of document.querySelectorAll("[data-sort]")) {
  th.onclick = () => {
    order = { by: th.dataset.sort, sign: order.by === th.dataset.sort ? -order.sign : 1 };
    sort();
  };
}
$("all").onchange = ({ target }) => {
  selected = new Set(target.checked ? shown : []);
  for (const box of $("rows").querySelectorAll("input")) box.checked = target.checked;
  showTools();
};
$("answer").oninput = ({ target }) => target.setCustomValidity(/\/|^\.\.?$/.test(target.value) || new Blob([target.value]).size > 255 ? say(400) : "");
$("filter").oninput = () => incomplete ? load() : show();
$("language").onchange = ({ target }) => {
  settings.language = language = target.value;
  $("notice").replaceChildren();
  translate();
  sort();
};
$("picker").onchange = ({ target }) => {
  upload([...target.files].map((file) => ({ path: file.name, file })), here());
  target.value = "";
};

// A phone's menu closes with any choice.
addEventListener("click", ({ target }) => {
  const chosen = target.closest("a, button");
  if (chosen) $("menu").ariaExpanded = chosen === $("menu") && chosen.ariaExpanded === "false";
});
addEventListener("keydown", (event) => {
  const act = !event.ctrlKey && !event.metaKey && !event.altKey && !event.isComposing && shortcuts(event.target)[event.key];
  if (!act) return;
  event.preventDefault();
  if (!event.repeat || event.key.startsWith("Arrow")) act();
});
addEventListener("dragover", (event) => {
  event.preventDefault();
  const welcome = Boolean(canChange()) && event.dataTransfer.types.includes("Files");
  event.dataTransfer.dropEffect = welcome ? "copy" : "none";
  document.body.classList.toggle("dropping", welcome);
});
addEventListener("dragleave", () => document.body.classList.remove("dropping"));
addEventListener("drop", async (event) => {
  event.preventDefault();
  document.body.classList.remove("dropping");
  const base = here(), items = [], dropped = [...event.dataTransfer.items].map((item) => [item.webkitGetAsEntry(), item.getAsFile()]);
  try {
    for (const [entry, file] of dropped) {
      if (entry?.isDirectory) await collect(entry, items);
      else if (file) items.push({ path: file.name, file });
    }
    upload(items, base);
  } catch {
    notify(say("unreadable"), { failed: true });
  }
});
addEventListener("beforeunload", (event) => batch && event.preventDefault());
addEventListener("popstate", () => go());
new IntersectionObserver((changes) => changes.at(-1).isIntersecting && addRows(rowsAtOnce), { rootMargin: "800px" }).observe($("end"));
translate();
load();
