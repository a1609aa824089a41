// What runs on the colony: the services of honeyant run, and the volumes of containers.
const shownServices = 12;
const grid = (id, title, rows, ...after) => list(id, title, rows.length ? [el("div", "pairs", rows)] : [], ...after);

const failure = (s) => s.problems?.find((p) => p.kind !== "killed");
// The findings above have the causes.
const service = (s) => {
  const failing = failure(s);
  const look = failing || s.state === "silent" ? "degraded" : s.state === "running" ? "ok" : "muted";
  return el("div", "row", heading(s.path, failing ? (failing.kind === "forked" ? "forks" : "keeps exiting") : s.state, `state ${look}`),
    aside(joined(s.name ? `on ${s.name}` : "on no machine", s.standby.length ? `standing by: ${s.standby.join(", ")}` : "none stands by")),
    (s.problems ?? []).map((p) => aside(joined(`${p.kind === "exits" ? count(p.count, "exit") : p.kind} on ${p.machines.join(", ")}`, when(p.at)), "degraded")));
};
const services = (all = []) => {
  const needs = (s) => failure(s) ? 2 : s.problems ? 1 : 0;
  grid("services", "Services", all.toSorted((a, b) => needs(b) - needs(a)).slice(0, shownServices).map(service),
    all.length > shownServices && el("p", "muted small", `and ${count(all.length - shownServices, "other")}: `, el("code", "", "honeyant service ls")));
};

const holders = { docker: "Docker", csi: "Kubernetes", run: "honeyant run" };
const volumes = (all) => grid("volumes", "Volumes", all.shown.map((v) => el("div", "row",
  v.removing ? heading(v.name, "partly removed", "degraded") : v.owner ? heading(v.name, `on ${v.owner}`) : heading(v.name, v.shared ? "shared" : "no owner", "muted"),
  v.size_bytes > 0 && bar(v.used_bytes ?? 0, v.size_bytes),
  aside(joined(v.size_bytes ? `${bytes(v.used_bytes ?? 0)} of ${bytes(v.size_bytes)}` : "no size limit", Object.hasOwn(holders, v.holder) ? holders[v.holder] : v.holder)))),
all.more > 0 && aside(`and ${count(all.more, "other")}`));
