// Searches all of the user's folders by name, and shows each hit as it comes. Closing the panel,
// Stop or a new search ends the request, and with it the gateway's walk.
{
  Object.assign(words, {
    search: ["Search", "Suchen", "検索"],
    searchAll: ["Search all folders", "Alle Ordner durchsuchen", "すべてのフォルダを検索"],
    searchStop: ["Stop", "Anhalten", "停止"],
    searchHits: ["Found: %", "Gefunden: %", "% 件見つかりました"],
    searchSeen: ["Names searched: %…", "Durchsuchte Namen: %…", "% 件を検索済み…"],
    searchStopped: ["Stopped.", "Angehalten.", "停止しました。"],
    searchMore: ["There are more. Add a word.", "Es gibt weitere. Bitte ein Wort ergänzen.", "ほかにもあります。語を追加してください。"],
    searchPartial: ["Some folders could not be read.", "Einige Ordner waren nicht lesbar.", "一部のフォルダを読めませんでした。"],
  });

  /**
   * Yields the values of a response that has one on each line.
   * @param {Response} response
   */
  async function* jsonLines(response) {
    const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
    let rest = "";
    for (let part = await reader.read(); !part.done; part = await reader.read()) {
      const lines = (rest + part.value).split("\n");
      rest = lines.pop();
      yield* lines.map((line) => JSON.parse(line));
    }
  }

  /** @param {string} text is searched for at once, unless it is empty */
  function openSearch(text) {
    const { dialog, body } = openPanel(say("searchAll"));
    const input = el("input", { id: "search-text", enterKeyHint: "search", value: text, ariaLabel: say("name"), required: true, maxLength: 80, autocomplete: "off", autocapitalize: "off" });
    const stop = el("button", { id: "search-stop", type: "button", disabled: true, onclick: () => running.abort() }, say("searchStop"));
    const form = el("form", {}, input, el("button", { className: "main" }, say("search")), stop);
    const state = el("p", { id: "search-state", role: "status" }), list = el("ul", {});
    let running, files;

    const leave = (url) => plainClick(() => {
      dialog.close();
      go(url);
    });

    /** @param {{name: string, url: string, size: number, folder?: boolean}} hit with its path */
    function addHit(hit) {
      const parents = hit.name.split("/"), entry = { ...hit, name: parents.pop(), url: home() + hit.url };
      const place = entry.url.replace(/[^/]*$/, ""), href = entry.url + (entry.folder ? "/" : "");
      const onclick = entry.folder ? leave(href) : plainClick(() => preview(entry, files));
      if (!entry.folder) files.push(entry);
      list.append(el("li", {},
        el("a", { className: `name ${kindOf(entry)}`, href, onclick }, visible(entry.name)),
        el("a", { className: "place", href: place, onclick: leave(place) }, [say("files"), ...parents.map(visible)].join(" / "))));
    }

    async function search() {
      running?.abort();
      const mine = new AbortController();
      const tell = (...notes) => state.textContent = [say("searchHits", list.childElementCount), ...notes].filter(Boolean).join(" · ");
      running = mine;
      files = [];
      list.replaceChildren();
      stop.disabled = false;
      tell(say("searchSeen", 0));
      let notes = [say("failed")]; // unless the last line comes
      try {
        const response = await request(`${home()}?${new URLSearchParams({ drive: "search", text: input.value })}`, { signal: mine.signal });
        for await (const { hit, seen, done, more, partial } of jsonLines(response)) {
          mine.signal.throwIfAborted();
          if (hit) addHit(hit);
          if (done) notes = [more && say("searchMore"), partial && say("searchPartial")];
          tell(say("searchSeen", seen));
        }
      } catch (e) {
        notes = [mine.signal.aborted ? say("searchStopped") : reason(e)];
      }
      if (running !== mine) return;
      if (document.activeElement === stop) input.focus();
      stop.disabled = true;
      tell(...notes);
    }

    form.onsubmit = (event) => {
      event.preventDefault();
      if (input.value.trim()) search();
    };
    dialog.onkeydown = (event) => {
      const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
      if (!step || event.isComposing) return;
      event.preventDefault();
      const stops = [input, ...list.querySelectorAll(".name")];
      const from = stops.indexOf(event.target.closest("li")?.firstChild ?? input);
      stops[from + step]?.focus();
    };
    dialog.addEventListener("close", () => running?.abort());
    dialog.classList.add("search");
    body.append(form, state, list);
    input.focus();
    if (text.trim()) search();
  }

  const offered = () => "user" in visit && !inTrash();
  addFinder({ id: "search", key: "f", offered, run: () => openSearch($("filter").value) });
  $("filter").addEventListener("keydown", (event) => {
    if (event.key !== "Enter" || event.isComposing || !offered()) return;
    event.preventDefault();
    openSearch($("filter").value);
  });
}
