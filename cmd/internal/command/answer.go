package command

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/human"
)

// schema names the shape of what the running command prints as JSON: "honeyant-status/1". Keys are
// only ever added to it.
var schema atomic.Pointer[string]

// named lets each command below c set the schema before it runs.
func named(c *cobra.Command) {
	if run := c.RunE; run != nil {
		c.RunE = func(cmd *cobra.Command, args []string) error {
			name := strings.ReplaceAll(cmd.CommandPath(), " ", "-") + "/1"
			schema.Store(&name)
			return run(cmd, args)
		}
	}
	for _, sub := range c.Commands() {
		named(sub)
	}
}

// PrintJSON prints a value as indented JSON. An object, and each object of a list, begins with its
// schema.
func PrintJSON(w io.Writer, v any) error {
	text, err := json.Marshal(v)
	if err != nil {
		return err
	}
	if name := schema.Load(); name != nil {
		text = withSchema(text, *name)
	}
	var out bytes.Buffer
	if err := json.Indent(&out, text, "", "  "); err != nil {
		return err
	}
	out.WriteByte('\n')
	_, err = w.Write(out.Bytes())
	return err
}

func withSchema(text []byte, name string) []byte {
	if len(text) > 0 && text[0] == '[' {
		var list []json.RawMessage
		if json.Unmarshal(text, &list) != nil {
			return text
		}
		for i := range list {
			list[i] = withSchema(list[i], name)
		}
		if marked, err := json.Marshal(list); err == nil {
			return marked
		}
		return text
	}
	var known struct {
		Schema *json.RawMessage `json:"schema"`
	}
	if len(text) < 2 || text[0] != '{' || json.Unmarshal(text, &known) != nil || known.Schema != nil {
		return text
	}
	head := fmt.Sprintf(`{"schema":%q`, name)
	if text[1] != '}' {
		head += ","
	}
	return append([]byte(head), text[1:]...)
}

// failure is what is printed on standard error under --json.
type failure struct {
	Schema string `json:"schema"`
	Error  string `json:"error"`
	Kind   string `json:"kind,omitempty"` // not found, invalid, unavailable, ...
	Code   int    `json:"exit_code"`
}

// printError prints an error: as people read it, or as JSON in one line if that was asked for.
func (p Program) printError(args []string, err error) {
	if end := slices.Index(args, "--"); end >= 0 {
		args = args[:end]
	}
	if !slices.Contains(args, "--json") && !slices.Contains(args, "--json=true") {
		here, _ := os.Getwd() // without it, no message names it
		text := human.ErrorText(err, append([]string{here}, args...)...)
		fmt.Fprintln(os.Stderr, p.Name+":", cleanLines(text))
		return
	}
	f := failure{Schema: "honeyant-error/1", Error: honeyant.Plain(err), Code: p.ExitCode(err)}
	var known *honeyant.Error
	if errors.As(err, &known) {
		f.Kind = known.Kind.Error()
	}
	_ = json.NewEncoder(os.Stderr).Encode(f)
}
