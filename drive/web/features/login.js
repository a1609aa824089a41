// A browser keeps sending the password that it has stored, and asks its user once that is refused.
// After a new password is set, logIn stores that one instead. The drive's page and the invitation's
// page both use this file, so its names are not in a block.

Object.assign(words, {
  newPassword: ["New password", "Neues Passwort", "新しいパスワード"],
  passwordAgain: ["Repeat it", "Noch einmal", "新しいパスワード（確認）"],
  passwordShort: ["Use at least 8 characters.", "Bitte mindestens 8 Zeichen verwenden.", "8 文字以上にしてください。"],
  passwordLong: ["This password is too long. Use at most 72 bytes.", "Das Passwort ist zu lang. Bitte höchstens 72 Bytes verwenden.", "パスワードが長すぎます。72 バイト以内にしてください。"],
  passwordOdd: ["Use no control characters, such as a tab.", "Bitte keine Steuerzeichen wie den Tabulator verwenden.", "タブなどの制御文字は使えません。"],
  passwordsDiffer: ["The two passwords differ.", "Die beiden Passwörter sind verschieden.", "パスワードが一致しません。"],
  passwordSaving: ["Saving…", "Wird gespeichert…", "保存中…"],
});

/**
 * @param {string} password
 * @param {string} again
 * @returns {string} the word for what is wrong with a new password, or ""
 */
function passwordFault(password, again) {
  if ([...password].length < 8) return "passwordShort";
  if (new Blob([password]).size > 72) return "passwordLong";
  if (/\p{Cc}/u.test(password)) return "passwordOdd";
  return password === again ? "" : "passwordsDiffer";
}

/**
 * Posts a form with passwords.
 * @param {string} url
 * @param {Record<string, string>} form
 * @returns {Promise<number>} the status, or 0 without an answer
 */
function postPasswords(url, form) {
  const options = { method: "POST", headers: { "X-Drive": "1" }, body: new URLSearchParams(form) };
  return fetch(url, options).then((response) => response.status, () => 0);
}

/**
 * Waits until the gateway knows a password, and makes it the browser's login.
 * @param {string} drive its address, with a final slash
 * @param {string} name
 * @param {string} password
 * @param {number} seconds how long the gateway may take to learn of it
 * @returns {Promise<boolean>} whether the password works
 */
async function logIn(drive, name, password, seconds) {
  const login = btoa(String.fromCharCode(...new TextEncoder().encode(`${name}:${password}`)));
  // With "omit", a refusal opens no dialog of the browser.
  const options = { method: "POST", credentials: "omit", headers: { "X-Drive": "1", Authorization: `Basic ${login}` } };
  const works = () => fetch(`${drive}?drive=login`, options).then((response) => response.ok, () => false);
  for (const end = Date.now() + 1000 * seconds; !await works(); await new Promise((next) => setTimeout(next, 300))) {
    if (Date.now() > end) return false;
  }
  // Browsers store only a login that is part of an address, and only in place of a refused one.
  const store = (call, user, secret) => new Promise((done) => {
    const request = new XMLHttpRequest();
    request.open("POST", `${drive}?drive=${call}`, true, encodeURIComponent(user), encodeURIComponent(secret));
    request.setRequestHeader("X-Drive", "1");
    request.onloadend = done;
    request.send();
  });
  await store("logout", "logged out", "-");
  await store("login", name, password);
  return true;
}
