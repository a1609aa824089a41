package gateway

import (
	"bytes"
	"encoding/json"
	"strings"

	"github.com/caddyserver/caddy/v2"
	"go.uber.org/zap/buffer"
	"go.uber.org/zap/zapcore"

	"github.com/honeyant/honeyant/internal/inflight"
)

const encoderRedact = "redact"

// redact overwrites the signatures of presigned URLs and the tokens of links in a log line, since
// whoever reads one can use it. It works on the finished line: URLs also appear in Referer,
// Location and error texts.
func redact(line *buffer.Buffer, err error) (*buffer.Buffer, error) {
	if err != nil {
		return line, err
	}
	inflight.OverwriteTokens(line.Bytes())
	for rest := line.Bytes(); len(rest) > 0; {
		_, rest, _ = bytes.Cut(rest, []byte("Signature="))
		for i := 0; i < len(rest) && rest[i] > ' ' && strings.IndexByte(`&"\,`, rest[i]) < 0; i++ {
			rest[i] = '*'
		}
	}
	return line, nil
}

// redactEncoder adds redact to one of Caddy's log formats. The gateway's own have it built in.
type redactEncoder struct {
	Wrap json.RawMessage `json:"wrap" caddy:"namespace=caddy.logging.encoders inline_key=format"`

	zapcore.Encoder `json:"-"`
}

// CaddyModule implements caddy.Module.
func (e *redactEncoder) CaddyModule() caddy.ModuleInfo {
	return caddy.ModuleInfo{ID: "caddy.logging.encoders." + encoderRedact, New: func() caddy.Module { return new(redactEncoder) }}
}

// Provision loads the wrapped format.
func (e *redactEncoder) Provision(ctx caddy.Context) error {
	inner, err := ctx.LoadModule(e, "Wrap")
	e.Encoder, _ = inner.(zapcore.Encoder)
	return err
}

// ConfigureDefaultFormat implements caddy.ConfiguresFormatterDefault.
func (e *redactEncoder) ConfigureDefaultFormat(w caddy.WriterOpener) error {
	if inner, ok := e.Encoder.(caddy.ConfiguresFormatterDefault); ok {
		return inner.ConfigureDefaultFormat(w)
	}
	return nil
}

// Clone implements zapcore.Encoder.
func (e *redactEncoder) Clone() zapcore.Encoder { return &redactEncoder{Encoder: e.Encoder.Clone()} }

// EncodeEntry implements zapcore.Encoder.
func (e *redactEncoder) EncodeEntry(entry zapcore.Entry, fields []zapcore.Field) (*buffer.Buffer, error) {
	return redact(e.Encoder.EncodeEntry(entry, fields))
}
