package logcode

// The client's side.
const (
	ClientTLS      ID = "GW1101"
	ClientHeader   ID = "GW1102"
	ClientBodyIdle ID = "GW1103"
	ClientBodyRate ID = "GW1104"
	ClientSendIdle ID = "GW1105"
	ClientSendRate ID = "GW1106"
	ClientClose    ID = "GW1107"
	ClientIdle     ID = "GW1108"
	ClientTotal    ID = "GW1109"
	ClientTunnel   ID = "GW1110"
	ClientGone     ID = "GW1201"
	ClientKilled   ID = "GW1202"
	ClientFraming  ID = "GW1203"
)

func clientCodes() []Entry {
	const src = "internal/inflight"
	return []Entry{
		{ClientTLS, "info", "A client connected but did not finish the TLS handshake in time.", "Scanners and broken clients do this; raise `deadlines client_tls` only for very slow networks.", src},
		{ClientHeader, "info", "A client did not send a complete request header in time.", "Slow-loris attacks look like this; `deadlines client_header` is the limit.", src},
		{ClientBodyIdle, "info", "A client stopped in the middle of its upload.", "`deadlines client_body_idle` is the limit between two pieces of the body.", src},
		{ClientBodyRate, "info", "A client's upload was slower than the minimum rate.", "`deadlines min_rate` sets the minimum in bytes per second.", src},
		{ClientSendIdle, "info", "A client stopped reading the response.", "Its window is full and it does not read; `deadlines client_send_idle` is the limit.", src},
		{ClientSendRate, "info", "A client read the response more slowly than the minimum rate.", "`deadlines min_rate` sets the minimum in bytes per second.", src},
		{ClientClose, "debug", "A client did not close its side in time after the last byte, so the connection was cut.", "The response was complete; nothing to do. `deadlines close` is the limit.", src},
		{ClientIdle, "debug", "An idle keep-alive client connection timed out.", "Nothing to do; `deadlines client_idle` is the limit.", src},
		{ClientTotal, "info", "A request took longer than its total limit.", "`deadlines total` is off unless set for the route.", src},
		{ClientTunnel, "info", "An upgraded connection (WebSocket) had no traffic in either direction up to its limit.", "`deadlines tunnel_idle` is the limit; let the application send pings.", src},
		{ClientGone, "info", "The client went away before the response was complete; the origin was cancelled. Logged as status 499.", "Usually a closed tab or a cancelled download.", src},
		{ClientKilled, "warn", "An operator ended this connection or request by `gateway kill`.", "Nothing to do.", src},
		{ClientFraming, "warn", "A request had an ambiguous length: both Content-Length and Transfer-Encoding, or " +
			"Transfer-Encoding in HTTP/1.0. It was refused with 400 and the connection was closed.", "This can be request smuggling (RFC 9112, 6.1). If your own proxy sent it, make that proxy drop Content-Length.", "gateway/httpserver"},
	}
}
