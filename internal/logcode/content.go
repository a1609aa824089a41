package logcode

// What is sent: types, headers, paths.
const (
	TypeCompleted ID = "GW3101"
	HeaderLog     ID = "GW3201"
	MountRewrote  ID = "GW3301"
	MountForeign  ID = "GW3302"
)

func contentCodes() []Entry {
	return []Entry{
		{TypeCompleted, "debug", "The origin sent no Content-Type, and the gateway added one; ct_source says from what: ext, sniff or default.", "Fix this at the origin if you can; `content_type off` disables it for a route.", "drive/contenttype"},
		{HeaderLog, "info", "The request headers, the origin's response headers and the headers sent, with secrets redacted.", "`log_headers` says which requests and which headers.", "internal/inflight"},
		{MountRewrote, "debug", "A Location or Set-Cookie of the origin was rewritten to the path that clients see.", "`mount` is the map.", "gateway"},
		{MountForeign, "debug", "The origin sent a Location that no mount maps back; it was passed as it is.", "Add a mount for it if clients cannot reach it.", "gateway"},
	}
}
