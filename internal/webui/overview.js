// The owner's questions: what fills the disks, what has happened, and what it costs. A figure that leaves something out says so.
const shownFolders = 10, shownEvents = 8;

let counted, openFolder = "/"; // the last count, and the folder whose parts are shown

/** @param {string} path @returns {string} */
const parentOf = (path) => path.slice(0, path.lastIndexOf("/")) || "/";

/** @param {{largest: {path: string, bytes: number, files: number}[]} & Object<string, any>} answer of colony.folders */
const folders = (answer) => {
  counted = answer;
  const all = answer.largest, partsOf = (path) => all.filter((f) => f.path !== "/" && parentOf(f.path) === path && f.bytes > 0);
  const here = all.find((f) => f.path === openFolder) ?? all[0];
  if (!here) return list("folders", "What fills the disks", [el("p", answer.problem ? "degraded" : "", answer.problem ?? "Counting the files.")]);
  const top = here.path === "/", parts = partsOf(here.path).slice(0, shownFolders);
  const rest = here.bytes - parts.reduce((sum, f) => sum + f.bytes, 0);
  const whole = here.bytes + (top ? answer.trash_bytes + answer.snapshot_bytes : 0);
  const row = (name, size, files) => {
    const share = bar(size, whole);
    share.classList.remove("full"); // the largest part is no danger
    return el("div", "row", el("div", "top", name, el("span", "", bytes(size), files > 0 && el("span", "muted small", ` in ${count(files, "file")}`))), share);
  };
  const named = (f) => {
    const name = f.path.slice(f.path.lastIndexOf("/") + 1);
    if (partsOf(f.path).length === 0) return el("b", "", name);
    const opens = button(`${name}/`, "openFolder", f.path);
    opens.className = "name";
    return opens;
  };
  list("folders", "What fills the disks", [
    !top && el("div", "row top", el("span", "", el("b", "", here.path), button("Up", "openFolder", parentOf(here.path))), el("span", "", bytes(here.bytes))),
    ...parts.map((f) => row(named(f), f.bytes, f.files)),
    rest > 0 && row(el("span", "", parts.length > 0 ? "other files and folders" : "files"), rest),
    top && row(el("span", "", "the trash"), answer.trash_bytes),
    top && row(el("span", "", "only in snapshots"), answer.snapshot_bytes)],
  aside(`Before compression and copies. Counted on ${when(answer.counted)}${answer.counting ? ", and again now" : ""}.`),
  el("p", "muted small", answer.limited ? "By folder: " : "More: ", el("code", "", "honeyant du PATH")));
};
actions.openFolder = (path) => {
  openFolder = path;
  folders(counted);
  $("folders").querySelector("button")?.focus();
};

/** @param {{events: {at: string, kind: string, text: string}[], dropped?: string}} record */
const events = (record) => {
  const looks = { critical: "critical", warning: "degraded", over: "ok" };
  const rows = record.events.map((e) => el("div", "row", el("p", "small muted", when(e.at)), el("p", looks[e.kind] ?? "", e.text)));
  show("events", el("h2", "", "The last 31 days"), rows.length > 0 ? rows.slice(0, shownEvents) : el("p", "", "No event is on record."),
    rows.length > shownEvents && el("details", "", el("summary", "", count(rows.length - shownEvents, "earlier event")), rows.slice(shownEvents)),
    aside(record.dropped && `There were too many: those until ${when(record.dropped)} are only in the machines' logs.`));
};

/** @param {Object<string, any>} report of alerts.ls */
const cost = ({ bill, settings }) => {
  const budget = settings?.budget?.amount > 0 && settings.budget;
  const linked = (current.linked_buckets ?? []).filter((l) => l.cost).map((l) => `${l.name} ${money(l.cost.total)}`);
  show("cost", el("h2", "", "Cost"),
    bill ? [
      el("p", "", el("b", "", `${money(bill.monthly)} a month;`), ` ${money(bill.spent)} so far this month`,
        bill.expected?.amount > 0 && `, ${money(bill.expected)} at its end`, ".", budget && ` The budget is ${money(budget)}.`),
      el("ul", "small", (bill.each ?? []).map((part) => el("li", "", part))),
      aside(bill.unknown?.length > 0 && `Not counted, since the price is not known: ${bill.unknown.join(", ")}.`, "degraded"),
      aside("An estimate for machines and buckets, without traffic beyond a machine's plan."),
    ] : el("p", "", "No price is known."),
    aside(linked.length > 0 && `Besides, linked buckets so far: ${linked.join(", ")}.`),
    (!bill || bill.unknown?.length > 0) && el("p", "muted small", el("code", "", "honeyant price set all=PLAN"), " names the machines' plan."));
};
