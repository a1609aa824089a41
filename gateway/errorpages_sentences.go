package gateway

import "net/http"

// languageColumn returns where statusSentences has a language.
func languageColumn(lang string) int {
	switch lang {
	case "ja":
		return 1
	case "de":
		return 2
	}
	return 0
}

// statusSentence says what a status means for a caller that asked.
func statusSentence(status int, lang string) string {
	says, ok := statusSentences()[status]
	switch {
	case ok:
	case status >= http.StatusInternalServerError:
		says = statusSentences()[http.StatusInternalServerError]
	default:
		says = statusSentences()[http.StatusBadRequest]
	}
	return says[languageColumn(lang)]
}

// statusSentences are in English, Japanese and German.
func statusSentences() map[int][3]string {
	return map[int][3]string{
		400: {"The server did not understand this request.", "サーバーはこのリクエストを理解できませんでした。", "Der Server hat diese Anfrage nicht verstanden."},
		401: {"Please log in: the name or the password is missing or wrong.", "ログインしてください。名前かパスワードがないか、間違っています。", "Bitte melden Sie sich an: Name oder Passwort fehlt oder ist falsch."},
		403: {"You may not do this here.", "この操作は許可されていません。", "Das ist hier nicht erlaubt."},
		404: {"There is nothing at this address.", "このアドレスには何もありません。", "Unter dieser Adresse gibt es nichts."},
		405: {"This cannot be done at this address.", "このアドレスではこの操作はできません。", "Das geht unter dieser Adresse nicht."},
		408: {"The upload stopped on its way.", "アップロードが途中で止まりました。", "Die Übertragung ist unterwegs stehen geblieben."},
		409: {"The folder for this does not exist, or is in use.", "保存先のフォルダーがないか、使用中です。", "Der Ordner dafür fehlt oder wird gerade benutzt."},
		411: {"The server must know how long an upload is.", "アップロードの長さが必要です。", "Der Server muss wissen, wie lang eine Übertragung ist."},
		412: {"The file has changed in the meantime.", "ファイルはその間に変更されました。", "Die Datei hat sich inzwischen geändert."},
		413: {"This upload is too large.", "アップロードが大きすぎます。", "Diese Datei ist zu groß."},
		416: {"The file has no such part.", "ファイルにその範囲はありません。", "Diesen Teil hat die Datei nicht."},
		421: {"This address is served elsewhere.", "このアドレスは別のサーバーにあります。", "Diese Adresse liegt auf einem anderen Server."},
		423: {"Somebody else is working on this file.", "ほかの人がこのファイルを編集しています。", "Jemand anders arbeitet gerade an dieser Datei."},
		429: {"Too many attempts. Please wait a minute.", "試行回数が多すぎます。1分ほどお待ちください。", "Zu viele Versuche. Bitte warten Sie eine Minute."},
		500: {"Something went wrong on the server.", "サーバーで問題が起きました。", "Auf dem Server ist etwas schiefgegangen."},
		501: {"The server cannot do this.", "サーバーはこの操作に対応していません。", "Das kann der Server nicht."},
		502: {"The application behind this address does not answer as it should.", "このアドレスのアプリケーションが正しく応答していません。", "Die Anwendung hinter dieser Adresse antwortet nicht richtig."},
		503: {"The server cannot answer right now. Please try again in a minute.", "サーバーは今応答できません。少し待ってからもう一度お試しください。", "Der Server kann gerade nicht antworten. Bitte versuchen Sie es in einer Minute noch einmal."},
		504: {"The application behind this address took too long to answer.", "このアドレスのアプリケーションの応答に時間がかかりすぎました。", "Die Anwendung hinter dieser Adresse hat zu lange gebraucht."},
		507: {"There is no room left for this upload.", "保存する空き容量がありません。", "Für diese Datei ist kein Platz mehr."},
	}
}
