package namespaces_test

import (
	"fmt"
	"os"
	"testing"

	"github.com/honeyant/honeyant/provision/localcluster"
)

// TestMain builds the program once for all colonies.
func TestMain(m *testing.M) {
	if os.Getenv(localcluster.ProgramEnv) == "" && (plan{}).options().Check() == nil {
		dir, err := os.MkdirTemp("", "honeyant-program-")
		if err != nil {
			panic(err)
		}
		defer os.RemoveAll(dir)
		program, err := localcluster.Build(dir)
		if err != nil {
			panic(fmt.Errorf("building the program: %w", err))
		}
		os.Setenv(localcluster.ProgramEnv, program)
	}
	m.Run()
}
