// Asks the daemon, and says when it does not answer.
let waiting = 0, reason = "", answered = ""; // since when an answer is due, why there is none, when the last one came

const ask = async (method) => {
  const r = await fetch(location.origin + location.pathname + method, { signal: AbortSignal.timeout(10000) }).catch(() => { throw new Error($("gateway") ? "the gateway cannot be reached" : "honeyant dashboard has ended, or the connection to its machine is gone"); });
  if ($("gateway") && r.status >= 400 && r.status < 500) throw new Error("reload the page and log in again");
  if (r.status === 403 || r.status === 404) throw new Error("open the address that honeyant dashboard prints now");
  // Names may hold control characters and direction marks: show them as escapes.
  const escaped = (c) => c === "\n" ? "\\n" : "\\u" + c.charCodeAt(0).toString(16).padStart(4, "0");
  const said = JSON.parse(await r.text(), function (key, v) {
    const shown = typeof v === "string" ? v.replace(/[\p{Cc}\p{Bidi_Control}]/gu, escaped) : v;
    if (shown !== v) originals.set(this, { ...originals.get(this), [key]: v });
    return shown;
  });
  if (!r.ok) throw new Error(said.error);
  return said;
};

const silence = () => {
  const seconds = waiting ? (Date.now() - waiting) / 1000 : 0, silent = reason !== "" || seconds > 7;
  document.body.className = silent ? "silent" : "";
  $("silence").hidden = !silent;
  if (!silent) return;
  tab("no answer", "critical");
  const since = el("span", "", ` for ${lasting(seconds)}`);
  since.ariaHidden = "true"; // not read aloud every second
  show("silence", el("b", "", "No answer"), since, el("span", "", answered && `; what you see is from ${answered}`), el("p", "small", reason));
};

let current; // the newest status
const known = { days: {}, plans: {}, trips: {}, exports: {}, links: [] }; // from the other answers

// The other questions, with the seconds between two of them; `again` asks sooner. None holds up the status or another.
const questions = [
  { method: "days", every: 10, use: (all) => { known.days = all; machines(current); } },
  { method: "colony.exports", every: 20, use: (all) => { known.exports = all; exported(current); } },
  { method: "worker.ls", every: 2, leader: true, use: work },
  { method: "colony.contents", every: 10, leader: true, use: (c) => { known.links = c.links; linked(current); quotas(c); trash(c.trash); } },
  { method: "alerts.ls", every: 10, leader: true, use: (r) => { alerts(r); cost(r); machines(current); } },
  { method: "colony.folders", every: 20, leader: true, use(answer) { folders(answer); this.again = answer.counting; } },
  { method: "colony.events", every: 30, leader: true, use: events },
  { method: "colony.trips", every: 30, leader: true, use: (all) => { known.trips = all; if (current.leader) paths(current); } },
  { method: "snapshot.ls", every: 20, leader: true, use: snapshots },
  { method: "colony.volumes", every: 20, leader: true, use: volumes },
];
const askOthers = () => {
  for (const q of questions) {
    if (q.due > Date.now() || q.leader && !current.leader) continue;
    q.due = Infinity;
    const next = Date.now() + 1000 * q.every - 500;
    // It fails while the leader changes, and on a daemon that is too old for it.
    ask(q.method).then((answer) => q.use(answer), () => {}).finally(() => { q.due = q.again ? 0 : next; q.again = false; });
  }
};

const leaderSections = ["applications", "sites", "services", "volumes", "paths", "alerts", "space", "offsite", "far", "buckets", "linked", "quotas", "trash", "backup", "work", "snapshots", "folders", "events", "cost"];
const draw = (s) => {
  health(s);
  findings(s);
  machines(s);
  mounts(s);
  exported(s);
  for (const id of leaderSections) $(id).classList.toggle("old", !s.leader);
  if (s.leader) { // who knows these things
    remember({ used: s.bytes.used, short: s.chunks.under_replicated, ...Object.fromEntries((s.far_copies ?? []).map((f) => [farKey(f), f.lag_seconds])) });
    applications(s);
    sites(s);
    services(s);
    paths(s);
    space(s);
    offsite(s.off_site);
    far(s);
    buckets(s);
    linked(s);
    backup(s.backup, s.drill);
  }
  show("foot", el("p", "", `Seen from ${s.self}, whose daemon has been up for ${lasting(s.uptime_seconds)} and uses ${bytes(s.memory.rss_bytes)} of memory.`));
};

let timer; // undefined while a status is awaited
const look = async () => {
  timer = undefined;
  waiting ||= Date.now();
  try {
    current = await ask("status");
    waiting = 0, reason = "", answered = new Date().toLocaleTimeString();
    draw(current);
    if (!document.hidden) askOthers();
  } catch (e) {
    waiting ||= Date.now();
    reason = e.message;
  }
  silence();
  timer = setTimeout(look, document.hidden ? 30000 : 2000); // a hidden tab shows only its title and icon
};
document.addEventListener("visibilitychange", () => {
  if (document.hidden || timer === undefined) return;
  clearTimeout(timer);
  look();
});
setInterval(silence, 1000);
look();
