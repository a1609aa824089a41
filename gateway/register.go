package gateway

import (
	"github.com/caddyserver/caddy/v2"
	"github.com/caddyserver/caddy/v2/caddyconfig/httpcaddyfile"

	"github.com/honeyant/honeyant/internal/inflight"
)

// Parts are what the modules share as long as the process lives, over all configurations.
type Parts struct {
	Ledger *inflight.Ledger
}

// Register makes the modules and directives known to Caddy. Caddy keeps them in tables of the
// process without a way back, and panics at the second time: call it once.
func Register(p Parts) {
	shared := newShared(p)
	for _, m := range []caddy.Module{
		&listenerModule{shared: shared},
		&framingModule{},
		&packetConnModule{shared: shared},
		&ledgerModule{shared: shared},
		&deadlinesModule{},
		&contentTypeModule{},
		&filesModule{},
		exposeModule{},
		&mountModule{},
		&davModule{shared: shared},
		&s3Module{shared: shared},
		&sftpModule{shared: shared},
		&headerLogModule{},
		errorTextModule{},
		&canaryModule{},
		&finishModule{},
		&transportModule{shared: shared},
		&jsonEncoder{},
		&clfEncoder{}, &redactEncoder{},
		&fsModule{},
		&storageModule{},
		&followModule{},
		&phpModule{shared: shared}, hidePHPModule{},
		&publishModule{}, hidePrivateModule{}, &appDirModule{},
		&pagesModule{},
		&loginModule{},
		&releaseModule{},
	} {
		caddy.RegisterModule(m)
	}
	for _, d := range []struct {
		name   string
		parse  httpcaddyfile.UnmarshalHandlerFunc
		before string
	}{
		{"ledger", parseLedger, "tracing"},
		{"deadlines", parseDeadlines, "tracing"},
		{"log_headers", parseHeaderLog, "tracing"},
		{"content_type", parseContentType, "redir"},
		{"error_text", parseErrorText, "respond"},
		{"expose", parseExpose, "tracing"},
		{"hide_php", parseHidePHP, "tracing"},
		{"hide_private", parseHidePrivate, "tracing"},
		{"publish", parsePublish, "tracing"},
		{"app_dir", parseAppDir, "tracing"},
		{"finish", parseFinish, "tracing"},
		{"release", parseRelease, "tracing"},
		{"canary", parseCanary, "handle"},
		{"login", parseLogin, "redir"},
		{"pages", parsePages, "file_server"},
	} {
		httpcaddyfile.RegisterHandlerDirective(d.name, d.parse)
		httpcaddyfile.RegisterDirectiveOrder(d.name, httpcaddyfile.Before, d.before)
	}
	httpcaddyfile.RegisterDirective("mount", parseMount)
	httpcaddyfile.RegisterDirectiveOrder("mount", httpcaddyfile.Before, "abort")
	httpcaddyfile.RegisterGlobalOption("sftp", parseSFTP)
	httpcaddyfile.RegisterDirective("s3", parseS3)
	httpcaddyfile.RegisterDirectiveOrder("s3", httpcaddyfile.Before, "reverse_proxy")
	httpcaddyfile.RegisterDirective("php", parsePHP)
	httpcaddyfile.RegisterDirectiveOrder("php", httpcaddyfile.Before, "php_fastcgi")
	httpcaddyfile.RegisterDirective("dav", parseDav)
	httpcaddyfile.RegisterDirectiveOrder("dav", httpcaddyfile.Before, "file_server")
}

// The names of the modules.
const (
	listenerName  = "honeyant" // also the packet conn wrapper's
	framingName   = "honeyant_framing"
	ledgerName    = "honeyant_ledger"
	deadlinesName = "honeyant_deadlines"
	transportName = "honeyant"

	contentTypeName = "honeyant_content_type"
	mountName       = "honeyant_mount"
	davName         = "honeyant_dav"
	s3Name          = "honeyant_s3"
	headerLogName   = "honeyant_header_log"
	errorTextName   = "honeyant_error_text"
	canaryName      = "honeyant_canary"
	finishName      = "honeyant_finish"
)
