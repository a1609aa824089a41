package logcode

// The origin's side.
const (
	OriginConnect   ID = "GW2101"
	OriginTLS       ID = "GW2102"
	OriginHeader    ID = "GW2103"
	OriginBodyIdle  ID = "GW2104"
	OriginBodyRate  ID = "GW2105"
	OriginSendIdle  ID = "GW2106"
	OriginSendRate  ID = "GW2107"
	OriginIdle      ID = "GW2109"
	OriginTruncated ID = "GW2201"
	OriginNoNotify  ID = "GW2202"
	OriginReset     ID = "GW2203"
	OriginMalformed ID = "GW2204"
	OriginRefused   ID = "GW2205"
	OriginCert      ID = "GW2206"
	OriginInterim   ID = "GW2207"
	OriginReused    ID = "GW2209"
	OriginName      ID = "GW2210"
	OriginAlert     ID = "GW2211"
	OriginQuirk     ID = "GW2301"
)

func originCodes() []Entry {
	const src = "gateway/upstream"
	return []Entry{
		{OriginConnect, "warn", "The origin did not accept the connection in time.", "Is it up, is its backlog full, does a firewall drop packets? `deadlines origin_connect` is the limit.", src},
		{OriginTLS, "warn", "The origin accepted the connection but did not finish the TLS handshake in time.", "Does it speak TLS on this port? `deadlines origin_tls` is the limit.", src},
		{OriginHeader, "warn", "The origin took the request but sent no response header in time; the client got 504.", "`deadlines origin_header` is the limit; raise it for slow routes.", src},
		{OriginBodyIdle, "warn", "The origin stopped in the middle of its response; the response to the client was cut off visibly.", "`deadlines origin_body_idle` is the limit between two pieces of the body.", src},
		{OriginBodyRate, "warn", "The origin's response was slower than the minimum rate.", "`deadlines min_rate` sets the minimum in bytes per second.", src},
		{OriginSendIdle, "warn", "The origin stopped reading the request body.", "`deadlines origin_send_idle` is the limit.", src},
		{OriginSendRate, "warn", "The origin read the request body more slowly than the minimum rate.", "`deadlines min_rate` is the limit.", src},
		{OriginIdle, "debug", "An idle keep-alive origin connection timed out.", "Nothing to do; `deadlines origin_idle` is the limit, below that of most origins on purpose.", src},
		{OriginTruncated, "warn", "The origin's response ended before its announced length or last chunk; the client's connection was aborted, so that it knows.", "Look at the origin's log: it crashed, was restarted, or has a limit of its own.", src},
		{OriginNoNotify, "warn", "The origin closed TLS without close_notify in a response without a length. The response may be truncated, so it was aborted.", "The quirk `trust_eof` accepts such responses as complete.", src},
		{OriginReset, "warn", "The origin reset the connection.", "Look at the origin's log.", src},
		{OriginMalformed, "warn", "The origin's response breaks the rules of HTTP; the client got 502.", "`gateway diff URL` shows what it sends; the quirk `loose_headers` takes malformed header lines.", src},
		{OriginRefused, "warn", "The origin refused the connection.", "Is it running, and on this port?", src},
		{OriginCert, "warn", "The origin's certificate is expired, for another name, or from an unknown authority.", "Renew it, or add the CA with `tls_trust_pool`. `tls_insecure_skip_verify` accepts any certificate, including a self-signed one.", src},
		{OriginInterim, "warn", "The origin sent too many interim (1xx) responses.", "The origin is broken or hostile.", src},
		{OriginReused, "debug", "The origin closed a kept-alive connection just as it was used again; the request was sent once more on a new one.", "If it is frequent, the origin's idle time is shorter than `keepalive`; set the quirk `idle 5s` or `no_keepalive`.", src},
		{OriginName, "warn", "The origin's name was not found.", "Check the name and the resolver.", src},
		{OriginAlert, "warn", "The origin aborted the TLS handshake, or supports only insecure TLS versions.", "The alert gives the reason. Use the quirk `old_tls` for an old device, or `tls_server_name` " +
			"for a name mismatch. See `help origins`.", src},
		{OriginQuirk, "debug", "A quirk of the origin was applied to the request or the response.", "Quirks are set in `transport honeyant { quirks ... }`.", src},
	}
}
