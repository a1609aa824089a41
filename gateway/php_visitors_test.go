package gateway_test

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant/gateway/server"
	"github.com/honeyant/honeyant/internal/host/phpfpm"
)

// phpSite serves files with three workers.
func phpSite(t *testing.T, files map[string]string) (url, dir string) {
	t.Setenv(phpfpm.Variable, startFPM(t))
	dir = phpFiles(t, t.TempDir(), files)
	return loadFlags(t, server.Source{PHP: dir}), dir
}

// sendOnly sends a request, and reads nothing.
func sendOnly(t *testing.T, url, request string) net.Conn {
	c, err := net.Dial("tcp", strings.TrimPrefix(url, "http://"))
	check(t, err)
	t.Cleanup(func() { c.Close() })
	_, err = io.WriteString(c, request)
	check(t, err)
	return c
}

func awaitSize(t *testing.T, file string, want int) {
	t.Helper()
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(10 * time.Millisecond) {
		text, _ := os.ReadFile(file)
		if len(text) == want {
			return
		}
		if time.Now().After(deadline) {
			t.Fatalf("%d scripts have got so far, want %d", len(text), want)
		}
	}
}

func TestPHPRunsARequestWhoseVisitorHasLeft(t *testing.T) {
	url, dir := phpSite(t, map[string]string{"cron.php": `<?php ignore_user_abort(true); file_put_contents('ran', 'x' . file_get_contents('php://input'), FILE_APPEND);`})
	for i := range 20 {
		body := "y"[:i%2]
		sendOnly(t, url, fmt.Sprintf("POST /cron.php HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Length: %d\r\n\r\n%s", len(body), body)).Close()
	}
	awaitSize(t, dir+"/ran", 30)
}

func TestPHPLearnsThatItsVisitorHasLeft(t *testing.T) {
	url, dir := phpSite(t, map[string]string{"index.php": `<?php register_shutdown_function('file_put_contents', __DIR__ . '/ended', 'x');
		while (true) { echo "tick\n"; flush(); usleep(50000); }`})
	resp := get(t, "GET", url)
	line, err := bufio.NewReader(resp.Body).ReadString('\n')
	if line != "tick\n" {
		t.Errorf("what the script has flushed arrives as %q: %v", line, err)
	}
	resp.Body.Close()
	awaitSize(t, dir+"/ended", 1)
}

func TestSlowReadersHoldNoWorker(t *testing.T) {
	t.Setenv("TMPDIR", t.TempDir())
	const lines, readers = 1500, 4
	url, dir := phpSite(t, map[string]string{"index.php": fmt.Sprintf(`<?php for ($i = 0; $i < %d; $i++) echo str_repeat(sprintf('%%08d', $i), 1000);
		file_put_contents('done', 'x', FILE_APPEND);`, lines)})
	var last net.Conn
	for range readers {
		last = sendOnly(t, url, "GET / HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n")
	}
	awaitSize(t, dir+"/done", readers)
	var want strings.Builder
	for i := range lines {
		want.WriteString(strings.Repeat(fmt.Sprintf("%08d", i), 1000))
	}
	if got := answer(http.ReadResponse(bufio.NewReader(last), nil)); got != want.String() {
		t.Errorf("the reader gets %d other bytes", len(got))
	}
}

func TestPHPTakesLargeBodies(t *testing.T) {
	url, _ := phpSite(t, map[string]string{
		"sum.php":   `<?php echo $_SERVER['CONTENT_LENGTH'], ' ', hash_file('sha256', 'php://input');`,
		"first.php": `<?php echo str_repeat('x', 3000000);`,
	})
	body := bytes.Repeat([]byte("abcdefg"), 1<<20)
	put := func(script string, body io.Reader) string {
		r, err := http.NewRequest(http.MethodPut, url+script, body)
		check(t, err)
		return answer((&http.Client{Timeout: time.Minute}).Do(r))
	}
	for _, size := range []int{phpReadAheadSize, phpReadAheadSize + 1, len(body)} {
		want := fmt.Sprintf("%d %x", size, sha256.Sum256(body[:size]))
		if got := put("/sum.php", io.MultiReader(bytes.NewReader(body[:size]))); got != want {
			t.Errorf("%d bytes without a length: %q", size, got)
		}
	}
	if got := put("/first.php", bytes.NewReader(body)); len(got) != 3000000 {
		t.Errorf("a script that answers before it reads gives %.40q", got)
	}
}

