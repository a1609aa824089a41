// Where the data is: space, buckets, quotas, the trash and exports.
const space = (s) => {
  const { used, available, capacity, files = 0, trash: deleted = 0, snapshots: kept = 0, waste = 0 } = s.bytes, c = s.chunks, low = Math.min(...seen("used").map(([, v]) => v));
  show("space", el("h2", "", "Space"),
    el("p", "top", el("b", "", bytes(used), " used"), el("span", "", `${bytes(available)} available`)),
    bar(used, used + available),
    aside(`of ${bytes(capacity)}, after compression, counting each file once`),
    aside(files + kept + waste > 0 && `Before compression: files ${bytes(files)}, trash ${bytes(deleted)}, snapshots ${bytes(kept)}, waste ${bytes(waste)}. Small files are kept in the metadata, and not counted.`),
    past.some((p) => bytes(p.used) !== bytes(used)) && trend("used", "used", { low, high: low + Math.max(1, capacity / 1000), text: bytes }),
    el("p", c.under_replicated || c.lost ? "degraded" : "", `${count(c.total, "chunk")}, ${c.under_replicated || "none"} short of copies${c.lost ? `, ${c.lost} unreadable now` : ""}`),
    past.some((p) => p.short !== latest.short) && trend("short of copies", "short", { high: 1, text: (n) => count(n, "chunk") }));
};

const billed = (b, writes) => `This month ${count(b.usage.writes, writes)}, ${count(b.usage.reads, "read")}, ${bytes(b.usage.downloaded_bytes)} downloaded` +
  (b.cost ? `: about ${money(b.cost.total)}` : "") +
  (b.projected_cost ? `; a month at this pace: ${money(b.projected_cost.total)}` : "");

const buckets = (s) => list("buckets", "Buckets", (s.buckets ?? []).map((b) => el("div", "row",
  heading(b.name, `${bytes(b.stored_bytes)} stored${b.pending_bytes > 0 ? `, ${bytes(b.pending_bytes)} to upload` : ""}`),
  aside(joined(b.url, b.endpoint, b.encrypted ? "encrypted" : "not encrypted", b.trial && "read-only trial", b.moving_from && `moving from ${b.moving_from}`,
    b.backup_age_seconds === undefined ? "no backup yet" : `backup ${lasting(b.backup_age_seconds)} old`)),
  aside(b.holdings && `It holds ${bytes(b.holdings.bytes)} with backups, the past and old versions.` +
    (b.holdings.churn ? ` Most is replaced in ${b.holdings.churn.path}.` : "")),
  aside(billed(b, "write")),
  aside(b.keeps_versions && "It keeps old versions, so deletions free no space.", "degraded"),
  aside(b.problem, "degraded"))));

// Usage is counted by bucket, and outlasts a link as the bill does.
const linked = (s) => list("linked", "Linked buckets", [
  ...known.links.map((l) => el("div", "row", heading(l.path, l.url), aside(joined(l.endpoint, "read-only", `refreshed after ${lasting(l.refresh_seconds)}`)))),
  ...(s.linked_buckets ?? []).map((l) => el("div", "row", aside(`${l.name}. ${billed(l, "listing")}`)))]);

const quotas = (c) => list("quotas", "Quotas", c.quotas.map((q) => {
  const share = (used, limit) => limit && used / limit, full = Math.max(share(q.used_bytes, q.limit_bytes), share(q.used_files, q.limit_files));
  return el("div", "row", heading(q.path, full >= 1 ? "full" : `${Math.floor(100 * full)} %`, full > 0.9 ? "critical" : ""), bar(full, 1),
    aside(joined(bytes(q.used_bytes) + (q.limit_bytes ? ` of ${bytes(q.limit_bytes)}` : ""),
      q.limit_files ? `${q.used_files.toLocaleString("en")} of ${count(q.limit_files, "file")}` : count(q.used_files, "file"), q.counting && "still counting")));
}), c.more_quotas > 0 && el("p", "muted small", `and ${count(c.more_quotas, "emptier one")}: `, el("code", "", "honeyant quota ls")));

const trash = (t) => list("trash", "Trash", t ? [t.files ? heading(count(t.files, "deleted file"), bytes(t.bytes)) : el("p", "", "Empty.")] : [],
  t?.files > 0 && el("p", "muted small", el("code", "", "honeyant trash ls"), " lists them."),
  aside(t?.evicted && `Files last left it early on ${when(t.evicted)}.`),
  t?.files > 0 && commandList("Empty it for good", [["honeyant", "trash", "empty"]]));

// This machine's exports come with the status, also from an older daemon.
const exported = (s) => list("exports", "Exports", s.nodes.flatMap((n) => ((n.id === s.self ? s.exports : known.exports[n.id]) ?? []).map((e) => el("div", "row",
  heading(e.path, `${e.protocol.toUpperCase()} on ${n.name}`),
  aside(joined(`to ${e.to.join(", ")}`, e.read_only && "read-only", e.tls_cert && "TLS only", e.no_root_squash && "no root squash", e.clients && `clients: ${e.clients.join(", ")}`)),
  e.problem ? aside(e.problem, "degraded") : el("p", "small", ...copyable(e.linux ?? e.windows ?? ""))))));

const holders = { docker: "Docker", csi: "Kubernetes", run: "honeyant run" };
const volumes = (all) => grid("volumes", "Volumes", all.shown.map((v) => el("div", "row",
  v.removing ? heading(v.name, "partly removed", "degraded") : v.owner ? heading(v.name, `on ${v.owner}`) : heading(v.name, v.shared ? "shared" : "no owner", "muted"),
  v.size_bytes > 0 && bar(v.used_bytes ?? 0, v.size_bytes),
  aside(joined(v.size_bytes ? `${bytes(v.used_bytes ?? 0)} of ${bytes(v.size_bytes)}` : "no size limit", Object.hasOwn(holders, v.holder) ? holders[v.holder] : v.holder)))),
all.more > 0 && aside(`and ${count(all.more, "other")}`));
