// An administrator adds users and changes their folders. Before he adds somebody, the form says all that they will reach.
// People type folders as the drive shows them, and the gateway gets paths from the colony's root.
{
  /** @typedef {{path: string, read_only?: boolean}} Folder */
  /** @typedef {{node: HTMLElement, read: function(Change): void}} FolderRow */
  /** @typedef {{name: string, give: Folder[], take: string[], quotas: {path: string, bytes: number}[]}} Change */

  const shownUsers = 12, GiB = 2 ** 30, groups = ["everybody", "anonymous"];
  let colony; // the newest list

  const foldersOf = (name) => colony.users.find((u) => u.name === name)?.folders ?? [];
  const driveTop = () => colony.drive.replace(/\/?$/, "/");
  const inDrive = (path) => `${path}/`.startsWith(driveTop());
  const place = (path) => path === "/" ? "the whole colony" : path === colony.drive ? "the whole drive" : inDrive(path) ? path.slice(driveTop().length) : mounted(path);
  const described = (f) => place(f.path) + (f.read_only ? " (read-only)" : "");
  const isPrivate = (f) => f.path.includes("{user}");
  const sharedFolders = () => groups.flatMap(foldersOf);

  /** @param {string} typed in the drive, or as a path of the mount @returns {string} from the colony's root */
  const fromRoot = (typed) => {
    const mount = mounted("/"), whole = `${typed}/`.startsWith(`${mount}/`) ? typed.slice(mount.length) : driveTop() + typed;
    return `/${whole.split("/").filter(Boolean).join("/")}`;
  };

  /** @param {string} name @param {Folder[]} folders @returns {Folder[]} with the private ones, if the name can be that of a directory */
  const resolved = (name, folders) => folders.filter((f) => !isPrivate(f) || !/^\.\.?$|\//.test(name))
    .map((f) => ({ ...f, path: f.path.replaceAll("{user}", () => name) }));

  const holds = (outer, inner) => `${inner}/`.startsWith(outer.replace(/\/?$/, "/"));

  /** @param {{name: string, only: string[], folders: Folder[]}} u @returns {string} */
  const reach = (u) => {
    if (colony.open) return u.only.map(place).join(", ") || "no drive";
    const given = (f) => u.only.some((drive) => holds(drive, f.path) || holds(f.path, drive));
    const all = [...resolved(u.name, foldersOf("everybody").filter(isPrivate)).filter(given), ...resolved(u.name, u.folders)];
    const shared = [...foldersOf("everybody").filter(given), ...foldersOf("anonymous")].some((f) => !isPrivate(f));
    return all.map(described).join(", ") || (shared ? "only the shared folders" : "no folder, so reaches nothing");
  };

  const userRow = (u) => el("div", "row", heading(u.name, u.admin ? "administrator" : "", "muted small"), aside(reach(u)),
    aside(u.invited_until ? `invited until ${when(u.invited_until)}` : !u.password && (u.keys ? "logs in only with keys" : "has no password")),
    el("p", "acts", !colony.open && button("Folders", "userFolders", u.name), button("Invite", u.admin ? "inviteAdmin" : "inviteUser", u.name),
      u.no_links ? button("Turn links on", "linksOn", u.name) : button("Turn links off", "linksOff", u.name),
      u.invited_until && button("Withdraw invitation", "withdrawInvitation", u.name), button("Remove", "removeUser", u.name)));

  const groupRows = () => [
    foldersOf("everybody").some(isPrivate) && el("div", "row", heading("Private to each user", ""), aside(foldersOf("everybody").filter(isPrivate).map(described).join(", "))),
    el("div", "row", heading("Shared with all users", ""), aside(foldersOf("everybody").filter((f) => !isPrivate(f)).map(described).join(", ") || "no folder"),
      el("p", "", button("Folders", "userFolders", "everybody"))),
    foldersOf("anonymous").length > 0 && el("div", "row", heading("Open without a login", ""), aside(foldersOf("anonymous").map(described).join(", "))),
  ];

  const showUsers = (answer) => {
    colony = answer;
    const rows = colony.users.filter((u) => !groups.includes(u.name)).map(userRow), more = rows.slice(shownUsers);
    list("users", "Users", rows.slice(0, shownUsers),
      more.length > 0 && el("details", "", el("summary", "", count(more.length, "more user")), more),
      colony.open ? aside("Users read and change all files of the drives that they were given.") : groupRows(),
      (colony.damaged ?? []).map((name) => el("p", "small critical", `The entry of ${name} is damaged: `, commandLine("honeyant", "user", "rm", "--", name))),
      el("p", "acts", button("Add a user", "addUser"), colony.open && button("Start using folders", "limitUsers")));
  };

  const select = (label, choices, value) => {
    const e = el("select", "", Object.entries(choices).map(([key, text]) => new Option(text, key)));
    e.value = value;
    return { input: e, node: el("label", "", label, e) };
  };

  /** @param {number} [limit] in bytes @returns {{node: HTMLElement, read: function(Change, string): void}} */
  const quotaField = (limit) => {
    const value = limit ? String(Number((limit / GiB).toPrecision(4))) : "";
    const node = field("Quota in GiB", "", { type: "number", min: 0, max: 1e6, step: "any", placeholder: "none", value });
    const read = (change, path) => {
      const typed = node.querySelector("input").value;
      if (typed !== value) change.quotas.push({ path, bytes: Math.ceil(typed * GiB) }); // an untouched one keeps its exact size
    };
    return { node, read };
  };

  const rights = { write: "read, write", read: "read only" };

  /** @returns {FolderRow} for a folder to be typed */
  const newFolderRow = () => {
    const name = field("Folder in the drive", "", { placeholder: "such as team/photos" }), access = select("Access", rights, "write"), quota = quotaField();
    quota.node.querySelector("input").placeholder = "as it is";
    const read = (change) => {
      const typed = name.querySelector("input").value.trim();
      if (!typed && quota.node.querySelector("input").value) throw new Error("A quota needs a folder.");
      if (!typed) return;
      change.give.push({ path: fromRoot(typed), read_only: access.input.value === "read" });
      quota.read(change, fromRoot(typed));
    };
    return { node: el("div", "folder-row", name, access.node, quota.node), read };
  };

  /** @param {Folder} folder @param {number | undefined} limit @param {boolean} hasQuota @returns {FolderRow} for one that the user has */
  const ownFolderRow = (folder, limit, hasQuota) => {
    const was = folder.read_only ? "read" : "write", here = inDrive(folder.path), quota = quotaField(limit);
    const access = select("Access", { ...here ? rights : { [was]: rights[was] }, none: "take away" }, was);
    const read = (change) => {
      if (access.input.value === "none") change.take.push(exact(folder, "path"));
      else if (access.input.value !== was) change.give.push({ path: exact(folder, "path"), read_only: access.input.value === "read" });
      quota.read(change, exact(folder, "path"));
    };
    return { node: el("div", "folder-row", el("b", "", place(folder.path)), access.node, here && hasQuota && quota.node), read };
  };

  /** @param {Folder} folder @param {number} [limit] @returns {FolderRow} for the private folder that each user has */
  const privateFolderRow = (folder, limit) => {
    const quota = quotaField(limit);
    return { node: el("div", "folder-row", el("b", "", `Private folder ${place(folder.path)}`), quota.node), read: (change) => quota.read(change, exact(folder, "path")) };
  };

  const privateFolders = () => foldersOf("everybody").filter((f) => isPrivate(f) && inDrive(f.path) && !f.read_only);

  /** @param {FolderRow[]} rows @returns {{nodes: Node[], read: function(string): Change}} with room for more folders */
  const folderEditor = (rows) => {
    const box = el("div", "fields", rows.map((row) => row.node)), more = Object.assign(el("button", "", "Another folder"), { type: "button" });
    const add = () => {
      rows.push(newFolderRow());
      box.append(rows.at(-1).node);
    };
    more.onclick = () => {
      add();
      box.lastChild.querySelector("input").focus();
    };
    add();
    const read = (name) => {
      const change = { name, give: [], take: [], quotas: [] };
      for (const row of rows) row.read(change);
      return change;
    };
    return { nodes: [box, el("p", "", more), aside("A missing folder is made. One that exists keeps its files. A quota belongs to the folder, and holds for all who use it.")], read };
  };

  const sharedNote = () => {
    const others = sharedFolders().filter((f) => !privateFolders().includes(f) && (inDrive(f.path) || holds(f.path, colony.drive)));
    return others.length > 0 && aside(`Like all users of this drive, they also reach: ${others.map(described).join(", ")}.`);
  };

  const invitation = (name, made) => [
    el("p", "", `Send ${name} this link. Whoever opens it can set their password, once, until ${when(made.expires)}.`),
    el("p", "", copyable(made.link)), aside("It is shown only now."),
  ];

  actions.addUser = () => {
    const everything = colony.open, editor = folderEditor(privateFolders().map((f) => privateFolderRow(f)));
    const warning = el("p", "degraded", "This user will read and change everything in this drive. ",
      "To give them only some folders, cancel, and choose “Start using folders” first.");
    openForm({
      title: "Add a user", confirm: "Add and invite",
      body: [field("Name, without spaces", "name", { required: true }), ...everything ? [warning] : [...editor.nodes, sharedNote()]],
      run: async (values) => {
        const change = editor.read(values.name.trim());
        if (!everything && !change.give.length && !sharedFolders().length) throw new Error("Give a folder, or this user reaches nothing.");
        return invitation(change.name, await act("user.add", everything ? { name: change.name, everything } : change));
      },
    });
  };

  actions.userFolders = async (name) => {
    const all = name === "everybody", title = all ? "Folders of all users" : `Folders of ${name}`;
    let limits;
    try {
      limits = await ask("admin/user.quotas");
    } catch (e) {
      return openForm({ title, body: [el("p", "critical", e.message)] });
    }
    const limit = (f) => limits[exact(f, "path").replaceAll("{user}", () => name)];
    const editor = folderEditor([...all ? [] : privateFolders().map((f) => privateFolderRow(f, limit(f))),
      ...foldersOf(name).map((f) => ownFolderRow(f, limit(f), !(all && isPrivate(f))))]);
    openForm({
      title, confirm: "Save",
      body: [...editor.nodes, all ? aside("home/{user} gives each user a private folder.") : sharedNote(), aside("Files stay when a folder is taken away.")],
      run: async () => { await act("user.folders", editor.read(name)); },
    });
  };

  /** @param {{name: string, dir: string, buckets: boolean, read_only: boolean}} site */
  const closing = (site) => el("p", "degraded", site.buckets
    ? [`Public buckets of ${site.name} close, until you run for each: `, ...commandLine("honeyant", "user", "folder", "anonymous", `${mounted(site.dir)}/BUCKET`)]
    : [`Visitors without a login lose ${site.name}, until you run: `, ...commandLine("honeyant", "user", "folder", "anonymous", mounted(site.dir), ...site.read_only ? ["--read-only"] : [])]);

  actions.limitUsers = () => openForm({
    title: "Start using folders", confirm: "Start",
    body: [el("p", "", "Users whom you add from now on reach only the folders that you give them, on all sites. Each present user gets their drives as folders, and so loses nothing."),
      ...(colony.public ?? []).map(closing)],
    run: async () => { await act("users.limit", {}); },
  });

  actions.inviteUser = (name) => openForm({
    title: `Invite ${name}`, confirm: "Make the link",
    body: [el("p", "", "At a new link, they choose a password. An earlier link ends. A password that they have works until then.")],
    run: async () => invitation(name, await act("user.invite", { name })),
  });

  actions.inviteAdmin = (name) => openForm({
    title: `Invite ${name}`,
    body: [el("p", "", "Only the command line invites an administrator:"), el("p", "", commandLine("honeyant", "user", "invite", "--", name))],
  });

  actions.withdrawInvitation = (name) => openForm({
    title: `Withdraw the invitation of ${name}`, confirm: "Withdraw", body: [el("p", "", "Its link stops working. The user stays.")],
    run: async () => { await act("user.withdraw", { name }); },
  });

  actions.linksOff = (name) => openForm({
    title: `Turn links off for ${name}`, confirm: "Turn off", body: [el("p", "", "They can make no links, and those that they have made stop working.")],
    run: async () => { await act("user.links", { name, allowed: false }); },
  });

  actions.linksOn = (name) => openForm({
    title: `Turn links on for ${name}`, confirm: "Turn on", body: [el("p", "", "Their earlier links work again, unless they have expired or were revoked.")],
    run: async () => { await act("user.links", { name, allowed: true }); },
  });

  actions.removeUser = (name) => openForm({
    title: `Remove ${name}`,
    body: [el("p", "", "Their password, keys, folders and links end for good, and their files stay. This cannot be undone, so run:"),
      el("p", "", commandLine("honeyant", "user", "rm", "--", name))],
  });

  addSection("users");
  addQuestion({ method: "admin/users", every: 20, use: showUsers });
}
