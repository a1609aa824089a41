// The verdict, the machines and the jobs.
const comb = "M50 3 91 26.5V73.5L50 97 9 73.5V26.5Z";
const signs = { ok: "M31 51 44 64 69 37", degraded: "M50 28V56M50 70V71", critical: "M36 36 64 64M64 36 36 64" };
const tab = (word, color) => {
  const title = `${word} · Honeyant`;
  if (document.title === title) return;
  document.title = title;
  const fill = getComputedStyle(document.body).getPropertyValue(`--${color}`);
  $("icon").href = `data:image/svg+xml,${encodeURIComponent(`<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 100 100"><path fill="${fill}" d="${comb}"/></svg>`)}`;
};
const health = (s) => {
  const warned = s.losses > 0 || s.availability?.sites.unknown || s.availability?.services.unknown || s.findings?.some((f) => f.key?.startsWith("damage/"));
  const state = s.health === "ok" && warned ? "degraded" : s.health;
  tab(state, state);
  const verdict = el("h1", "", s.headline || s.summary[0]);
  verdict.ariaLive = "polite";
  show("health",
    svg("svg", { class: `comb ${state}`, viewBox: "0 0 100 100", "aria-hidden": "true" }, svg("path", { d: comb }), svg("path", { class: "sign", d: signs[state] ?? "" })),
    el("div", "words", verdict));
};

const copyable = (command) => {
  const copy = el("button", "", "Copy");
  copy.type = "button";
  copy.dataset.copy = command;
  copy.ariaLabel = `Copy ${command}`;
  return [el("code", "", command), copy];
};
// A command after a colon can be copied.
const advice = (text) => text.split(/((?<=: )(?:honeyant|systemctl|journalctl) .*?(?=\. |, or|;|$))/).flatMap((part, i) => i % 2 ? copyable(part) : part);
document.addEventListener("click", async (e) => {
  const b = e.target.closest("[data-copy]");
  if (!b) return;
  await navigator.clipboard.writeText(b.dataset.copy).then(() => { b.textContent = "Copied"; }, () => { b.textContent = "Select it, then copy"; });
  setTimeout(() => { b.textContent = "Copy"; }, 2000);
});
const findings = (s) => show("findings", (s.findings ?? []).map((f) => el("section", `finding ${f.level}`,
  el("div", "top", el("h2", "", f.title), f.since && el("span", "muted small", `since ${when(f.since)}`)),
  f.cause && el("p", "small", f.cause), f.do && el("p", "", "What to do: ", ...advice(f.do)))));

const unfit = (n) => n.fault && n.fault !== "silent" && n.fault.replaceAll("-", " ");
const troubled = (n) => n.laptop ? 0 : (n.state !== "up" ? 2 : 0) + (n.silent_seconds > 3 || n.outdated || unfit(n) ? 1 : 0);
const stateOf = (n) => {
  if (n.waits_for_key) return `${n.state}, waits for its key`;
  if (unfit(n)) return `${n.state}, ${unfit(n)}`;
  if (n.state === "up") return n.silent_seconds > 3 ? `up, silent for ${lasting(n.silent_seconds)}` : "up";
  return (n.laptop ? "off" : n.state) + (n.silent_seconds > 0 ? ` for ${lasting(n.silent_seconds)}` : "");
};
const machine = (n) => {
  const state = stateOf(n), up = n.state === "up", plan = known.plans[n.id];
  return el("article", up || n.laptop ? "machine" : "machine away",
    el("div", "top", el("h3", "", n.name), el("span", `state ${state === "up" ? "ok" : n.laptop ? "muted" : "degraded"}`, state)),
    n.capacity_bytes > 0 && bar(n.used_bytes, n.capacity_bytes),
    el("div", "top", el("span", "", n.capacity_bytes ? `${bytes(n.used_bytes)} of ${bytes(n.capacity_bytes)}` : "shares no disk"), el("span", "muted", n.leader && up ? "leader" : n.role === "none" ? "" : n.role)),
    dayCharts(known.days[n.id]),
    el("p", "muted small", [n.id, n.address === "nat" ? "behind NAT" : n.address, n.encryption === "on" && "encrypted", n.zone && `zone ${n.zone}`, plan && `${money(plan.monthly)} a month`, n.version && `version ${n.version}`, n.outdated && "too old for this colony"].filter(Boolean).join(" · ")));
};
const machines = (s) => show("machines", s.nodes.toSorted((a, b) => troubled(b) - troubled(a)).map(machine));

