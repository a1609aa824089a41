// The earlier versions of a file or folder, in a panel. Old folders open in the same panel, and old
// files in the page's preview. Names go into the page as text.
{
  Object.assign(words, {
    versions: ["Versions", "Versionen", "バージョン"],
    versionsOf: ["Versions of %", "Versionen von %", "% のバージョン"],
    noVersions: [
      "There is no earlier version in the snapshots or the trash.",
      "In den Schnappschüssen und im Papierkorb gibt es keine frühere Version.",
      "スナップショットにもゴミ箱にも以前のバージョンはありません。",
    ],
    inSnapshot: ["snapshot %", "Schnappschuss %", "スナップショット %"],
    inTrashSince: ["in the trash since %", "im Papierkorb seit %", "% からゴミ箱内"],
    allVersions: ["All versions", "Alle Versionen", "すべてのバージョン"],
    restoreVersion: ["Restore", "Wiederherstellen", "復元"],
    restoring: ["Restoring…", "Wird wiederhergestellt…", "復元中…"],
    keptAs: ["The replaced file is now %.", "Die ersetzte Datei heißt jetzt %.", "置き換えられたファイルは % になりました。"],
    skippedLinks: ["Links and special files left out: %", "Ausgelassene Links und Spezialdateien: %", "除外したリンクと特殊ファイル: % 件"],
    keepsPresent: [
      "A restore keeps the present state too. A folder comes back as a copy.",
      "Beim Wiederherstellen bleibt auch der jetzige Stand erhalten. Ein Ordner kommt als Kopie zurück.",
      "復元しても現在の状態は残ります。フォルダはコピーとして戻ります。",
    ],
    firstItems: ["Only % items are shown.", "Nur % Einträge werden gezeigt.", "% 件のみ表示しています。"],
    tooLargeVersion: [
      "The folder has too many files. Open it, and take its parts.",
      "Der Ordner hat zu viele Dateien. Bitte öffnen und seine Teile einzeln nehmen.",
      "ファイルが多すぎます。フォルダを開いて、分けて操作してください。",
    ],
  });

  /**
   * @typedef {object} Version
   * @property {string} name
   * @property {string} address Of the file or folder in the drive.
   * @property {string} url Of this version.
   * @property {string} version Its ID.
   * @property {boolean} [folder]
   * @property {number} size
   * @property {number} time When it was last changed.
   * @property {number} kept When its snapshot was taken, or it was deleted.
   * @property {string} [snapshot]
   * @property {string} [state] The same for equal versions.
   */

  /** @type {(time: number) => string} */
  const moment = (time) => Math.abs(time) < 8.64e15 ? new Date(time).toLocaleString(language, { dateStyle: "medium", timeStyle: "medium" }) : "?";
  /** @type {(url: string, signal: AbortSignal) => Promise<any>} */
  const get = async (url, signal) => (await request(url, { signal })).json();
  /** @type {(entry: object, address: string) => Version} */
  const located = (entry, address) => ({ ...entry, address, url: `${address}?${new URLSearchParams({ drive: "version", version: entry.version })}` });
  /** @type {(path: string) => string} */
  const readable = (path) => visible(path.split("/").map(decode).join("/"));

  class Panel {
    /** @param {string} name @param {string} address */
    constructor(name, address) {
      const { dialog, body } = openPanel(say("versionsOf", visible(name)));
      Object.assign(this, { name, address, dialog, list: el("ul", {}), way: el("nav", { hidden: true }), status: el("p", { role: "status" }), outcome: el("p", { role: "alert" }) });
      dialog.classList.add("versions");
      dialog.addEventListener("close", () => this.loading.abort());
      dialog.addEventListener("keydown", (event) => this.press(event));
      body.append(this.outcome, this.way, this.list, this.status);
      this.enter([]);
    }

    /** Shows the last of the old folders, or the versions if there are none. @param {Version[]} folders */
    async enter(folders) {
      this.loading?.abort();
      const { signal } = this.loading = new AbortController();
      this.folders = folders;
      this.showWay();
      this.fill([]);
      this.status.textContent = say("loading");
      try {
        this.status.textContent = await (folders.length ? this.loadFolder(signal) : this.loadVersions(signal));
      } catch (e) {
        if (!signal.aborted) this.status.textContent = reason(e);
      }
    }

    /** @param {AbortSignal} signal @returns {Promise<string>} What to say below the list. */
    async loadVersions(signal) {
      const found = new Map();
      let partial = false;
      for (let before = "0"; before;) {
        const page = await get(`${this.address}?drive=versions&before=${before}`, signal);
        for (const e of page.entries) if (!found.has(e.state)) found.set(e.state, located({ ...e, name: this.name }, home() + page.path));
        partial ||= page.partial;
        before = page.next;
        this.fill([...found.values()].sort((a, b) => b.kept - a.kept));
      }
      return say(partial ? "partial" : found.size ? "keepsPresent" : "noVersions");
    }

    /** @param {AbortSignal} signal @returns {Promise<string>} What to say below the list. */
    async loadFolder(signal) {
      const { url, address } = this.folders.at(-1), { compare } = new Intl.Collator(language, { numeric: true });
      const { entries, more } = await get(url, signal);
      entries.sort((a, b) => !a.folder - !b.folder || compare(a.name, b.name));
      this.fill(entries.map((e) => located(e, `${address}/${e.url ?? encodeURIComponent(e.name)}`)));
      return say(more ? "firstItems" : "count", entries.length);
    }

    showWay() {
      const step = (text, depth) => el("button", { onclick: () => this.enter(this.folders.slice(0, depth)) }, text);
      const steps = this.folders.map((f, i) => step(i ? visible(f.name) : moment(f.kept), i + 1));
      this.way.hidden = !steps.length;
      this.way.replaceChildren(step(say("allVersions"), 0), ...steps.flatMap((button) => ["/", button]));
    }

    /** Keeps the rows that are there, and with them the focus. @param {Version[]} versions */
    fill(versions) {
      const rows = versions.length ? this.rows : new Map();
      let next = null;
      if (!versions.length) this.list.replaceChildren();
      for (const v of versions.toReversed()) {
        if (!rows.has(v)) rows.set(v, this.list.insertBefore(this.row(v), next));
        next = rows.get(v);
      }
      Object.assign(this, { versions, rows });
      if (!this.list.contains(document.activeElement) && !$("preview").open) (this.list.querySelector("a") ?? this.dialog.querySelector("button")).focus();
    }

    /** @param {Version} v @returns {HTMLElement} */
    row(v) {
      const inFolder = this.folders.length > 0;
      const title = inFolder ? visible(v.name) : moment(v.folder ? v.kept : v.time);
      const source = v.snapshot ? say("inSnapshot", visible(v.snapshot)) : say("inTrashSince", moment(v.kept));
      const facts = [!v.folder && bytes(v.size), inFolder ? moment(v.time) : source].filter(Boolean).join(" · ");
      const open = () => v.folder ? this.enter([...this.folders, v]) : preview(v, this.versions.filter((other) => !other.folder));
      const download = { className: "download", href: v.folder ? `${v.url}&zip` : v.url, download: v.folder ? `${v.name}.zip` : v.name };
      if (v.folder) download.onclick = plainClick(() => this.downloadFolder(v));
      return el("li", {},
        el("div", {}, el("a", { className: `name ${kindOf(v)}`, href: v.url, onclick: plainClick(open) }, title), el("small", {}, facts)),
        el("a", { ...download, ariaLabel: `${say("download")}: ${title}` }, say("download")),
        el("button", { className: "restore", ariaLabel: `${say("restoreVersion")}: ${title}`, onclick: () => this.restore(v) }, say("restoreVersion")));
    }

    /** @param {string} text @param {boolean} [failed] */
    tell(text, failed = false) {
      if (!this.dialog.open) return notify(text, { failed });
      this.outcome.className = failed ? "failed" : "";
      this.outcome.textContent = text;
      this.outcome.scrollIntoView({ block: "nearest" });
    }

    /** @param {Response} e */
    fail(e) { this.tell(e.status === 413 ? say("tooLargeVersion") : reason(e), true); }

    /** The page does not see the answer to a download, so it asks first. @param {Version} v */
    async downloadFolder(v) {
      try {
        await request(`${v.url}&zip&check`);
        el("a", { href: `${v.url}&zip`, download: `${v.name}.zip` }).click();
      } catch (e) {
        this.fail(e);
      }
    }

    /** @param {Version} v */
    async restore(v) {
      if (this.restoring) return;
      this.restoring = true;
      this.tell(say("restoring"));
      try {
        const { path, beside, skipped } = await call(v.address, { drive: "revert", version: v.version });
        this.tell([say("restoredAs", readable(path)), beside && say("keptAs", readable(beside)), skipped && say("skippedLinks", skipped)].filter(Boolean).join("\n"));
        load();
        if (this.dialog.open && !this.folders.length) this.enter([]);
      } catch (e) {
        this.fail(e);
      } finally {
        this.restoring = false;
      }
    }

    /** @param {KeyboardEvent} event */
    press(event) {
      const row = event.target.closest("li");
      const focus = (other) => (other ?? row ?? this.list).querySelector("a")?.focus();
      const act = {
        ArrowDown: () => focus(row?.nextElementSibling),
        ArrowUp: () => focus(row?.previousElementSibling),
        Backspace: () => this.folders.length && this.enter(this.folders.slice(0, -1)),
      }[event.key];
      if (!act || event.altKey || event.ctrlKey || event.metaKey) return;
      event.preventDefault();
      act();
    }
  }

  addTool({
    id: "versions",
    key: "v",
    offered: (list) => Boolean(visit.user) && !inTrash() && !place.snapshot && (list.length ? list.length === 1 && !list[0].read_only : canChange()),
    run: ([entry]) => entry ? new Panel(entry.name, entry.url) : new Panel($("path").lastChild.textContent, here()),
  });
}
