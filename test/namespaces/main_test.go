package namespaces_test

import (
	"fmt"
	"os"
	"testing"

	"github.com/honeyant/honeyant/internal/testing/testcolony"
)

// TestMain builds the program once for all colonies.
func TestMain(m *testing.M) {
	if os.Getenv(testcolony.ProgramEnv) == "" && (plan{}).options().Check() == nil {
		dir, err := os.MkdirTemp("", "honeyant-program-")
		if err != nil {
			panic(err)
		}
		defer os.RemoveAll(dir)
		program, err := testcolony.Build(dir)
		if err != nil {
			panic(fmt.Errorf("building the program: %w", err))
		}
		os.Setenv(testcolony.ProgramEnv, program)
	}
	m.Run()
}