const does = {
  heal: "makes missing copies", reclaim: "frees the space of what was deleted", repack: "rewrites what is mostly unused", inventory: "compares the disks with the metadata",
  scrub: "reads every copy again", backup: "keeps copies of the metadata", drill: "checks that the backups would restore", snapshots: "makes snapshots, and deletes old ones", restore: "brings files back", alerts: "looks for what needs you", du: "counts what fills the disks", voters: "arranges who keeps the metadata",
};
const work = (workers) => {
  const resting = workers.filter((w) => ["idle", "done"].includes(w.state) && !w.last_error);
  const rows = workers.filter((w) => !resting.includes(w)).map((w) => {
    const [, done, total] = /(\d+) of (\d+)$/.exec(w.progress ?? "") ?? [];
    return el("div", "row",
      el("div", "top", el("span", "", el("b", "", w.name), el("span", "muted", ` ${does[w.name] ?? ""}`)), el("span", w.state === "paused" ? "degraded" : "", w.state === "throttled" ? "busy" : w.state)),
      total > 0 && bar(+done, +total),
      w.progress && el("p", "small", w.progress, w.eta_seconds ? `, about ${lasting(w.eta_seconds)} left` : ""),
      w.last_error && el("p", "small degraded", `last error: ${w.last_error}`));
  });
  show("work", el("h2", "", "In the background"), rows.length ? rows : el("p", "", "Nothing runs now."),
    el("p", "muted small", resting.length ? `Resting: ${resting.map((w) => w.name).join(", ")}` : ""));
};

const mounts = (s) => show("mounts", el("h2", "", "Mounts of this machine"),
  s.mounts.map((m) => el("div", "row top", el("b", "", m.path),
    el("span", "", `${count(m.open_files, "file")} open, ${m.dirty_bytes + m.journal_bytes ? bytes(m.dirty_bytes + m.journal_bytes) + " on their way to the others" : "nothing waits to be stored"}`))),
  (s.missing_mounts ?? []).map((m) => el("div", "row top critical", el("b", "", m.path), el("span", "", `not mounted: ${m.reason}`))),
  s.mounts.length + (s.missing_mounts ?? []).length === 0 && el("p", "", "None. ", el("code", "", "honeyant mount /srv/colony"), " makes the files appear there."),
  (s.lost_writes ?? []).map((l) => el("div", "row", heading(l.path, l.bytes ? `${bytes(l.bytes)} lost` : "changes lost", "critical"), aside(joined(when(l.at), l.reason)))),
  (s.lease_waits ?? []).map((w) => el("p", "degraded", `${w.name} has kept others waiting for ${lasting(w.waited_seconds)}: ${w.path || `inode ${w.ino}`}`)));

const snapshots = (all) => {
  const newest = all.slice(-5).reverse();
  show("snapshots", el("h2", "", "Snapshots"),
    newest.map((s) => el("div", "row top", el("span", "", el("b", "", s.path || s.name), s.state === "ready" ? "" : el("span", "degraded", ` ${s.state}${s.error ? `: ${s.error}` : ""}`)),
      el("span", "muted", s.path ? `${when(s.began)}, ${bytes(s.bytes)}` : ""), s.path && el("span", "muted small below", s.name))),
    all.length > 5 && el("p", "muted small", `and ${count(all.length - 5, "older one")}`),
    all.length > 0 && aside("Each size is the sum of the files' lengths. Most of that is shared with the live files, and takes no further space."),
    all.length === 0 && el("p", "", "None yet. By default the colony takes one each night."),
    offers.snapshot(),
    commandList("Delete one for good", newest.map((s) => ["honeyant", "snapshot", "rm", ...operand(exact(s, "name"))])));
};

const day = (time) => new Date(time).toLocaleDateString([], { dateStyle: "medium" });
const drill = (d) => d?.state === "ok" ? el("p", "", `The restore drill passed on ${day(d.at)}. The next is on ${day(d.next)}.`)
  : el("p", "", d ? el("span", "degraded", `The restore drill ${d.state === "failed" ? "failed" : "was not complete"} on ${day(d.at)}. `) : "No restore drill yet. ",
    el("code", "", "honeyant backup verify"), d ? " runs it again, and says why." : " runs one.");
const backup = (b, d) => show("backup", el("h2", "", "Backup of the metadata"),
  b ? el("p", "", `${lasting(b.age_seconds)} old, whole on ${count(b.copies, "store")}, ${bytes(b.bytes)}`) : el("p", "", "None yet; one is made every hour."),
  aside(b?.warning, "degraded"),
  (b || d) && drill(d),
  el("p", "muted small", "Names and attributes, in the colony's own stores. Also keep a backup of important files elsewhere."));

const alerts = (r) => {
  known.plans = r.machine_plans ?? {};
  const ways = r.ways.filter((w) => w.name !== "ping");
  show("alerts", el("h2", "", "Alerts"),
    ways.length ? el("p", "", `Alerts go to ${ways.map((w) => `${w.name} (${w.to}; ${w.last ? `last delivery ${when(w.last)}` : "no delivery on record"})`).join(" and ")}.`)
      : el("p", "", "Alerts go only to the log. ", el("code", "", "honeyant alerts set ntfy=new"), " sends it to your phone."),
    r.ways.filter((w) => w.fault).map((w) => el("p", "small degraded", `Messages do not arrive by ${w.name} (${w.to}): ${w.fault}`)));
};
