"use strict";

const languages = ["en", "de", "ja"];

// Each text in the order of the languages. Numbers are HTTP statuses, and % is a value.
const words = {
  files: ["Files", "Dateien", "ファイル"],
  trash: ["Trash", "Papierkorb", "ゴミ箱"],
  dashboard: ["Dashboard", "Übersicht", "ダッシュボード"],
  login: ["Log in", "Anmelden", "ログイン"],
  logout: ["Log out", "Abmelden", "ログアウト"],
  loggedOut: ["You are logged out.", "Sie sind abgemeldet.", "ログアウトしました。"],
  closeBrowser: ["You may still be logged in. Close the browser.", "Sie sind vielleicht noch angemeldet. Bitte den Browser schließen.", "ログアウトできませんでした。ブラウザを閉じてください。"],
  busy: ["Wait for the upload, or cancel it.", "Bitte das Hochladen abwarten oder abbrechen.", "アップロードの完了を待つか、キャンセルしてください。"],
  menu: ["Menu", "Menü", "メニュー"],
  space: ["% free", "% frei", "空き %"],
  onlyReading: ["You can only read here.", "Hier können Sie nur lesen.", "ここは閲覧のみです。"],
  openFolder: ["Open a folder to add files.", "Zum Hochladen einen Ordner öffnen.", "追加するにはフォルダを開いてください。"],
  language: ["Language", "Sprache", "言語"],
  upload: ["Upload", "Hochladen", "アップロード"],
  folder: ["New folder", "Neuer Ordner", "新しいフォルダ"],
  download: ["Download", "Herunterladen", "ダウンロード"],
  rename: ["Rename", "Umbenennen", "名前を変更"],
  move: ["Move", "Verschieben", "移動"],
  moveHere: ["Move here", "Hierher verschieben", "ここに移動"],
  moved: ["Moved: %", "Verschoben: %", "移動しました: %"],
  movedBack: ["Moved back: %", "Zurückverschoben: %", "元の場所に戻しました: %"],
  working: ["Working on %…", "In Arbeit: %…", "処理中: %…"],
  notDone: ["Not done: %", "Nicht erledigt: %", "未処理: %"],
  restoredAs: ["Restored: %", "Wiederhergestellt: %", "復元しました: %"],
  earlier: ["earlier version", "frühere Version", "以前のバージョン"],
  unfinished: ["Unfinished uploads take % in this folder.", "Unfertige Uploads belegen % in diesem Ordner.", "このフォルダでは未完了のアップロードが % を使用しています。"],
  discard: ["Discard", "Verwerfen", "破棄"],
  sureDiscard: [
    "Discard the unfinished uploads in this folder, also those of other people? They will have to start from the beginning.",
    "Die unfertigen Uploads in diesem Ordner verwerfen, auch die anderer Personen? Sie müssen dann von vorn beginnen.",
    "このフォルダの未完了のアップロードを、ほかの人のものも含めて破棄しますか? 最初からやり直しになります。",
  ],
  stillRunning: ["An upload is still running, and was kept.", "Ein Upload läuft noch und wurde behalten.", "進行中のアップロードは破棄しませんでした。"],
  up: ["Parent folder", "Übergeordneter Ordner", "上のフォルダ"],
  remove: ["Delete", "Löschen", "削除"],
  restore: ["Restore", "Wiederherstellen", "元に戻す"],
  missing: ["Only a part is back. Missing or damaged: %", "Nur ein Teil ist zurück. Es fehlt oder ist beschädigt: %", "一部だけ元に戻りました。欠落または破損: %"],
  purge: ["Delete forever", "Endgültig löschen", "完全に削除"],
  filter: ["Filter", "Filtern", "絞り込む"],
  all: ["Select all", "Alle auswählen", "すべて選択"],
  name: ["Name", "Name", "名前"],
  size: ["Size", "Größe", "サイズ"],
  time: ["Date", "Datum", "日時"],
  ok: ["OK", "OK", "OK"],
  cancel: ["Cancel", "Abbrechen", "キャンセル"],
  close: ["Close", "Schließen", "閉じる"],
  previous: ["Previous", "Zurück", "前へ"],
  next: ["Next", "Weiter", "次へ"],
  undo: ["Undo", "Rückgängig", "取り消す"],
  keep: ["Keep both", "Beide behalten", "両方残す"],
  keepAll: ["Keep all", "Alle behalten", "すべて残す"],
  existsThere: ["“%” exists there.", "„%“ gibt es dort schon.", "移動先に「%」がすでにあります。"],
  replace: ["Replace", "Ersetzen", "置き換える"],
  replaceAll: ["Replace all", "Alle ersetzen", "すべて置き換える"],
  skip: ["Skip", "Überspringen", "スキップ"],
  skipAll: ["Skip all", "Alle überspringen", "すべてスキップ"],
  exists: [
    "“%” exists. If you replace it, the old file goes to the trash.",
    "„%“ gibt es schon. Beim Ersetzen kommt die alte Datei in den Papierkorb.",
    "「%」はすでにあります。置き換えると、古いファイルはゴミ箱に移動します。",
  ],
  loading: ["Loading…", "Wird geladen…", "読み込み中…"],
  count: ["Items: %", "Einträge: %", "% 件"],
  empty: ["This folder is empty. Upload files, or drop them here.", "Der Ordner ist leer. Dateien hochladen oder hierher ziehen.", "空のフォルダです。ファイルをアップロードするか、ここにドロップしてください。"],
  kept: ["The first expires on %.", "Der erste verfällt am %.", "最初の項目の保管期限は % です。"],
  partial: ["The colony's trash does not answer. Items may be missing.", "Der Papierkorb der Kolonie antwortet nicht. Es können Einträge fehlen.", "コロニーのゴミ箱が応答しません。表示されない項目があります。"],
  more: ["Only % items are shown. Use the filter to find others.", "Nur % Einträge werden gezeigt. Der Filter findet weitere.", "% 件のみ表示しています。ほかは絞り込みで探せます。"],
  removed: ["Deleted: %", "Gelöscht: %", "削除しました: %"],
  sure: ["Delete the selection (%) forever?", "Auswahl (%) endgültig löschen?", "選択した % 件を完全に削除しますか?"],
  stays: [
    "Snapshots and backups keep their copies until they expire. Whoever may write in the folder can still open those in snapshots, under Versions. To remove a secret, ask your administrator.",
    "Snapshots und Sicherungen behalten ihre Kopien, bis sie ablaufen. Wer im Ordner schreiben darf, kann die Kopien in Snapshots weiter unter „Versionen“ öffnen. Vertrauliches kann nur der Administrator ganz entfernen.",
    "スナップショットとバックアップには期限までコピーが残ります。フォルダーに書き込める人は、スナップショット内のコピーを「バージョン」から開けます。完全に消すには管理者に依頼してください。",
  ],
  noRoom: ["There is no room for the trash. Delete “%” forever?", "Kein Platz für den Papierkorb. „%“ endgültig löschen?", "ゴミ箱に移す容量がありません。「%」を完全に削除しますか?"],
  uploaded: ["Uploaded: %", "Hochgeladen: %", "アップロードしました: % 件"],
  waiting: ["No connection. The upload will continue by itself.", "Keine Verbindung. Das Hochladen geht von selbst weiter.", "接続が切れました。アップロードは自動的に再開します。"],
  onlySound: ["This browser plays only the sound of this file. Download it to watch it.", "Dieser Browser spielt nur den Ton dieser Datei. Zum Ansehen herunterladen.", "このブラウザでは音声のみ再生できます。映像はダウンロードして見てください。"],
  zipParts: ["This selection comes in % ZIP files.", "Diese Auswahl kommt in % ZIP-Dateien.", "選択した項目は % 個の ZIP ファイルに分かれます。"],
  noPreview: ["This file has no preview. Download it to open it.", "Für diese Datei gibt es keine Vorschau. Zum Öffnen herunterladen.", "プレビューできません。ダウンロードして開いてください。"],
  cut: ["Download the file to see the rest.", "Für den Rest die Datei herunterladen.", "続きはダウンロードしてください。"],
  keys: [
    "↑ ↓ move · Enter open · Space select · F2 rename · M move to · Del delete · Backspace up · U upload · N new folder · / filter",
    "↑ ↓ bewegen · Enter öffnen · Leertaste auswählen · F2 umbenennen · M verschieben · Entf löschen · Rücktaste nach oben · U hochladen · N neuer Ordner · / filtern",
    "↑ ↓ 移動 · Enter 開く · Space 選択 · F2 名前を変更 · M フォルダへ移動 · Del 削除 · Backspace 上へ · U アップロード · N 新しいフォルダ · / 絞り込み",
  ],
  unreadable: ["The file cannot be read, or has changed. Choose it again.", "Die Datei ist nicht lesbar oder wurde geändert. Bitte neu auswählen.", "ファイルを読めないか、変更されました。選び直してください。"],
  failed: ["The server does not answer. Try again later.", "Der Server antwortet nicht. Bitte später erneut versuchen.", "サーバーが応答しません。あとでやり直してください。"],
  quota: ["The quota of “%” has no room for this. Delete files there, or ask for a larger quota.", "Das Kontingent von „%“ reicht nicht. Dort Dateien löschen oder um mehr Platz bitten.", "「%」の容量制限を超えます。その中のファイルを削除するか、容量の追加を依頼してください。"],
  border: [
    "This cannot move into or out of the quota of “%”: it has more than 20,000 items, a quota of its own, or a file with several names. Move its parts.",
    "Das kann das Kontingent von „%“ nicht betreten oder verlassen: Es enthält mehr als 20.000 Einträge, ein eigenes Kontingent oder eine Datei mit mehreren Namen. Bitte in Teilen verschieben.",
    "項目が 20,000 件を超えるか、独自の容量制限や複数の名前を持つファイルがあるため、容量制限のある「%」の内外へ移動できません。分けて移動してください。",
  ],
  400: ["Use a name without “/”, of at most 255 bytes.", "Bitte einen Namen ohne „/“ mit höchstens 255 Bytes wählen.", "名前は「/」を含まない 255 バイト以内にしてください。"],
  401: ["Log in first.", "Bitte zuerst anmelden.", "ログインしてください。"],
  403: ["This is not allowed.", "Das ist nicht erlaubt.", "許可されていません。"],
  404: ["It is no longer there.", "Das ist nicht mehr vorhanden.", "見つかりません。"],
  410: ["Only a part is back. The rest was deleted early for lack of space.", "Nur ein Teil ist zurück. Der Rest wurde aus Platzmangel vorzeitig gelöscht.", "一部だけ元に戻りました。残りは容量不足のため先に削除されました。"],
  412: ["The name is taken. Choose another.", "Der Name ist vergeben. Bitte einen anderen wählen.", "その名前は使われています。別の名前にしてください。"],
  413: ["The folder has too many files. Download its parts.", "Der Ordner hat zu viele Dateien. Bitte in Teilen herunterladen.", "ファイルが多すぎます。分けてダウンロードしてください。"],
  423: ["A program has locked it. Close it there first.", "Ein Programm sperrt die Datei. Bitte dort schließen.", "ほかのプログラムがロックしています。先に閉じてください。"],
  507: ["The drive is full. Empty the trash or delete files.", "Der Speicher ist voll. Papierkorb leeren oder Dateien löschen.", "空き容量がありません。ゴミ箱を空にするか、ファイルを削除してください。"],
};
words[405] = words[409] = words[412];

// Browsers that block cookies throw at the mention of localStorage.
const settings = (() => { try { return localStorage; } catch { return {}; } })();
let language = [settings.language, ...navigator.languages.map((l) => l.slice(0, 2)), "en"].find((l) => languages.includes(l));

const say = (key, value = "") => (words[key] ?? words.failed)[languages.indexOf(language)].replace("%", () => value.toLocaleString(language));

// Control and direction marks could make "txt.exe" look like "exe.txt".
const visible = (name) => name.replace(/[\p{Cc}\p{Bidi_Control}]/gu, "\ufffd");

function bytes(n) {
  // What rounds to 1,000 takes the next unit.
  const unit = Math.min(5, Math.floor(Math.log10(Math.max(n, 1) / 0.99995) / 3));
  return `${(n / 1000 ** unit).toLocaleString(language, { maximumFractionDigits: 1 })} ${["B", "kB", "MB", "GB", "TB", "PB"][unit]}`;
}
