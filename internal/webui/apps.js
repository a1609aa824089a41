// Applications, with their releases and scheduled jobs, and then sites and services. The findings above have the causes.
// Invariant: only the leader's verdict says that something survives a machine.

/** @type {Object<string, string>} */
const appKinds = { static: "static files", php: "PHP", command: "command", compose: "Compose" };
/** @type {Object<string, string>} */
const runLooks = { ok: "ok", stopped: "muted" };

/** @param {any} release @param {number} live @returns {Node} */
const releaseRow = (release, live) => el("li", release.number === live ? "" : "muted",
  el("b", "", `${release.number}`), el("span", "", joined(when(release.time), release.note)), release.number === live && el("b", "ok", "live"));

/** @param {any} job @returns {Node} */
const jobRow = (job) => {
  const last = job.past?.[0], time = last?.began ?? last?.due;
  const [word, look] = job.running ? ["running", "ok"] : last ? [last.result, runLooks[last.result] ?? "degraded"] : ["not run yet", "muted"];
  return el("div", "row small", heading(job.name, word, look),
    el("p", "muted", el("code", "", job.schedule), " ", joined(job.running ? `since ${when(job.running.began)} on ${job.running.machine}` :
      time && `last ${when(time)}${last.machine ? ` on ${last.machine}` : ""}`, job.next && `next ${when(job.next)}`)));
};

/** @param {any} app @param {any} status @returns {Node} */
const application = (app, status) => {
  const verdict = status.applications.verdicts?.[app.name];
  const look = app.state === "down" ? "critical" : verdictLook(verdict);
  const troubled = (status.sites ?? []).filter((s) => app.sites?.includes(s.name) && needsPerson(s));
  const own = status.services?.find((s) => s.path === app.service);
  return el("div", "row", heading(app.name, app.state === "served" ? "runs" : app.state, `state ${look}`),
    aside([...app.sites ?? [], app.address].filter(Boolean).join(", "), ""),
    aside(joined(appKinds[app.kind], verdict?.copies?.text ?? joined(app.machines.length ? `on ${app.machines.join(", ")}` : "on no machine", own && standbys(own))),
      verdict?.copies?.exiting ? "degraded" : "muted"),
    own && serviceProblems(own),
    verdictText(verdict),
    own && handOver(own),
    ...troubled.map((s) => [el("h3", "", s.name), ...siteNotes(s)]),
    app.releases.length > 0 && [el("h3", "", "Releases"), el("ul", "releases small", app.releases.map((r) => releaseRow(r, verdict?.copies?.release || app.release)))],
    app.jobs && [el("h3", "", "Jobs"), ...app.jobs.map(jobRow)]);
};

/** @param {any} status @returns {any[]} the applications that have a card; the leader has put the worst first */
const carded = (status) => status.applications?.shown ?? [];

/** @param {any} status */
const applications = (status) => grid("applications", "Applications", carded(status).map((app) => application(app, status)),
  status.applications?.more > 0 && el("p", "muted small", `and ${count(status.applications.more, "other")}: `, el("code", "", "honeyant app ls")));

const shownServices = 12;

const gatewayWords = {
  served: "served by", unnamed: "not in DNS:", starting: "starting on", failing: "fails on",
  "no-certificate": "no certificate on", stopped: "no gateway on", down: "machine down:", unknown: "no report from",
};
/** @param {any} s a site @returns {boolean} */
const needsPerson = (s) => ["nowhere", "elsewhere"].includes(s.points) ||
  s.gateways.some((g) => g.state !== "served" || g.not_in_dns || g.certificate_expiring);

/** @param {any} s a site @returns {any[]} */
const siteNotes = (s) => {
  const on = (state) => s.gateways.filter((g) => state === (g.state === "served" && g.not_in_dns ? "unnamed" : g.state)).map((g) => g.name).join(", ");
  const until = s.gateways.map((g) => g.certificate_until).filter(Boolean).toSorted((a, b) => new Date(a) - new Date(b))[0];
  return [...Object.entries(gatewayWords).map(([state, words]) => aside(on(state) && `${words} ${on(state)}`, ["served", "unnamed", "unknown"].includes(state) ? "muted" : "degraded")),
    aside(["nowhere", "elsewhere"].includes(s.points) && `its name points ${s.points}`, "degraded"),
    aside(until && `certificate until ${when(until)}`, s.gateways.some((g) => g.certificate_expiring) || new Date(until) < new Date() ? "degraded" : "muted")];
};
const site = (s) => {
  const whole = s.can_lose_nodes > 0 && s.gateways.every((g) => g.state === "served");
  const look = s.state === "down" ? "critical" : s.state !== "served" ? "muted" : whole ? "ok" : "degraded";
  return el("div", "row", heading(s.name, s.state === "served" && !s.can_lose_nodes ? "served, no spare" : s.state, `state ${look}`), ...siteNotes(s));
};
// The leader has put the worst first. An application's sites are on its card.
const sites = (s) => {
  const taken = carded(s).flatMap((app) => app.sites ?? []);
  const shown = (s.sites ?? []).filter((one) => !taken.includes(one.name)).slice(0, shownServices);
  const more = (s.availability?.sites.total ?? 0) - taken.length - shown.length;
  grid("sites", "Sites", shown.map(site), more > 0 && el("p", "muted small", `and ${count(more, "other")}: `, el("code", "", "honeyant site ls")));
};

const problemWords = { forked: "forks", exits: "keeps exiting", hangs: "does not answer", unreached: "cut off", settings: "bad settings" };
const unattended = (s) => ["silent", "ended"].includes(s.state) && s.standby.length === 0;
const failure = (s) => s.problems?.find((p) => p.kind !== "killed");
/** @param {any} s a service @returns {string} */
const standbys = (s) => {
  const marked = (name) => Object.hasOwn(s.verdict?.standby_marks ?? {}, name) ? `${name} (${s.verdict.standby_marks[name]})` : name;
  return s.standby.length ? `standing by: ${s.standby.map(marked).join(", ")}` : "none stands by";
};
/** @param {any} s a service @returns {any[]} the findings above have the causes */
const serviceProblems = (s) => (s.problems ?? []).map((p) =>
  aside(joined(`${p.kind === "exits" ? count(p.count, "exit") : p.kind} on ${p.machines.join(", ")}`, when(p.at)), "degraded"));
/** @param {any} s a service @returns {any} */
const handOver = (s) => !s.copies && s.state === "running" && s.standby.length > 0 && offers.handOver(s);
const service = (s) => {
  const failing = failure(s);
  const look = unattended(s) ? "critical" : s.verdict || !failing ? verdictLook(s.verdict) : "degraded";
  return el("div", "row", heading(s.path, failing ? problemWords[failing.kind] ?? failing.kind : unattended(s) ? "does not run" : s.state, `state ${look}`),
    aside(s.copies ? s.verdict?.copies?.text : joined(s.name ? `on ${s.name}` : "on no machine", standbys(s))),
    serviceProblems(s),
    verdictText(s.verdict),
    handOver(s));
};
// An application's service is on its card.
const services = (status) => {
  const all = (status.services ?? []).filter((s) => !carded(status).some((app) => app.service === s.path));
  const needs = (s) => failure(s) ? 3 : unattended(s) ? 2 : s.problems || !s.verdict?.can_lose_nodes ? 1 : 0;
  grid("services", "Services", all.toSorted((a, b) => needs(b) - needs(a)).slice(0, shownServices).map(service),
    all.length > shownServices && el("p", "muted small", `and ${count(all.length - shownServices, "other")}: `, el("code", "", "honeyant service ls")));
};
