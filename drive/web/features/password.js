// Users of the colony change their own password. A gateway can die between the change and its
// answer, and the old password is then gone. So without an answer, the page tries the new one.
{
  Object.assign(words, {
    changePassword: ["Password", "Passwort", "パスワード"],
    changePasswordTitle: ["Change password", "Passwort ändern", "パスワードを変更"],
    oldPassword: ["Current password", "Bisheriges Passwort", "現在のパスワード"],
    oldPasswordWrong: ["The current password is wrong.", "Das bisherige Passwort ist falsch.", "現在のパスワードが違います。"],
    oldPasswordGuessed: ["Too many wrong passwords. Wait a minute.", "Zu viele falsche Passwörter. Bitte eine Minute warten.", "間違いが多すぎます。1 分待ってください。"],
    passwordChanged: [
      "Your password is changed. Enter the new one on your other devices too.",
      "Ihr Passwort ist geändert. Bitte das neue auch auf Ihren anderen Geräten eingeben.",
      "パスワードを変更しました。ほかの端末でも新しいパスワードを入力してください。",
    ],
    passwordUnknown: [
      "The server does not answer. If your password stops working, use the new one.",
      "Der Server antwortet nicht. Falls Ihr Passwort nicht mehr gilt, bitte das neue verwenden.",
      "サーバーが応答しません。現在のパスワードが使えなくなった場合は、新しいパスワードを使ってください。",
    ],
  });

  /**
   * @param {string} old
   * @param {string} password
   * @returns {Promise<string>} the word for what went wrong, or ""
   */
  const change = async (old, password) => {
    const status = await postPasswords(`${home()}?drive=password`, { old, password });
    const refusal = { 400: "passwordOdd", 401: "401", 403: "oldPasswordWrong", 429: "oldPasswordGuessed" }[status];
    if (refusal) return refusal;
    const works = await logIn(home(), visit.user, password, status === 200 ? 60 : 10);
    return works || status === 200 ? "" : "passwordUnknown";
  };

  const open = () => {
    if (batch) return notify(say("busy"), { failed: true });
    const { dialog, body } = openPanel(say("changePasswordTitle"));
    const input = (id, autocomplete) => el("input", { id, type: "password", autocomplete, required: true });
    const old = input("old-password", "current-password"), fresh = input("new-password", "new-password"), again = input("new-again", "new-password");
    const label = (word, field) => el("label", {}, say(word), field);
    const state = el("p", { role: "alert" }), save = el("button", { className: "main" }, say("changePasswordTitle"));
    const tell = (word, failed) => Object.assign(state, { textContent: say(word), className: failed ? "fault" : "" });
    const onsubmit = async (event) => {
      event.preventDefault();
      save.disabled = true;
      tell("passwordSaving", false);
      const fault = passwordFault(fresh.value, again.value) || await change(old.value, fresh.value);
      save.disabled = false;
      if (fault && dialog.open) return tell(fault, true);
      dialog.close();
      notify(say(fault || "passwordChanged"), { failed: fault !== "" });
    };
    const user = el("input", { autocomplete: "username", value: visit.user, hidden: true }); // for password managers
    dialog.classList.add("narrow");
    body.append(el("form", { className: "passwords", onsubmit }, user,
      label("oldPassword", old), label("newPassword", fresh), label("passwordAgain", again), state, save));
    old.focus();
  };

  addMenu({ id: "changePassword", offered: () => visit.colony && visit.logout, run: open });
}
