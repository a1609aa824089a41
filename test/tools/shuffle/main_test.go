package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestAHookKeepsTheLineNumbers(t *testing.T) {
	const source = "package p\n\nfunc (t) runqget() {\n}\n\nfunc runqget() {\n\tg()\n}\n"
	const want = "package p\n\nfunc (t) runqget() {\n}\n\nfunc runqget() {" + hook + "\n\tg()\n}\n"
	got, err := insertHook([]byte(source))
	if err != nil || string(got) != want {
		t.Errorf("got %q, %v", got, err)
	}
}

func TestAChangedRuntimeIsRefused(t *testing.T) {
	runtime, dir := t.TempDir(), t.TempDir()
	err := os.WriteFile(filepath.Join(runtime, hookedFile), []byte("package runtime\n"), 0o644)
	if err != nil {
		t.Fatal(err)
	}
	err = writeOverlay(runtime, dir)
	if err == nil || !strings.Contains(err.Error(), "there is no function") {
		t.Errorf("got %v", err)
	}
}

func TestAnOverlayWithoutEffectIsRefused(t *testing.T) {
	dir := t.TempDir()
	err := os.WriteFile(filepath.Join(dir, "overlay.json"), []byte("{}"), 0o644)
	if err != nil {
		t.Fatal(err)
	}
	err = check(dir)
	if err == nil || !strings.Contains(err.Error(), "order of goroutines") {
		t.Errorf("got %v", err)
	}
}
