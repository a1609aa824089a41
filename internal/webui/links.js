// What lies between the machines: paths, round trips, what has a copy off site, and how far it lags.
const shownPaths = 12, pathRank = { none: 2, relay: 1 };
const milliseconds = (seconds) => `${(1000 * seconds).toFixed(seconds < 0.01 ? 1 : 0)} ms`;

// The status lists only the paths of machines behind NAT, and none between two that only mount.
const paths = (s) => {
  const up = s.nodes.filter((n) => n.state === "up"), name = (id) => s.nodes.find((n) => n.id === id)?.name || id;
  const serves = (n) => n.capacity_bytes > 0 || n.role !== "none";
  const special = new Map((s.paths ?? []).flatMap((p) => [[`${p.from} ${p.to}`, p], [`${p.to} ${p.from}`, p]]));
  const pairs = up.flatMap((a, i) => up.slice(i + 1).filter((b) => serves(a) || serves(b)).map((b) =>
    ({ a, b, trip: known.trips[a.id]?.[b.id] ?? known.trips[b.id]?.[a.id], ...special.get(`${a.id} ${b.id}`) })));
  const worse = (p, q) => (pathRank[q.kind] ?? 0) - (pathRank[p.kind] ?? 0) || (q.trip ?? 0) - (p.trip ?? 0);
  const shown = new Set(pairs.toSorted(worse).slice(0, shownPaths)); // in the machines' order, so that rows do not jump
  const way = (p) => ({ outbound: `direct, opened by ${name(p.from)}`, relay: `relayed by ${p.via?.map(name).join(" or ")}`, none: "no path" })[p.kind] ?? p.kind ?? "direct";
  const rows = pairs.filter((p) => shown.has(p)).map((p) => el("div", "row",
    heading(`${name(p.a.id)} ↔ ${name(p.b.id)}`, p.trip === undefined ? "" : milliseconds(p.trip)), aside(joined(way(p), p.trip === undefined && p.kind !== "none" && "not measured"), p.kind === "none" ? "critical" : "muted")));
  list("paths", "Links and round trips", rows.length > 0 ? [el("div", "pairs", rows)] : [],
    aside(pairs.length > shownPaths && `and ${count(pairs.length - shownPaths, "other link")}; the broken, relayed and slowest ones are shown`));
};

// An older leader does not tell. The share is rounded down, since it is a promise.
const offsite = (o) => {
  if (!o) return show("offsite");
  if (o.covered.length + o.covered_bytes + o.pending_bytes === 0) {
    return list("offsite", "Off-site copy", [el("p", "", "Nothing has a copy in a far zone or a bucket.")], el("p", "muted small", el("code", "", "honeyant help far")));
  }
  const share = bar(o.covered_bytes, o.bytes), more = (n) => n > 0 ? [`and ${n} more`] : [];
  share.classList.remove("full"); // here that is good
  list("offsite", "Off-site copy", [
    !o.counted ? el("p", "", "Counting what has a copy there.") : !o.bytes ? el("p", "", "No file data yet.") :
      el("div", "", heading(`${bytes(o.covered_bytes)} of ${bytes(o.bytes)} covered`, `${Math.floor(100 * o.covered_bytes / o.bytes)} %`), share),
    aside(joined(o.behind && "the newest changes have not arrived yet",
      o.pending_bytes > 0 && `${bytes(o.pending_bytes)} on its way`, o.uncovered_bytes > 0 && `${bytes(o.uncovered_bytes)} left out`,
      o.applying && o.uncovered_bytes > 0 && "a policy has not reached all its files yet")),
    ...o.uncovered.map((u) => aside(`Not covered: ${u.path} (${u.reason})` +
      (u.path === "/" && o.covered.length > 0 ? `, except ${[...o.covered, ...more(o.more_covered)].join(", ")}` : ""), "degraded")),
    aside(more(o.more_uncovered)[0], "degraded"),
    aside(o.uncovered.length === 0 && o.uncovered_bytes > 0 && !o.applying && "Not covered: some data that only the trash or a snapshot has.", "degraded")]);
};

const farKey = (f) => `far ${f.kind} ${f.name}`;
// Rounded up, since the lag is a promise.
const lag = (seconds) => seconds <= 600 ? `${Math.ceil(seconds)} s` : seconds <= 6 * 3600 ? count(Math.ceil(seconds / 60), "minute") : count(Math.ceil(seconds / 3600), "hour");
const noPoint = (f) => f.emptied ? "was emptied or damaged" : f.lacks ? "has no complete recovery point" : "cannot restore yet";
const far = (s) => list("far", "Far copies", (s.far_copies ?? []).map((f) => el("div", "row",
  heading(`${f.kind} ${f.name}`, f.lag_seconds === undefined ? noPoint(f) : `${lag(f.lag_seconds)} behind`, f.lag_seconds === undefined ? "degraded" : ""),
  aside(joined(f.counted ? `${bytes(f.lag_bytes)} to copy` : "counting what is left to copy", f.paths?.join(", "), f.as_of && `restores the state of ${when(f.as_of)}`)),
  aside(f.past_from && `reaches back to ${when(f.past_from)}`),
  aside(f.past_damaged && `Damaged recovery points: ${f.past_damaged}.`, "degraded"),
  aside(f.lacks && `A newer recovery point (${when(f.incomplete_at)}) has all but ${f.lacks}.`, "degraded"),
  aside(f.partial && "A policy has changed since: the files that it adds cannot be restored yet.", "degraded"),
  aside(f.problem && `stuck: ${f.problem}`, "degraded"),
  f.lag_seconds !== undefined && trend("lag", farKey(f), { high: 60, text: lag }))));
