//go:build linux && !desk

// This file refuses a service's command that is written for a shell, with quotes or a leading
// variable. The name of a program on this machine is never refused.

package main

import (
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/internal/lazyregexp"
	"github.com/honeyant/honeyant/internal/shell"
)

var assignment = lazyregexp.New(`^[A-Za-z_]\w*=`)

// checkNoShellLine refuses a command that only a shell could run. It starts in dir.
func checkNoShellLine(dir string, words []string) error {
	isProgram := func(name string) bool {
		if strings.Contains(name, "/") && !filepath.IsAbs(name) {
			name, _ = filepath.Abs(filepath.Join(dir, name)) // "" is no program
		}
		_, err := exec.LookPath(name)
		return err == nil
	}
	if len(words) == 0 || isProgram(words[0]) {
		return nil
	}
	first, _, several := strings.Cut(words[0], " ")
	variable := assignment.MatchString(first)
	quoted := several && (variable || !strings.Contains(first, "/") || isProgram(first))
	if !quoted && !variable {
		return nil
	}
	var line []string
	for _, word := range words {
		line = append(line, shell.Word(word))
	}
	if quoted {
		line[0] = words[0]
	}
	if variable {
		line[0] = "env " + line[0]
	}
	if quoted && strings.ContainsAny(words[0], "&|;<>$`*") {
		line[0] = "sh -c " + shell.Word(words[0])
	}
	return command.Usagef("no shell reads the command, so %q would be the name of a program. Write: -- %s", words[0], strings.Join(line, " "))
}
