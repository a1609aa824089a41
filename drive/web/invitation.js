// The page of an invitation. It is the same for all of them, and asks for the invited name. An
// invitation works once, so if the answer to its use is lost, the page tries the new password.
{
  Object.assign(words, {
    invitation: ["Invitation", "Einladung", "招待"],
    choosePassword: [
      "Choose a password of at least 8 characters. You log in with it and this name.",
      "Wählen Sie ein Passwort mit mindestens 8 Zeichen. Damit und mit diesem Namen melden Sie sich an.",
      "8 文字以上のパスワードを決めてください。このユーザー名とパスワードでログインします。",
    ],
    yourName: ["User name", "Benutzername", "ユーザー名"],
    setPassword: ["Set password", "Passwort festlegen", "パスワードを設定"],
    passwordSet: ["Your password is set.", "Ihr Passwort ist festgelegt.", "パスワードを設定しました。"],
    toDrive: ["Open the drive", "Zu den Dateien", "ドライブを開く"],
    noInvitation: [
      "This invitation was used already, or is no longer valid. If you have set a password, log in with it. Otherwise ask for a new invitation.",
      "Diese Einladung wurde schon benutzt oder gilt nicht mehr. Wenn Sie ein Passwort festgelegt haben, melden Sie sich damit an. Sonst bitten Sie um eine neue Einladung.",
      "この招待は使用済みか、無効になりました。パスワードを設定済みの場合はログインしてください。そうでない場合は、新しい招待を依頼してください。",
    ],
  });

  const $ = (id) => document.getElementById(id);
  const address = location.origin + location.pathname, drive = new URL("../../", address).href;

  const translate = () => {
    document.documentElement.lang = $("language").value = language;
    document.title = `${say("invitation")} – Honeyant`;
    $("language").ariaLabel = say("language");
    for (const e of document.querySelectorAll("[data-text]")) e.textContent = e.dataset.text && say(e.dataset.text);
  };

  /**
   * @param {string} word what to say, or ""
   * @param {boolean} [failed]
   */
  const tell = (word, failed = false) => {
    $("state").dataset.text = word;
    $("state").className = failed ? "fault" : "";
    translate();
  };

  /** @param {string} word why there is no form any more */
  const finish = (word) => {
    $("form").hidden = true;
    $("drive").hidden = false;
    tell(word);
  };

  /** @param {string} password */
  const accept = async (password) => {
    const status = await postPasswords(address, { password });
    if (status === 400) return tell("passwordOdd", true);
    const works = await logIn(drive, $("name").value, password, { 200: 60, 404: 0 }[status] ?? 10);
    if (works || status === 200) finish("passwordSet");
    else if (status === 404) finish("noInvitation");
    else tell("failed", true);
    if (works) location.replace(drive);
  };

  const begin = async () => {
    const response = await fetch(`${address}?drive=invitation`);
    if (response.status === 404) return finish("noInvitation");
    if (!response.ok) throw response;
    $("name").value = (await response.json()).name;
    $("form").hidden = false;
    tell("");
    $("password").focus();
  };

  $("form").onsubmit = async (event) => {
    event.preventDefault();
    const fault = passwordFault($("password").value, $("again").value);
    if (fault) return tell(fault, true);
    $("accept").disabled = true;
    tell("passwordSaving");
    await accept($("password").value);
    $("accept").disabled = false;
  };
  $("language").onchange = ({ target }) => {
    settings.language = language = target.value;
    translate();
  };
  translate();
  begin().catch(() => tell("failed", true));
}
