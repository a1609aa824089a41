package server

import (
	"fmt"
	"slices"
	"strings"

	"github.com/caddyserver/caddy/v2/caddyconfig/caddyfile"

	"github.com/honeyant/honeyant/internal/parse"
)

// sizeOptions are the options of a Caddyfile that take a size.
var sizeOptions = []string{"max_size", "max_header_size", "max_response_header", "max_write_chunk", "write_max_chunk",
	"read_buffer", "write_buffer", "request_buffers", "response_buffers", "roll_size"}

// sizeWarnings names the sizes in a Caddyfile that are probably slips. Caddy itself reads them,
// so that a file means what Caddy's manual says.
func sizeWarnings(file string, text []byte) (warnings []string) {
	words, _ := caddyfile.Tokenize(text, file) // the adapter reports an error
	for i := 1; i < len(words); i++ {
		option, value := words[i-1], words[i]
		if option.Line != value.Line || !slices.Contains(sizeOptions, option.Text) {
			continue
		}
		size, err := parse.ReadSize(value.Text)
		if size.Bytes >= 1024 && strings.Trim(value.Text, "0123456789") == "" {
			continue // buffers and headers are that small
		}
		if err == nil && size.Doubt == "" && parse.MarkOf(value.Text) == parse.Comma {
			size.Doubt = fmt.Sprintf("%q is read as %s; write a point before a fraction", value.Text, strings.ReplaceAll(value.Text, ",", ""))
		}
		if size.Doubt != "" {
			warnings = append(warnings, fmt.Sprintf("%s:%d: %s: %s", file, value.Line, option.Text, size.Doubt))
		}
	}
	return warnings
}
