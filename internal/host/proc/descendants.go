// This file lists the descendants of processes, where the kernel can, without a look at all others.

package proc

import (
	"os"
	"slices"
	"strings"
)

// WithDescendants returns the processes and all below them, parents first. It can miss some while
// others end, so it is no way to find all that must be killed.
func WithDescendants(roots ...int) []int {
	children := childrenByThread
	if _, err := os.Stat(ThisThread.path("children")); err != nil { // it is an option of the kernel
		children = childrenOfAll()
	}
	return descend(roots, children)
}

func descend(roots []int, children func(pid int) []int) (all []int) {
	seen := map[int]bool{}
	for queue := slices.Clone(roots); len(queue) > 0; queue = queue[1:] {
		if pid := queue[0]; !seen[pid] {
			seen[pid] = true
			all, queue = append(all, pid), append(queue, children(pid)...)
		}
	}
	return all
}

func childrenByThread(pid int) (children []int) {
	p := Of(pid)
	for _, id := range p.Threads() {
		for child := range strings.FieldsSeq(read(p.Thread(id).path("children"))) {
			children = append(children, int(number(child)))
		}
	}
	return children
}

func childrenOfAll() func(pid int) []int {
	stats, _ := Stats() // then none are known
	children := map[int][]int{}
	for pid, s := range stats {
		children[s.Parent] = append(children[s.Parent], pid)
	}
	return func(pid int) []int { return children[pid] }
}
