// A test that follows a whole page types its blocks in turn, whether they show output or not.

package shown

import (
	"regexp"
	"strings"
)

var codeBlock = regexp.MustCompile("(?ms)^```\\w*\n.*?^```")

// Block is a block of commands, with its fences.
type Block string

// Blocks returns those of a page's text.
func Blocks(page string) (all []Block) {
	for _, block := range codeBlock.FindAllString(page, -1) {
		all = append(all, Block(block))
	}
	return all
}

// Runs returns the block's commands. Without prompts, the whole block is one, and shows no output.
func (b Block) Runs() []Run {
	if runs := Runs(string(b)); len(runs) > 0 {
		return runs
	}
	_, script, _ := strings.Cut(strings.TrimSuffix(string(b), "\n```"), "\n")
	return []Run{{Command: script}}
}

// Script returns the block's commands without prompts and output.
func (b Block) Script() string {
	var script strings.Builder
	for _, r := range b.Runs() {
		script.WriteString(r.Command + "\n")
	}
	return script.String()
}
