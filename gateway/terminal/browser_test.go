package terminal

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant/test/browser"
)

func TestFloodsInABrowser(t *testing.T) {
	tab := browser.NewTab(t)
	s := serve(t, Options{})
	tab.Go(s.web.URL)
	// The shell reports by the title, which output cannot scroll away.
	tab.Eval(`var answers = 0, stage; void term.onTitleChange((title) => title === "key" ? answers++ : stage = title)`)
	run := func(line string) {
		tab.Type(line)
		tab.Press("Enter")
	}
	run(`title() { printf '\033]0;%s\007' "$1"; }; ls --color -l /; echo 蜜壺; title ready`)
	tab.Await(`window.stage === "ready"`)
	tab.Picture("terminal")

	// The paste is printed again, so both directions are busy.
	run(`stty -echo; title paste; tee pasted; title pasted`)
	tab.Await(`stage === "paste"`)
	line, began := strings.Repeat("蜜", 33)+"\n", time.Now()
	tab.Eval(fmt.Sprintf(`term.paste(%q.repeat(10000)); term.input("\x04")`, line))
	tab.Await(`stage === "pasted"`)
	t.Logf("pasted 1 MB in %v", time.Since(began))
	if got := must(os.ReadFile(s.dir + "/pasted")); string(got) != strings.Repeat(line, 10000) {
		t.Errorf("%d other bytes arrived", len(got))
	}

	// A key follows the paste, so its delay is the time that the paste takes.
	var pastes []time.Duration
	for i := range 5 {
		run(fmt.Sprintf(`title reads%d; wc -c; title read%[1]d`, i))
		tab.Await(fmt.Sprintf(`stage === "reads%d"`, i))
		began = time.Now()
		tab.Eval(fmt.Sprintf(`term.paste(%q.repeat(10000)); term.input("\x04")`, line))
		tab.Await(fmt.Sprintf(`stage === "read%d"`, i))
		pastes = append(pastes, time.Since(began))
	}
	slices.Sort(pastes)
	t.Logf("a key behind 1 MB that is not printed: %v", pastes)

	run(`(trap 'title stopped' INT; title again; cat)`)
	tab.Await(`stage === "again"`)
	tab.Eval(fmt.Sprintf(`term.paste(%q.repeat(10000))`, line))
	began = time.Now()
	tab.Eval(`term.input(interrupt)`)
	tab.Await(`stage === "stopped"`)
	t.Logf("Ctrl-C ended a paste after %v", time.Since(began))

	run(`(yes "$(seq -s ' ' 30)" | head -c 100000000; title printed) & title print; while read x; do title key; done`)
	tab.Await(`stage === "print"`)
	began = time.Now()
	var delays []time.Duration
	for tab.Eval(`stage`) != "printed" {
		pressed := time.Now()
		tab.Press("Enter")
		tab.Await(fmt.Sprint(`answers > `, len(delays)))
		delays = append(delays, time.Since(pressed))
	}
	slices.Sort(delays)
	n, memory := len(delays), tab.PeakMemory()
	t.Logf("printed 100 MB in %v; %d keys: median %v, 99%% %v, slowest %v; peak memory %d MB", time.Since(began), n, delays[n/2], delays[n*99/100], delays[n-1], memory/1e6)
	if delays[n*99/100] > 200*time.Millisecond || memory > 300e6 {
		t.Error("want keys within 200 ms, and at most 300 MB")
	}
	tab.Eval(`term.input("\x04exit\n")`)
	tab.Await(`$("state").textContent === "` + endExit + `"`)
}
