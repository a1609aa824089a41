// Shows a folder of pictures as a grid. It has the list's rows in another layout, so ticks, tools
// and keys work alike. Only thumbnails near the screen are fetched, a few at a time: one that is
// not made yet costs the gateway a decode.
const grid = (() => {
  Object.assign(words, { grid: ["Grid", "Raster", "グリッド"] });

  const maxLoading = 8, maxOriginal = 2e6;
  const hasThumbnail = /\.(3gp|avif|gif|hei[cf]|jpe?g|m4v|mkv|mov|mp4|png|web[mp])$/i, mayBeOwnThumbnail = /\.(avif|bmp|ico|svg|webp)$/i;
  const table = $("rows").parentElement;
  /** @type {Map<string, boolean>} what the user has chosen, by folder */
  const chosen = new Map();
  /** @type {WeakMap<Element, string[]>} the addresses that are left to try */
  const sources = new WeakMap();
  /** @type {Set<HTMLImageElement>} near the screen, and not asked for yet */
  const wanted = new Set();
  let loading = 0;

  const isPicture = (entry) => ["img", "video"].includes(kindOf(entry));
  const isGrid = () => table.classList.contains("grid");
  const folder = () => location.pathname;

  const nearScreen = new IntersectionObserver((changes) => {
    for (const { target, isIntersecting } of changes) {
      if (isIntersecting && target.isConnected) wanted.add(target);
      else wanted.delete(target);
    }
    loadNext();
  }, { rootMargin: "200px" });

  function loadNext() {
    for (const img of wanted) {
      if (loading === maxLoading) return;
      wanted.delete(img);
      nearScreen.unobserve(img);
      const source = sources.get(img).shift();
      if (!source) continue;
      loading++;
      img.src = source;
    }
  }

  /** @param {Event} event the load or error of a thumbnail */
  function settle({ type, target }) {
    loading--;
    if (type === "load") target.classList.add("ready");
    else if (target.isConnected) wanted.add(target);
    loadNext();
  }

  /** @param {Entry} entry */
  function thumbnail(entry) {
    const { name, url, size } = entry;
    const img = el("img", { className: "thumbnail", alt: "", onload: settle, onerror: settle });
    const made = hasThumbnail.test(name) ? [reduced(entry, "thumbnail")] : [];
    sources.set(img, mayBeOwnThumbnail.test(name) && size <= maxOriginal ? [...made, withState(entry, url)] : made);
    nearScreen.observe(img);
    return img;
  }

  /**
   * @param {number} from the first new row
   * @param {Entry[]} all of the folder; none makes it a list
   */
  function decorate(from, all) {
    if (from === 0) {
      nearScreen.disconnect();
      wanted.clear();
      const suits = all.length > 0 && (chosen.get(folder()) ?? all.filter(isPicture).length > all.length / 2);
      $("grid").ariaPressed = table.classList.toggle("grid", suits);
    }
    if (!isGrid()) return;
    for (const row of [...$("rows").rows].slice(from)) {
      const entry = shown[row.sectionRowIndex], link = row.querySelector(".name");
      link.title = link.textContent;
      link.replaceChildren(isPicture(entry) ? thumbnail(entry) : "", el("span", {}, link.textContent));
    }
  }

  // After looking through pictures, the grid is where the last one is.
  $("preview").addEventListener("close", () => {
    const i = shown.indexOf(previewed);
    if (!isGrid() || i < 0) return;
    addRows(Math.max(0, i + 1 - $("rows").rows.length));
    focusRow(i);
  });

  return { decorate, offered: (all) => isGrid() || all.some(isPicture), toggle: () => chosen.set(folder(), !isGrid()) };
})();