// Go discards the rest of a body when the answer begins, if that rest is under 256 KiB.
func TestABodyWithoutASpoolOutlastsTheAnswersBeginning(t *testing.T) {
	url, _ := phpSite(t, map[string]string{"index.php": `<?php echo 'got '; flush(); echo strlen(file_get_contents('php://input'));`})
	t.Setenv("TMPDIR", "/none")
	const rest = 100_000
	c := sendOnly(t, url, fmt.Sprintf("PUT / HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Length: %d\r\n\r\n%s", 400_000+rest, make([]byte, 400_000)))
	check(t, c.SetDeadline(time.Now().Add(time.Minute)))
	resp, err := http.ReadResponse(bufio.NewReader(c), nil)
	check(t, err)
	_, err = c.Write(make([]byte, rest))
	if got := answer(resp, err); got != "got 500000" {
		t.Errorf("the script says %q", got)
	}
}

func TestAMissingPathGoesToTheNearestApplication(t *testing.T) {
	const tell = `<?php /* an */ echo $_SERVER['SCRIPT_NAME']; /* application */`
	url, _ := phpSite(t, map[string]string{
		"index.php": tell, "a/blog/index.php": tell, "a/blog/content/index.php": "<?php\n// Nothing here.\n", "a/blog/content/theme/index.php": tell,
		"a/blog/empty/file": "", "img/index.php": `<?php header("Location: ../"); exit;`, "address.php": `<?php echo $_SERVER['SERVER_ADDR'];`,
	})
	for path, want := range map[string]string{
		"/a/post/": "/index.php", "/img/none.png": "/index.php", "/a/blog/2027/post/": "/a/blog/index.php", "/a/blog/post": "/a/blog/index.php", "/a/blog/empty/": "/a/blog/index.php",
		"/a/blog/content/none.jpg": "/a/blog/index.php", "/a/blog/content/theme/none.css": "/a/blog/index.php", "/a/blog/empty/file/x": "/a/blog/index.php",
		"/a/blog/content/": "", "/address.php": "127.0.0.1",
	} {
		if got := answer(get(t, "GET", url+path), nil); got != want {
			t.Errorf("%s gives %q, want %q", path, got, want)
		}
	}
}

func TestWhatHtaccessDeniesIsPrivate(t *testing.T) {
	const page = `<?php echo 'page';`
	url, dir := phpSite(t, map[string]string{
		"index.php": page, "data/pages/start.txt": "secret", "data/run.php": page, "docs/index.html": "secret", "tool/index.php": page, "open.css": "open",
		"cms/index.php": `<?php echo 'cms';`, "cms/content/a.txt": "secret", "cms/content/index.php": page, "cms/a.css": "open",
		"cms/.htaccess": "RewriteEngine on\nRewriteRule ^content/(.*) index.php [L]",
		".htaccess":     "<Files index.html>\nRequire all denied\n</Files>", "tool/.htaccess": "<Files index.php>\nDeny from all\n</Files>",
	})
	if got := answer(http.Get(url + "/data/pages/start.txt")); got != "secret" {
		t.Fatalf("without a denial: %q", got)
	}
	phpFiles(t, dir, map[string]string{"data/.htaccess": "Require all denied"})
	for _, path := range strings.Fields(`/data/pages/start.txt //data/pages/start.txt /x/../data/pages/start.txt /%64ata%2Fpages/start.txt /data/pages/start.txt/
		/data/ /data/none /data/run.php /data/run.php/x /docs/ /docs /tool/ /tool/route`) {
		if got := answer(get(t, "GET", url+path), nil); got != "403" {
			t.Errorf("%s gives %q", path, got)
		}
	}
	for path, want := range map[string]string{"/": "page", "/post/": "page", "/open.css": "open",
		"/cms/a.css": "open", "/cms/content/a.txt": "cms", "/cms/content/": "cms", "/cms/content/index.php": "cms"} {
		if got := answer(http.Get(url + path)); got != want {
			t.Errorf("%s gives %q", path, got)
		}
	}
}
