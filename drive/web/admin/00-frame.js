// What an administrator's page has besides the dashboard's: sections, forms and acts. The gateway decides who may act, not this.

/** @param {string} id of a new section, in the second column */
const addSection = (id) => {
  const section = el("section");
  section.id = id;
  $("events").before(section);
  leaderSections.push(id);
};

/** @param {{method: string, every: number, use: function(any): void}} question asked every so many seconds */
const addQuestion = (question) => { questions.push({ leader: true, ...question }); };

/** @param {string} name @param {Object} params @returns {Promise<any>} the answer; throws the gateway's reason */
const act = async (name, params) => {
  try {
    const r = await fetch(`${location.origin}${location.pathname}admin/${name}`, {
      method: "POST", headers: { "X-Drive": "1" }, body: JSON.stringify(params), signal: AbortSignal.timeout(60000),
    }).catch(() => { throw new Error("The gateway does not answer. Look whether it was done before you try again."); });
    const said = await r.json().catch(() => ({ error: "Reload the page and log in again." }));
    if (!r.ok) throw new Error(said.error);
    return said;
  } finally {
    for (const q of questions) {
      if (q.due === Infinity) q.again = true; // its answer may be from before the act
      else q.due = 0;
    }
    askOthers();
  }
};

/** @param {string} label @param {string} name @param {Object} [properties] of the input @returns {HTMLElement} */
const field = (label, name, properties = {}) => {
  const input = Object.assign(el("input"), { name, autocomplete: "off", spellcheck: false, autocapitalize: "none" }, properties);
  return ["checkbox", "radio"].includes(input.type) ? el("label", "choice", input, label) : el("label", "", label, input);
};

/** @param {HTMLFormElement} form @returns {Object<string, string | boolean>} */
const valuesOf = (form) => Object.fromEntries([...form.elements].filter((e) => e.name && (e.type !== "radio" || e.checked))
  .map((e) => [e.name, e.type === "checkbox" ? e.checked : e.value]));

/**
 * Opens a modal form. Nodes that run returns replace it; without any, it closes.
 * @param {{title: string, body: Node[], confirm?: string, run?: function(Object): Promise<Node[] | void>}} form
 */
const openForm = ({ title, body, confirm, run }) => {
  const inside = el("div", "fields", body), problem = el("p", "critical"), submit = el("button", "confirm", confirm);
  const close = Object.assign(el("button", "", run ? "Cancel" : "Close"), { type: "button", onclick: () => dialog.close() });
  const form = el("form", "", el("h3", "", title), inside, problem, el("p", "buttons", close, run && submit));
  const dialog = el("dialog", "", form);
  dialog.ariaLabel = title;
  problem.role = "alert";
  dialog.onclose = () => dialog.remove();
  form.onsubmit = async (e) => {
    e.preventDefault();
    if (!submit.isConnected || submit.ariaDisabled) return;
    submit.ariaDisabled = "true"; // unlike disabled, it keeps the focus
    problem.textContent = "";
    try {
      const result = await run(valuesOf(form));
      if (!(result instanceof Node || Array.isArray(result))) return dialog.close();
      inside.replaceChildren(el("div", "", result));
      submit.remove();
      close.textContent = "Close";
      (inside.querySelector("button") ?? close).focus();
    } catch (error) {
      problem.textContent = error.message;
    } finally {
      submit.ariaDisabled = null;
    }
  };
  document.body.append(dialog);
  dialog.showModal();
};
