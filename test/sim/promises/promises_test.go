package promises

import (
	"flag"
	"strings"
	"sync"
	"testing"

	"go.uber.org/goleak"
	"pgregory.net/rapid"

	"github.com/honeyant/honeyant/internal/failpoint/failpointtest"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// What status says is so: as many machines as it names may die at any moment, and where it names
// none there is one that is missed.
func TestStatusKeepsItsPromises(t *testing.T) {
	byDefault(t, "rapid.checks", "60") // a fifth of that under -short
	byDefault(t, "rapid.nofailfile", "true")
	if testing.Short() {
		byDefault(t, "rapid.seed", "20000") // CI looks whether the known stays; `make suite NAME=promises` finds the new
	}
	failpointtest.MustReach(t)
	var first sync.Once // goroutines run as they like: the same plan may go well the next time
	rapid.Check(t, func(rt *rapid.T) {
		broken, story := play(t, plans().Draw(rt, "plan"))
		if broken == "" {
			return
		}
		first.Do(func() { t.Logf("%s:\n%s", broken, strings.Join(story, "\n")) })
		for _, line := range story {
			rt.Log(line)
		}
		rt.Fatal(broken)
	})
}

// byDefault sets a flag that was not given.
func byDefault(t *testing.T, name, value string) {
	t.Helper()
	if f := flag.Lookup(name); f.Value.String() == f.DefValue {
		if err := flag.Set(name, value); err != nil {
			t.Fatal(err)
		}
	}
}
