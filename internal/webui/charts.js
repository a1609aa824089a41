// Charts over time. Each covers what is known, from two minutes to a day.
const shortestSpan = 120, tickSteps = [1, 2, 5, 10, 15, 30, 60, 120, 180, 360, 720, 1440].map((minutes) => 60 * minutes);
const clock = (seconds) => new Date(1000 * seconds).toLocaleTimeString([], { hour: "2-digit", minute: "2-digit", hourCycle: "h23" });

// At most so many round local times between two moments, in seconds.
const ticks = (from, to, most) => {
  const step = tickSteps.find((s) => (to - from) / s < most) ?? 86400 * Math.ceil((to - from) / most / 86400);
  const zone = 60 * new Date(1000 * to).getTimezoneOffset(), all = [];
  for (let t = Math.ceil((from - zone) / step) * step + zone; t <= to; t += step) all.push(t);
  return all;
};

// Draws runs of [seconds, value] with gaps between them. The scale reaches from low to high at least.
const chart = (label, runs, { until, low = 0, high, text, mostTicks = 3 }) => {
  const values = runs.flat().map(([, v]) => v);
  if (values.length === 0) return "";
  const from = Math.min(runs[0][0][0], until - shortestSpan), peak = Math.max(...values), marks = ticks(from, until, mostTicks);
  const x = (t) => (100 * (t - from) / (until - from)).toFixed(2), y = (v) => (30 - 28 * (v - low) / (Math.max(high, peak) - low)).toFixed(1);
  const through = (run) => run.map(([t, v]) => `${x(t)},${y(v)}`).join("L");
  const told = `${label}: at most ${text(peak)} in ${lasting(until - from)}`;
  const mark = (t) => {
    const e = el("span", "", clock(t));
    e.style.left = `${x(t)}%`;
    e.style.transform = `translateX(-${x(t)}%)`; // stays within the chart at both ends
    return e;
  };
  return el("figure", "chart", el("figcaption", "", el("span", "", label), el("b", "", text(values.at(-1)))),
    svg("svg", { viewBox: "0 0 100 32", preserveAspectRatio: "none", role: "img" }, svg("title", {}, told),
      svg("path", { class: "grid", d: `M0,31H100${marks.map((t) => `M${x(t)},2V32`).join("")}` }),
      svg("path", { class: "area", d: runs.map((run) => `M${x(run[0][0])},31L${through(run)}V31Z`).join("") }),
      svg("path", { class: "line", d: runs.map((run) => `M${through(run)}`).join("") })),
    el("div", "axis", marks.map(mark)));
};

// A machine's day as charts. Each value is the mean of the step before it; -1 is a gap.
const dayCharts = (d) => {
  if (!d) return "";
  const until = Date.parse(d.until) / 1000, percent = { high: 100, text: (v) => `${Math.round(v)} %` }, pace = { high: 1e6, text: (v) => `${bytes(v)}/s` };
  const of = (label, values, scale) => {
    const runs = [];
    (values ?? []).forEach((v, i) => {
      const t = until - (values.length - 1 - i) * d.step_seconds;
      if (v < 0) return;
      if (!(values[i - 1] >= 0)) runs.push([[t - d.step_seconds, v]]);
      runs.at(-1).push([t, v]);
    });
    return chart(label, runs, { until, ...scale });
  };
  const all = [of("processor", d.cpu_percent, percent), of("memory", d.memory_percent, percent),
    of("network", d.network_bytes_per_second, pace), of("disk", d.disk_bytes_per_second, pace)].filter(Boolean);
  return all.length > 0 ? el("div", "lines", all) : aside("The charts begin in a few seconds.");
};

// What was seen since the page was opened. When 240 points are reached, every second one goes.
let past = [], latest, pastStep = 1;
const remember = (figures) => {
  latest = { at: Date.now() / 1000, ...figures };
  if (!(latest.at - past.at(-1)?.at < pastStep)) past.push(latest);
  if (past.length <= 240) return;
  past = past.filter((_, i) => i % 2 === 0);
  pastStep = (latest.at - past[0].at) / past.length;
};
const seen = (what) => [...past, latest].filter((p) => p[what] !== undefined).map((p) => [p.at, p[what]]);
const trend = (label, what, scale) => chart(label, [seen(what)], { until: latest.at, mostTicks: 5, ...scale });
