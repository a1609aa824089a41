
// Links: "Share" makes one at once and copies it, and "My links" lists, extends and revokes them.
// Whoever changes an option in "Share" has the first link in the clipboard, and may take
// it for the guarded one. So the first change revokes that link.
{
  /**
   * @typedef {{id: string, url: string, path: string, kind: "file"|"folder"|"collect", expires: number, latest: number,
   *   follows: boolean, by_name: boolean,
   *   password: boolean, state: string, size?: number, files?: number, room?: {size: number, files: number}}} OwnLink
   */

  Object.assign(words, {
    share: ["Share", "Teilen", "共有"],
    shareOf: ["Share “%”", "„%“ teilen", "「%」を共有"],
    myLinks: ["My links", "Meine Links", "共有リンク"],
    linkAddress: ["Link", "Link", "リンク"],
    linkCopy: ["Copy", "Kopieren", "コピー"],
    linkCopied: ["The link is copied.", "Der Link ist kopiert.", "リンクをコピーしました。"],
    linkCopyByHand: ["Copy the marked link.", "Bitte den markierten Link kopieren.", "選択されたリンクをコピーしてください。"],
    linkUntil: ["It works until %.", "Er gilt bis %.", "有効期限は % です。"],
    linkChange: ["A change below revokes this link. You can then create a new one.", "Eine Änderung unten widerruft diesen Link. Danach können Sie einen neuen erstellen.", "下の設定を変えると、このリンクは取り消され、新しいリンクを作れます。"],
    linkWithdrawn: ["The earlier link is revoked.", "Der vorige Link ist widerrufen.", "前のリンクは取り消しました。"],
    linkRemains: ["The earlier link still works. Revoke it under “My links”.", "Der vorige Link gilt noch. Bitte unter „Meine Links“ widerrufen.", "前のリンクはまだ有効です。「共有リンク」で取り消してください。"],
    linkNone: ["The link is revoked, and no new one was created.", "Der Link ist widerrufen, und es wurde kein neuer erstellt.", "リンクは取り消され、新しいリンクは作成されていません。"],
    linkOthers: ["Your other links to this still work: %. See “My links”.", "Ihre anderen Links hierauf gelten weiter: %. Siehe „Meine Links“.", "この項目へのほかのリンク % 件も有効です。「共有リンク」を確認してください。"],
    linkKind: ["Visitors can", "Besucher können", "訪問者ができること"],
    linkReads: ["View and download", "Ansehen und herunterladen", "閲覧とダウンロード"],
    linkCollects: ["Send files", "Dateien senden", "ファイルの送信"],
    linkDays: ["Valid for (days)", "Gültig für (Tage)", "有効期間(日)"],
    linkPassword: ["Password (optional)", "Passwort (optional)", "パスワード(任意)"],
    linkSize: ["At most (GB)", "Höchstens (GB)", "合計の上限(GB)"],
    linkFiles: ["At most (files)", "Höchstens (Dateien)", "ファイル数の上限"],
    linkMake: ["Create link", "Link erstellen", "リンクを作成"],
    linkByName: ["Also show later files of this name (for Office and Vim)", "Auch spätere Dateien dieses Namens zeigen (für Office und Vim)", "同じ名前の新しいファイルも表示する(Office、Vim 用)"],
    linkGoesByName: ["also later files of this name", "auch spätere Dateien dieses Namens", "同名の新しいファイルも対象"],
    linkFollow: ["Share any file of this name", "Jede Datei dieses Namens teilen", "この名前のファイルを常に共有"],
    linkExtend: ["+% days", "+% Tage", "+% 日"],
    linkRevoke: ["Revoke", "Widerrufen", "取り消す"],
    linkRevoked: ["Revoked: %", "Widerrufen: %", "取り消しました: %"],
    linksNone: ["You have no links. Tick a file or folder, and choose “Share”.", "Sie haben keine Links. Dazu eine Datei oder einen Ordner auswählen und „Teilen“ wählen.", "リンクはありません。ファイルかフォルダを選んで「共有」を押してください。"],
    linkEnds: ["until %", "bis %", "% まで"],
    linkGuarded: ["with password", "mit Passwort", "パスワードあり"],
    linkTakesFiles: ["collects files: %", "sammelt Dateien: %", "ファイル受付: %"],
    linksTooMany: ["There are too many links. Revoke one first.", "Es gibt zu viele Links. Bitte zuerst einen widerrufen.", "リンクが多すぎます。先にどれかを取り消してください。"],
    linkInvalid: ["This cannot be shared with these settings.", "Mit diesen Einstellungen lässt sich das nicht teilen.", "この設定では共有できません。"],
    linkLongPassword: ["A password may have 72 bytes.", "Ein Passwort darf 72 Bytes haben.", "パスワードは 72 バイトまでです。"],
    "link-gone": ["Ended: deleted or moved", "Beendet: gelöscht oder verschoben", "終了: 削除または移動されました"],
    "link-replaced": ["Ended: another file has the name", "Beendet: eine andere Datei hat den Namen", "終了: 別のファイルがその名前を使っています"],
    "link-off": ["Ended: an administrator has turned your links off", "Beendet: Ihre Links wurden abgeschaltet", "終了: 管理者がリンクを無効にしました"],
    "link-private": ["Ended: moved into a private folder", "Beendet: in einen privaten Ordner verschoben", "終了: 個人フォルダに移動されました"],
    "link-served": ["Ended: a website publishes the folder", "Beendet: eine Website veröffentlicht den Ordner", "終了: ウェブサイトがこのフォルダを公開しています"],
    "link-no-right": ["Ended: you no longer have the folder", "Beendet: Sie haben den Ordner nicht mehr", "終了: フォルダの権限がなくなりました"],
  });

  const extraDays = 30;
  let allowed = true, asked = false;

  const hasLinks = () => Boolean(visit.colony && visit.user);
  const dateOf = (link) => new Date(link.expires).toLocaleString(language, { dateStyle: "medium", timeStyle: "short" });
  const refusal = (e) => say({ 400: "linkInvalid", 409: "linksTooMany" }[e.status] ?? e.status);

  /** @param {OwnLink} link */
  const revoke = (link) => call(home(), { drive: "unshare", id: link.id }).catch((e) => {
    if (e.status !== 404) throw e;
  });

  /**
   * Browsers may refuse the clipboard. The field is then marked for the user's own keys.
   * @param {HTMLInputElement} field
   * @returns {Promise<string>} what to tell the user
   */
  const copy = async (field) => {
    try {
      await navigator.clipboard.writeText(field.value);
      return say("linkCopied");
    } catch {
      field.hidden = false;
      field.focus();
      field.select();
      return say("linkCopyByHand");
    }
  };

  /**
   * @param {{folder?: boolean, read_only?: boolean}} entry
   * @returns {HTMLFormElement}
   */
  const optionsForm = ({ folder, read_only }) => {
    const labelled = (word, input, className = "") => el("label", { className }, el("span", {}, say(word)), input);
    const number = (id, value, min, max, step) => el("input", { id, type: "number", value, min, max, step, required: true });
    const kind = el("select", { id: "link-kind" }, el("option", { value: "read" }, say("linkReads")), el("option", { value: "collect" }, say("linkCollects")));
    return el("form", {},
      Object.assign(labelled("linkKind", kind, "wide"), { hidden: !folder || Boolean(read_only) }),
      labelled("linkSize", number("link-size", 1, 0.001, 1e6, "any"), "limit"),
      labelled("linkFiles", number("link-files", 100, 1, 10_000, 1), "limit"),
      labelled("linkDays", number("link-days", 7, 1, 3650, 1)),
      labelled("linkPassword", el("input", { id: "link-password", autocomplete: "off", autocapitalize: "off", spellcheck: false })),
      el("label", { className: "wide tick", hidden: Boolean(folder) }, el("input", { id: "link-by-name", type: "checkbox" }), el("span", {}, say("linkByName"))),
      el("button", { id: "link-make", className: "main wide", hidden: true }, say("linkMake")));
  };

  /** @param {{name: string, url: string, folder?: boolean}} entry */
  const share = (entry) => {
    const { dialog, body } = openPanel(say("shareOf", visible(entry.name))), form = optionsForm(entry);
    const status = el("p", { role: "status" }, say("loading")), hint = el("p", { className: "hint" }, say("linkChange"));
    const address = el("input", { id: "link-url", readOnly: true, ariaLabel: say("linkAddress"), onfocus: () => address.select() });
    const again = el("button", { className: "main", onclick: () => announce() }, say("linkCopy"));
    const result = el("div", { className: "address" }, address, again), fields = form.elements;
    /** @type {OwnLink|undefined} */
    let link;
    let withdrawing = Promise.resolve(), remains = false, withdrawn = false;

    // A password on this link does not guard the others.
    const others = el("p", { className: "failed", hidden: true });
    const countOthers = async ({ id, path }) => {
      const { links } = await call(home(), { drive: "links" }).catch(() => ({ links: [] }));
      const { length } = links.filter((l) => l.id !== id && l.path === path && l.state === "working");
      Object.assign(others, { hidden: !length, textContent: say("linkOthers", length) });
    };

    const tell = (text, failed = false) => {
      status.textContent = remains ? `${text} ${say("linkRemains")}`.trim() : text;
      status.className = failed || remains ? "failed" : "";
    };
    const announce = async () => {
      const until = say("linkUntil", dateOf(link)), copied = await copy(address);
      if (link) tell(`${copied} ${until}`);
    };
    const collects = () => fields["link-kind"].value === "collect";
    const draw = (busy) => {
      for (const field of fields) field.disabled = busy;
      for (const label of form.querySelectorAll(".limit")) {
        label.hidden = !collects();
        label.control.disabled = busy || !collects();
      }
      result.hidden = hint.hidden = !link;
      fields["link-make"].hidden = busy || Boolean(link);
    };
    const make = async () => {
      const limits = collects() && { collect: true, size: Math.round(fields["link-size"].value * 1e9), files: Number(fields["link-files"].value) };
      const options = { days: Number(fields["link-days"].value), password: fields["link-password"].value, ...limits };
      if (fields["link-by-name"].checked) options.by_name = true;
      withdrawn = false;
      draw(true);
      await withdrawing;
      try {
        link = await (await request(`${entry.url}?drive=share`, { method: "POST", headers: { "X-Drive": "1" }, body: JSON.stringify(options) })).json();
      } catch (e) {
        draw(false);
        fields["link-make"].focus();
        return tell(refusal(e), true);
      }
      address.value = link.url;
      countOthers(link);
      draw(false);
      again.focus();
      await announce();
    };

    form.oninput = () => {
      const password = fields["link-password"], earlier = link;
      password.setCustomValidity(new Blob([password.value]).size > 72 ? say("linkLongPassword") : "");
      link = undefined;
      address.value = "";
      draw(false);
      if (!earlier) return;
      withdrawn = true;
      withdrawing = revoke(earlier).then(() => tell(say("linkWithdrawn")), () => {
        remains = true;
        tell("");
        if (!dialog.open) notify(say("linkRemains"), { failed: true });
      });
    };
    form.onsubmit = (event) => {
      event.preventDefault();
      if (!link) make();
    };
    dialog.addEventListener("close", async () => {
      await withdrawing;
      if (withdrawn && !remains) notify(say("linkNone"), { failed: true });
    });
    dialog.classList.add("share");
    body.append(result, status, others, hint, form);
    make();
  };

  /**
   * @param {OwnLink} link
   * @returns {string}
   */
  const facts = (link) => {
    const part = (all, left, text) => link.room ? `${text(all - left)}/${text(all)}` : text(all);
    const taken = () => `${part(link.files, link.room?.files, (n) => n.toLocaleString(language))}, ${part(link.size, link.room?.size, bytes)}`;
    return [say("linkEnds", dateOf(link)), link.password && say("linkGuarded"), link.by_name && say("linkGoesByName"),
      link.kind === "collect" && say("linkTakesFiles", taken())].filter(Boolean).join(" · ");
  };

  /**
   * @param {OwnLink} link
   * @param {(text: string, failed?: boolean) => void} tell
   * @returns {HTMLLIElement}
   */
  const linkRow = (link, tell) => {
    const name = visible(link.path) || say("files"), ended = `link-${link.state}` in words;
    const address = el("input", { readOnly: true, hidden: true, value: link.url, ariaLabel: say("linkAddress") });
    const remove = async () => {
      try {
        await revoke(link);
      } catch (e) {
        return tell(refusal(e), true);
      }
      ((row.nextElementSibling ?? row.previousElementSibling)?.querySelector(".revoke") ?? row.closest("dialog").querySelector("button")).focus();
      row.remove();
      tell(say("linkRevoked", name));
    };
    const change = async (query, changed) => {
      try {
        await call(home(), { drive: "extend", id: link.id, ...query });
      } catch (e) {
        return tell(refusal(e), true);
      }
      const now = { ...link, ...changed }, next = linkRow(now, tell);
      row.replaceWith(next);
      next.querySelector(".copy").focus();
      tell(`${name}: ${facts(now)}`);
    };
    const until = link.expires + extraDays * 86_400_000;
    const extend = () => change({ until }, { expires: until }), follow = () => change({ by_name: true }, { by_name: true, state: "working" });
    const mayFollow = link.state === "replaced" && link.kind === "file" && link.follows && !link.by_name;
    const row = el("li", {},
      el("div", {},
        el("span", { className: `name ${kindOf({ name, folder: link.kind !== "file" })}` }, name),
        el("span", { className: ended ? "hint failed" : "hint" }, ended ? say(`link-${link.state}`) : facts(link))),
      el("button", { className: "copy", hidden: ended, onclick: async () => tell(await copy(address)) }, say("linkCopy")),
      el("button", { className: "extend", hidden: ended || !(until <= link.latest), onclick: extend }, say("linkExtend", extraDays)),
      el("button", { className: "follow", hidden: !mayFollow, onclick: follow }, say("linkFollow")),
      el("button", { className: "revoke", onclick: remove }, say("linkRevoke")),
      address);
    return row;
  };

  const listLinks = async () => {
    const { dialog, body } = openPanel(say("myLinks")), status = el("p", { role: "status" }, say("loading"));
    const tell = (text, failed = false) => Object.assign(status, { textContent: text, className: failed ? "failed" : "" });
    dialog.classList.add("links");
    body.append(status);
    try {
      const { links } = await call(home(), { drive: "links" });
      tell(links.length ? say("count", links.length) : say("linksNone"));
      body.append(el("ul", {}, ...links.reverse().map((link) => linkRow(link, tell))));
    } catch (e) {
      tell(refusal(e), true);
    }
  };

  // It is not part of the list, which must not wait for the colony's leader.
  afterRows.push(async () => {
    if (asked || !hasLinks()) return;
    asked = true;
    ({ allowed } = await call(home(), { drive: "sharing" }).catch(() => ({ allowed })));
    showTools();
  });

  addTool({ id: "share", key: "s", offered: (list) => hasLinks() && allowed && list.length === 1 && !inTrash() && !place.snapshot, run: ([entry]) => share(entry) });
  addMenu({ id: "myLinks", offered: hasLinks, run: listLinks });
}
