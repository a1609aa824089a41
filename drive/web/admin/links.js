// All users' links, by their makers. The page never has a link's address.
{
  const openLinks = 6; // more are folded
  const kinds = { file: "a file", folder: "a folder", collect: "collects files" };
  let links = [];

  /** @param {Object<string, any>} link @returns {HTMLElement} */
  const row = (link) => {
    const revoke = button("Revoke", "revokeLink", link.id);
    revoke.ariaLabel = `Revoke the link to ${link.path}`;
    return el("div", "row", el("div", "top", el("b", "", link.path), revoke),
      aside(joined(kinds[link.kind], link.password && "with a password", !link.ended && `until ${when(link.expires)}`, link.site.replace(/^https:\/\//, ""))),
      aside(link.ended, "degraded"));
  };

  addSection("shared");
  addQuestion({ method: "admin/links", every: 30, use: (all) => {
    links = all;
    const makers = [...new Set(all.map((l) => l.user))].toSorted().map((user) => {
      const own = all.filter((l) => l.user === user).reverse();
      const details = el("details", "", el("summary", "", `${user || "From the command line"}: ${count(own.length, "link")}`), own.map(row));
      details.open = all.length <= openLinks;
      return details;
    });
    show("shared", el("h2", "", "Shared links"), makers.length > 0 ? makers : el("p", "", "Nobody shares anything."));
  } });

  actions.revokeLink = (id) => {
    const link = links.find((l) => l.id === id);
    openForm({
      title: `Revoke the link to ${link.path}`, confirm: "Revoke",
      body: [el("p", "", "It stops working, and its running transfers end. The files stay.")],
      run: async () => { await act("link.revoke", { id, user: exact(link, "user"), path: exact(link, "path") }); },
    });
  };
}
