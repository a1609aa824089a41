// Elements, and numbers as people read them.
"use strict";
const $ = (id) => document.getElementById(id);

// All texts go in as texts, never as HTML.
const el = (tag, look, ...inside) => {
  const e = document.createElement(tag);
  if (look) e.className = look;
  e.append(...inside.flat().filter((x) => x !== "" && x != null && x !== false));
  return e;
};
const svg = (tag, attributes, ...inside) => {
  const e = document.createElementNS("http://www.w3.org/2000/svg", tag);
  for (const [name, value] of Object.entries(attributes)) e.setAttribute(name, value);
  e.append(...inside);
  return e;
};
const alike = (a, b) => a.nodeName === b.nodeName && a.attributes.length === b.attributes.length &&
  [...a.attributes].every(({ name, value }) => b.getAttribute(name) === value);
// Replaces only what has changed, so that a selected text stays selected and nothing is read aloud twice.
const renew = (box, fresh) => {
  fresh.forEach((e, i) => {
    const old = box.childNodes[i];
    if (old?.nodeName === "DETAILS" && e.nodeName === "DETAILS") e.open = old.open; // as its reader left it
    if (!old) box.append(e);
    else if (old.isEqualNode(e)) return;
    else if (e.firstChild && alike(old, e)) renew(old, [...e.childNodes]);
    else old.replaceWith(e);
  });
  while (box.childNodes.length > fresh.length) box.lastChild.remove();
};
const show = (id, ...fresh) => renew($(id), fresh.flat(2).filter(Boolean));

const bytes = (n) => {
  let unit = 0;
  for (; n >= 1024 && unit < 5; unit++) n /= 1024;
  return `${unit && n < 10 ? n.toFixed(1) : Math.round(n)} ${["B", "KiB", "MiB", "GiB", "TiB", "PiB"][unit]}`;
};
const lasting = (seconds) => {
  for (const [size, name] of [[86400, "day"], [3600, "hour"], [60, "minute"]]) {
    const n = Math.floor(seconds / size);
    if (n) return `${n} ${name}${n > 1 ? "s" : ""}`;
  }
  return `${Math.round(seconds)} s`;
};
const count = (n, one) => `${n.toLocaleString("en")} ${one}${n === 1 ? "" : "s"}`;
const when = (time) => {
  const date = new Date(time), year = date.getFullYear() === new Date().getFullYear() ? undefined : "numeric";
  return date.toLocaleString([], { year, month: "short", day: "numeric", hour: "numeric", minute: "2-digit" });
};
const bar = (part, whole) => {
  const fill = el("i");
  fill.style.width = `${Math.min(100, 100 * part / (whole || 1)).toFixed(1)}%`;
  return el("div", part > 0.9 * whole ? "bar full" : "bar", part > 0 && fill);
};
const money = (m) => new Intl.NumberFormat("en", { style: "currency", currency: m.currency, currencyDisplay: "narrowSymbol" }).format(m.amount);
const joined = (...parts) => parts.filter(Boolean).join(" · ");
const heading = (name, figure, look = "") => el("div", "top", el("b", "", name), el("span", look, figure));
const aside = (text, look = "muted") => text && el("p", `small ${look}`, text);
// The leader's judgment, in its own words. An older leader has none, and then nothing is shown as safe.
const verdictLook = (v) => v?.can_lose_nodes > 0 ? "ok" : { served: "degraded", down: "critical" }[v?.state] ?? "muted";
const verdictText = (v) => aside(v?.text, v?.can_lose_nodes > 0 ? "muted" : verdictLook(v));
// A section without rows stays empty, which hides it.
const list = (id, title, rows, ...after) => show(id, rows.length > 0 && [el("h2", "", title), rows, ...after]);
const grid = (id, title, rows, ...after) => list(id, title, rows.length ? [el("div", "pairs", rows)] : [], ...after);
