// This file packs a directory's manifest for the receiver. A .env file is never part of the
// manifest that is sent.

package source

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/honeyant/honeyant/api/manifest"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/internal/parse/dotenv"
)

// Pack completes a request from a directory. It returns the paths that it leaves out.
func (r *Request) Pack(ctx context.Context, dir string) (left []string, err error) {
	r.Source, err = applicationDir(dir)
	if err != nil {
		return nil, err
	}
	left, err = r.scan(ctx)
	if err != nil {
		return nil, fmt.Errorf("in %s: %w", r.Source, err)
	}
	r.EnvFile = r.entryOf(r.EnvFile)
	if err := r.checkScript(r.firstProgram()); err != nil || len(r.Command) > 0 {
		return left, err
	}
	if r.PHP || r.UseProcfile || FindCompose(r.Source) == "" {
		return left, nil
	}
	return left, r.packProject()
}

func applicationDir(dir string) (string, error) {
	if info, err := os.Stat(filepath.Clean(dir)); err != nil || !info.IsDir() {
		return "", fmt.Errorf("%s is no directory; name the one with the application, such as: honeyant deploy ./shop", dir)
	}
	return filepath.Abs(dir)
}

func (r *Request) scan(ctx context.Context) (left []string, _ error) {
	r.Checkout = Checkout{}
	c := &r.Checkout
	if err := c.readIgnoreFile(r.Source); err != nil {
		return nil, err
	}
	above := filepath.Join(filepath.Dir(r.Source), manifest.IgnoreFile)
	if _, err := os.Stat(above); err == nil && c.Excluded == nil && r.Warn != nil {
		r.Warn(above + " does not count, because it is not in the deployed directory. Give its patterns with --exclude.")
	}
	flags, err := ParsePatterns(".", r.PatternLines()...)
	if err != nil {
		return nil, fmt.Errorf("--exclude or --include: %w", err)
	}
	r.Manifest, left, err = Scan(ctx, r.Source, slices.Concat(c.Excluded, flags, Patterns{SettingsFile})...)
	if err != nil && !errors.As(err, &c.Unreadable) { // the receiver knows whether those are needed
		return nil, err
	}
	if !slices.Concat(c.Excluded, flags).Match(EnvFile, false) {
		c.readDotEnv(r.Source)
	}
	c.readPrograms(r.Source)
	c.Git = r.readGit(ctx)
	return left, r.checkIncluded()
}

// entryOf returns the path under which the manifest has a file, or "".
func (r *Request) entryOf(file string) string {
	info, err := os.Stat(file)
	if file == "-" { // it may be redirected from a file
		info, err = os.Stdin.Stat()
	}
	if err != nil {
		return ""
	}
	for _, e := range r.Manifest.Entries {
		if e.Sum == "" || e.Size != info.Size() && r.Commit == "" {
			continue
		}
		if other, err := os.Stat(filepath.Join(r.Source, e.Path)); err == nil && os.SameFile(info, other) {
			return e.Path
		}
	}
	return ""
}

// HasBuild reports whether the request names a build.
func (r *Request) HasBuild() bool { return r.Build != nil && *r.Build != "" }

// firstProgram returns that of the build, which may replace the command's. It may be "".
func (r *Request) firstProgram() string {
	words := r.Command
	if r.HasBuild() {
		words = strings.Fields(*r.Build)
	}
	if len(words) == 0 {
		return ""
	}
	return words[0]
}

// checkScript spares a start that would fail with "No such file or directory".
func (r *Request) checkScript(name string) error {
	if !strings.Contains(name, "/") || !filepath.IsLocal(name) || LeadsOutside(r.Source, name) {
		return nil
	}
	f, err := os.Open(filepath.Join(r.Source, name))
	if err != nil { // the receiver judges the name
		return nil
	}
	defer f.Close()
	line, _ := bufio.NewReader(f).ReadSlice('\n') // a program need not have one
	if err := CheckProgramHead(name, line); err != nil {
		return err
	}
	if bytes.HasPrefix(line, []byte("#!")) && bytes.HasSuffix(line, []byte("\r\n")) {
		return fmt.Errorf("%s has the line ends of Windows, so Linux cannot start it; save it with LF", name)
	}
	if bytes.HasPrefix(line, []byte("#!"+r.Source+"/")) && r.Warn != nil {
		r.Warn(fmt.Sprintf("The first line of %s names an interpreter in %s, which the colony's machines may lack. "+
			"In a virtualenv, start the module instead, such as: -- .venv/bin/python -m %s", name, r.Source, filepath.Base(name)))
	}
	return nil
}

// CheckProgramHead refuses a program by its first bytes if it was built for a Mac.
func CheckProgramHead(name string, head []byte) error {
	const machO, universal = "\xcf\xfa\xed\xfe", "\xca\xfe\xba\xbe"
	if bytes.HasPrefix(head, []byte(machO)) || bytes.HasPrefix(head, []byte(universal)) {
		return fmt.Errorf("%s was built for a Mac, so Linux cannot start it. Build it for Linux, such as with: GOOS=linux GOARCH=amd64 go build", name)
	}
	return nil
}

// ReadEnv reads a .env file, or the standard input for "-".
func ReadEnv(name string) (_ map[string]string, err error) {
	f := os.Stdin
	if name != "-" {
		f, err = os.Open(name)
		if err != nil {
			return nil, err
		}
		defer f.Close()
	}
	env, err := dotenv.Read(f, spec.DatabaseVariables...)
	if err != nil && name != "-" {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return env, err
}
