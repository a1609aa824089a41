package fleet

import (
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"syscall"
	"testing"
)

func TestASecondInterruptCannotKeepAConnectionOpen(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("it reads /proc")
	}
	noted := filepath.Join(t.TempDir(), "stat")
	s := &ssh{command: []string{"sh", "-c", `read -r stat </proc/self/stat; echo "$stat" >"$0"`, noted}, sockets: t.TempDir()}
	s.close([]*host{{login: "a"}})
	stat, err := os.ReadFile(noted)
	if err != nil {
		t.Fatal(err)
	}
	if group := strings.Fields(string(stat))[4]; group == strconv.Itoa(syscall.Getpgrp()) {
		t.Error("the command that ends the connection gets the terminal's signals")
	}
}
