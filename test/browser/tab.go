package browser

import (
	"bufio"
	"cmp"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

const tabDeadline = 2 * time.Minute // of one step, on a busy machine

// Tab is a page in headless Chromium that a test operates by the DevTools protocol. An exception in
// the page fails the test.
type Tab struct {
	t       testing.TB
	to      *os.File
	from    *os.File
	reader  *bufio.Reader
	session string
	id      int
}

// Params are those of a DevTools method.
type Params = map[string]any

// NewTab starts a browser that reaches only 127.0.0.1 and trusts any certificate there. It skips
// the test as Open does.
func NewTab(t testing.TB) *Tab {
	cmd := chromium(t, "--remote-debugging-pipe", "--ignore-certificate-errors", "--window-size=1100,760", "--no-proxy-server",
		"--disable-component-update", "--disable-sync", "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1")
	b := &Tab{t: t}
	in, to, err := os.Pipe()
	b.check(err)
	defer in.Close()
	from, out, err := os.Pipe()
	b.check(err)
	defer out.Close()
	b.to, b.from, b.reader = to, from, bufio.NewReader(from)
	// The browser ends with its pipe. Wait waits for its children too, since they share Stderr.
	cmd.ExtraFiles, cmd.Cancel, cmd.WaitDelay, cmd.Stderr = []*os.File{in, out}, to.Close, 20*time.Second, io.Discard
	b.check(cmd.Start())
	t.Cleanup(func() {
		cmd.Wait()
		from.Close()
	})
	target := b.Call("Target.createTarget", Params{"url": "about:blank"})["targetId"]
	b.session = b.Call("Target.attachToTarget", Params{"targetId": target, "flatten": true})["sessionId"].(string)
	b.Call("Runtime.enable", Params{})
	return b
}

func (b *Tab) check(err error) {
	b.t.Helper()
	if err != nil {
		b.t.Fatal(err)
	}
}

// Call calls a DevTools method.
func (b *Tab) Call(method string, params Params) Params {
	b.t.Helper()
	b.id++
	request := Params{"id": b.id, "method": method, "params": params}
	if b.session != "" && !strings.HasPrefix(method, "SystemInfo.") {
		request["sessionId"] = b.session
	}
	text, err := json.Marshal(request)
	b.check(err)
	_, err = b.to.Write(append(text, 0))
	b.check(cmp.Or(err, b.from.SetReadDeadline(time.Now().Add(tabDeadline))))
	for {
		text, err := b.reader.ReadBytes(0)
		b.check(err)
		var m struct {
			ID            int
			Method        string
			Result, Error Params
		}
		b.check(json.Unmarshal(text[:len(text)-1], &m))
		if m.Error != nil || m.Result["exceptionDetails"] != nil || m.Method == "Runtime.exceptionThrown" {
			b.t.Fatalf("%s: %.1000s", method, text)
		}
		if m.ID == b.id {
			return m.Result
		}
	}
}

// Go loads an address.
func (b *Tab) Go(url string) {
	b.t.Helper()
	b.Call("Page.navigate", Params{"url": url})
	b.Await(`document.readyState === "complete"`)
}

// Eval returns the value of JavaScript, or of the promise that it gives.
func (b *Tab) Eval(script string) any {
	b.t.Helper()
	return b.Call("Runtime.evaluate", Params{"expression": script, "awaitPromise": true, "returnByValue": true})["result"].(Params)["value"]
}

// Await waits until a JavaScript condition holds.
func (b *Tab) Await(condition string) {
	b.t.Helper()
	b.Eval(fmt.Sprintf(`(async () => {
		for (const end = Date.now() + %d; !(%s); await new Promise((next) => setTimeout(next, 5))) {
			if (Date.now() > end) throw new Error("timed out; the page says: " + document.body.innerText);
		}
	})()`, tabDeadline.Milliseconds()/2, condition))
}

// Type enters text where the focus is.
func (b *Tab) Type(text string) { b.Call("Input.insertText", Params{"text": text}) }

// Press presses keys, named as in KeyboardEvent.key.
func (b *Tab) Press(keys ...string) {
	b.t.Helper()
	for _, key := range keys {
		event := Params{"type": "keyDown", "key": key, "windowsVirtualKeyCode": map[string]int{"Enter": 13, "Escape": 27}[key]}
		if key == "Enter" {
			event["text"] = "\r"
		}
		b.Call("Input.dispatchKeyEvent", event)
		event["type"] = "keyUp"
		b.Call("Input.dispatchKeyEvent", event)
	}
}

// Picture saves a screenshot in the directory $HONEYANT_PICTURES, if that is set.
func (b *Tab) Picture(name string) {
	if dir := os.Getenv("HONEYANT_PICTURES"); dir != "" {
		png, err := base64.StdEncoding.DecodeString(b.Call("Page.captureScreenshot", Params{})["data"].(string))
		b.check(cmp.Or(err, os.WriteFile(filepath.Join(dir, name+".png"), png, 0o644)))
	}
}

// PeakMemory returns the most that a page's process has had resident, with the browser's code.
func (b *Tab) PeakMemory() (peak int) {
	for _, p := range b.Call("SystemInfo.getProcessInfo", Params{})["processInfo"].([]any) {
		if p := p.(Params); p["type"] == "renderer" {
			status, err := os.ReadFile(fmt.Sprintf("/proc/%.0f/status", p["id"]))
			b.check(err)
			_, rest, _ := strings.Cut(string(status), "VmHWM:")
			var kib int
			_, err = fmt.Sscan(rest, &kib)
			b.check(err)
			peak = max(peak, kib<<10)
		}
	}
	return peak
}
