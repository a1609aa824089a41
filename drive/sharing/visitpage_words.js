
// The visitors' words. A status means something else to them than to the drive's users.

Object.assign(words, {
  link: ["Shared link", "Geteilter Link", "共有リンク"],
  until: ["The link works until %.", "Der Link gilt bis %.", "リンクの有効期限は % です。"],
  zip: ["Download as ZIP", "Als ZIP herunterladen", "ZIP でダウンロード"],
  firstOnly: ["Only % items are shown.", "Nur % Einträge werden gezeigt.", "% 件のみ表示しています。"],
  needsPassword: ["This link needs a password.", "Dieser Link braucht ein Passwort.", "このリンクにはパスワードが必要です。"],
  open: ["Open", "Öffnen", "開く"],
  wrongPassword: ["The password is wrong.", "Das Passwort ist falsch.", "パスワードが違います。"],
  needsCookies: ["Allow cookies for this site, and try again.", "Bitte Cookies für diese Seite erlauben und erneut versuchen.", "このサイトの Cookie を許可して、やり直してください。"],
  ended: [
    "This link does not work. It is incomplete, has expired, or was revoked. Ask its sender for a new one.",
    "Dieser Link funktioniert nicht. Er ist unvollständig, abgelaufen oder widerrufen. Bitte beim Absender einen neuen anfragen.",
    "このリンクは使えません。不完全か、期限切れか、取り消されています。送り主に新しいリンクを依頼してください。",
  ],
  sendTo: ["Send files to “%”", "Dateien an „%“ senden", "「%」にファイルを送る"],
  sendFiles: ["Send files", "Dateien senden", "ファイルを送る"],
  choose: ["Choose files", "Dateien auswählen", "ファイルを選ぶ"],
  orDrop: [
    "Or drop them here. This link shows them to nobody.",
    "Oder hierher ziehen. Dieser Link zeigt sie niemandem.",
    "ここにドロップすることもできます。送ったファイルは、このリンクからは誰にも見えません。",
  ],
  roomSize: ["Room left: %", "Freier Platz: %", "残り容量: %"],
  roomFiles: ["Files left: %", "Verbleibende Dateien: %", "残り % 件"],
  noRoomLeft: ["The link has no room for this file.", "Der Link hat keinen Platz für diese Datei.", "このリンクには、このファイルを受け取る空きがありません。"],
  401: ["Load the page again, and enter the password.", "Bitte die Seite neu laden und das Passwort eingeben.", "ページを再読み込みして、パスワードを入力してください。"],
  429: ["Too many attempts. Wait a while.", "Zu viele Versuche. Bitte etwas warten.", "試行回数が多すぎます。しばらくお待ちください。"],
  507: ["The drive is full. Tell the link's sender.", "Der Speicher ist voll. Bitte dem Absender des Links Bescheid geben.", "空き容量がありません。リンクの送り主に連絡してください。"],
});
