package proc

import (
	"bufio"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"testing"
)

func TestBothWaysFindTheDescendants(t *testing.T) {
	cmd := exec.Command("sh", "-c", `sh -c 'echo $$; exec cat'; true`)
	input, _ := cmd.StdinPipe() // Start fails then
	output, _ := cmd.StdoutPipe()
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	defer cmd.Wait()
	defer input.Close()
	child, grandchild := cmd.Process.Pid, 0
	if _, err := fmt.Fscanln(bufio.NewReader(output), &grandchild); err != nil {
		t.Fatal(err)
	}
	want := []int{child, grandchild}
	for _, got := range [][]int{WithDescendants(child), WithDescendants(child, grandchild), descend([]int{child}, childrenOfAll())} {
		if !slices.Equal(got, want) {
			t.Errorf("%v, want %v", got, want)
		}
	}
	if all := WithDescendants(os.Getpid()); !slices.Contains(all, grandchild) {
		t.Errorf("%v lacks %d", all, grandchild)
	}
}
