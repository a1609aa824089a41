// This file lists recorded losses page by page. It acknowledges only those that it has printed,
// since the colony then forgets them.

package recovery

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/cmd/internal/console"
	"github.com/honeyant/honeyant/internal/human"
)

// ListLosses goes page by page, and acknowledges only what it could print.
func ListLosses(ctx context.Context, c console.Console, ack bool) error {
	var page api.LossList
	printed := 0
	names := sync.OnceValue(func() console.Names { return c.Names(ctx) })
	for more := true; more; more = len(page.Seen.Next) > 0 {
		last := page.Seen
		page = api.LossList{}
		if err := api.LossesLsMethod.Call(ctx, c.Client().Call, last, &page); err != nil {
			return err
		}
		var text strings.Builder
		if !c.JSON {
			showLosses(&text, &page, printed, names)
		} else if err := encodeLosses(&text, page, printed); err != nil {
			return err
		}
		if _, err := io.WriteString(os.Stdout, text.String()); err != nil {
			return err
		}
		printed += len(page.Losses)
		if ack && len(page.Losses) > 0 {
			if err := api.LossesAckMethod.Call(ctx, c.Client().Call, page.Seen, nil); err != nil {
				return err
			}
		}
	}
	switch {
	case c.JSON || printed == 0:
	case ack:
		fmt.Println("The losses above are acknowledged.")
	default:
		fmt.Println("When you have dealt with them: honeyant losses ack")
	}
	if page.Unreached != "" {
		return command.Silent(command.Unreachable)
	}
	return nil
}

// encodeLosses writes a page's part of one JSON document, which may not fit into memory.
func encodeLosses(w *strings.Builder, page api.LossList, printed int) error {
	var frame strings.Builder
	all := page.Losses
	page.Losses = []api.Loss{}
	if err := command.PrintJSON(&frame, page); err != nil {
		return err
	}
	head, tail, _ := strings.Cut(frame.String(), `"losses": [`)
	if printed == 0 {
		w.WriteString(head + `"losses": [`)
	}
	for i, l := range all {
		text, err := json.Marshal(l)
		if err != nil {
			return err
		}
		if printed+i > 0 {
			w.WriteByte(',')
		}
		fmt.Fprintf(w, "\n    %s", text)
	}
	if len(page.Seen.Next) == 0 {
		w.WriteString(tail)
	}
	return nil
}

func showLosses(w io.Writer, page *api.LossList, printed int, names func() console.Names) {
	for i := range page.Losses {
		l := &page.Losses[i]
		fmt.Fprintf(w, "%s  %-8s  %s\n", l.Last.Local().Format(time.DateTime), l.Kind, command.Clean(lossText(l, names)))
	}
	switch {
	case len(page.Seen.Next) > 0:
		return
	case page.Unreached != "":
		fmt.Fprintf(w, "The colony's record cannot be read now: %s\n", command.Clean(page.Unreached))
	case printed+len(page.Losses)+len(page.Elsewhere) == 0:
		fmt.Fprintln(w, "No loss is on record.")
	}
	if page.ConflictBytes > 0 {
		fmt.Fprintf(w, "The versions in /.conflicts take %s. They stay until you delete them.\n", human.Size(page.ConflictBytes))
	}
	if len(page.Elsewhere) > 0 {
		fmt.Fprintf(w, "Further losses are held by %s. Run this command there.\n", command.Clean(names().Join(page.Elsewhere, ", ")))
	}
}

// lossText says what was lost, how much, and why.
func lossText(l *api.Loss, names func() console.Names) string {
	what := l.Path
	switch {
	case l.Rest:
		what = "further ones in " + cmp.Or(what, "/")
	case what == "" && l.Inode != 0:
		what = fmt.Sprintf("inode %d", l.Inode)
	case what == "":
		what = "no path"
	}
	var facts []string
	if l.Node != "" {
		facts = append(facts, names().Of(l.Node))
	}
	if l.Count > 1 {
		facts = append(facts, console.CountText(l.Count))
	}
	if l.Bytes > 0 {
		facts = append(facts, human.Size(int64(l.Bytes)))
	}
	if l.Changes > 0 {
		facts = append(facts, "names or attributes")
	}
	if l.Last.Sub(l.First) >= time.Minute {
		facts = append(facts, "since "+l.First.Local().Format(time.DateTime))
	}
	if l.Searching {
		facts = append(facts, "still looking for paths")
	}
	if len(facts) > 0 {
		what += " (" + strings.Join(facts, ", ") + ")"
	}
	return strings.TrimSuffix(what+": "+l.Detail, ": ")
}
