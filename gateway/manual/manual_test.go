package manual_test

import (
	"strings"
	"testing"

	"github.com/honeyant/honeyant/gateway/manual"
	"github.com/honeyant/honeyant/internal/inflight"
)

func TestWordsLeadToTheirPage(t *testing.T) {
	all, err := manual.Pages()
	if err != nil {
		t.Fatal(err)
	}
	all = append(all, manual.Codes()...)
	for query, want := range map[string]string{
		"固まる": "deadlines", "プロセスが固まる": "deadlines", "タイムアウト": "deadlines", "hang": "deadlines", "timeout": "deadlines", "client_idle": "deadlines",
		"keep": "keepalive", "keep-alive": "keepalive", "持続的接続": "keepalive",
		"content-type": "content-type", "Content-Type": "content-type", "文字化け": "content-type", "ｃｏｎｔｅｎｔ－ｔｙｐｅ": "content-type", "バイナリが表示される": "content-type",
		"再起動": "restart", "upgrade": "restart", "address already in use": "restart", "ポートが使われている": "restart", "kill": "looking",
		"self-signed": "origins", "old device": "origins", "protocol version": "origins", "long poll": "origins", "自己署名": "origins", "GW2211": "GW2211",
		"selftest": "selftest", "自己診断": "selftest", "certificate": "tls", "証明書": "tls", "reload": "config", "設定": "config", "Location": "mount", "GW2104": "GW2104",
		"bucket": "s3", "sshfs": "sftp", "ゴミ箱": "browser", "shell": "terminal",
		"smuggling": "smuggling", "webdav": "drive", "Finder": "drive", "ネットワークドライブ": "drive", "リクエストが拒否される": "smuggling",
	} {
		hits := all.Search(query)
		if len(hits) == 0 || hits[0].Page.Name != want {
			var got []string
			for _, h := range hits[:min(3, len(hits))] {
				got = append(got, h.Page.Name)
			}
			t.Errorf("%q: %v, want %s", query, got, want)
		}
	}
	if hits := all.Search("zxqv"); len(hits) > 0 {
		t.Error(hits)
	}
}

func TestPagesAreWhole(t *testing.T) {
	all, err := manual.Pages()
	if err != nil || len(all) < 8 {
		t.Fatalf("%d pages, %v", len(all), err)
	}
	for _, p := range all {
		if p.Title == "" || p.Words == "" || len(p.Text) < 100 || !strings.Contains(p.Text, "日本語") {
			t.Errorf("%s: %q %q", p.Name, p.Title, p.Words)
		}
	}
}

func TestEveryDeadlineIsInTheManual(t *testing.T) {
	all, err := manual.Pages()
	if err != nil {
		t.Fatal(err)
	}
	p, ok := all.Find("deadlines")
	if !ok {
		t.Fatal("there is no such page")
	}
	for _, l := range inflight.LimitTable() {
		if !strings.Contains(p.Text, string(l.Name)) && !strings.HasSuffix(string(l.Name), "_rate") {
			t.Errorf("%s is not explained", l.Name)
		}
	}
}

func FuzzSearch(f *testing.F) {
	f.Add("固まる keep")
	all, err := manual.Pages()
	if err != nil {
		f.Fatal(err)
	}
	f.Fuzz(func(_ *testing.T, query string) { all.Search(query) })
}
