package bootstrap

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/cluster"
	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/provision/kubeapi"
)

type pin = [sha256.Size]byte

// world is an API server with slow and lost answers, and the nodes of a DaemonSet. Time is
// simulated. test/kubernetes has the real ones.
type world struct {
	t     *testing.T
	nodes []*machine

	mu      sync.Mutex // guards what follows, and the machines
	random  *rand.Rand
	version int
	data    secretData
	refuse  bool // changes of the Secret, with a quote of the request
	down    bool // the API server
	pods    int  // made so far
	founded int
	tokens  map[string]bool // all that were made: whether they are valid
	log     bytes.Buffer
}

type machine struct {
	dir, pod    string // no pod: the DaemonSet has not made it yet
	failed      string // an earlier pod that is still listed
	colony      pin    // zero: none
	ready, dies bool   // dies: while it founds
	mountOnly   bool
	restore     bool
	stop        func()
}

func simulate(t *testing.T, seed uint64, nodes int, f func(*world)) {
	synctest.Test(t, func(t *testing.T) {
		w := &world{t: t, random: rand.New(rand.NewPCG(seed, 0)), tokens: map[string]bool{}}
		for range nodes {
			w.nodes = append(w.nodes, &machine{dir: t.TempDir(), stop: func() {}})
		}
		defer func() {
			for _, m := range w.nodes {
				m.stop()
			}
			for token := range w.tokens {
				if log := w.log.String(); strings.Contains(log, token) || strings.Contains(log, base64.StdEncoding.EncodeToString([]byte(token))) {
					t.Error("the log has a token")
				}
			}
			if t.Failed() {
				t.Logf("seed %d:\n%s", seed, &w.log)
			}
		}()
		f(w)
	})
}

func (w *world) do(f func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	f()
}

func (w *world) roll(n int) (i int) {
	w.do(func() { i = w.random.IntN(n) })
	return i
}

func (w *world) Write(line []byte) (int, error) {
	w.do(func() { w.log.Write(line) })
	return len(line), nil
}

func (w *world) RoundTrip(req *http.Request) (*http.Response, error) {
	if err := wait.For(req.Context(), time.Duration(w.roll(500))*time.Millisecond); err != nil {
		return nil, err
	}
	answer := httptest.NewRecorder()
	w.do(func() {
		code, body := w.serve(req)
		answer.WriteHeader(code)
		_ = json.NewEncoder(answer).Encode(body)
	})
	if req.Method == http.MethodPatch && w.roll(4) == 0 {
		return nil, errors.New("the answer is lost")
	}
	return answer.Result(), nil
}

type object = map[string]any

func (w *world) serve(req *http.Request) (int, any) {
	if w.down {
		return http.StatusServiceUnavailable, object{}
	}
	switch req.Method + " " + req.URL.RequestURI() {
	case "GET " + fmt.Sprintf(secretPath, "ns"):
		return http.StatusOK, object{"metadata": object{"resourceVersion": fmt.Sprint(w.version)}, "data": w.data}
	case "GET " + fmt.Sprintf(setPath, "ns"):
		return http.StatusOK, object{"status": object{"desiredNumberScheduled": len(w.nodes)}}
	case "GET " + fmt.Sprintf(podsPath, "ns"):
		var items []object
		for i, m := range w.nodes {
			for _, name := range strings.Fields(m.failed + " " + m.pod) {
				items = append(items, object{"metadata": object{"name": name}, "spec": object{"nodeName": fmt.Sprint(i)}, "status": object{"hostIP": fmt.Sprint("2001:db8::", i),
					"conditions": []object{{"type": "Ready", "status": map[bool]string{true: "True", false: "False"}[m.ready]}}}})
			}
		}
		return http.StatusOK, object{"items": items}
	case "PATCH " + fmt.Sprintf(secretPath, "ns"):
		raw, _ := io.ReadAll(req.Body)
		var s secret
		if err := json.Unmarshal(raw, &s); err != nil || w.refuse {
			return http.StatusUnprocessableEntity, object{"message": "refused: " + string(raw)}
		}
		if v := s.Metadata.ResourceVersion; v != "" && v != fmt.Sprint(w.version) {
			return http.StatusConflict, object{}
		}
		w.set(s.Data)
		return http.StatusOK, object{}
	}
	return http.StatusNotFound, object{}
}

func (w *world) set(data secretData) { w.version, w.data = w.version+1, data }

// start gives each machine a new pod, which does what the container does.
func (w *world) start(machines ...*machine) {
	for _, m := range machines {
		m.stop()
		ctx, cancel := context.WithCancel(context.Background())
		d := &Daemon{API: &kubeapi.API{URL: "http://api", Namespace: "ns", HTTP: &http.Client{Transport: w}, TokenFile: os.DevNull},
			Dir: m.dir, MountOnly: m.mountOnly, Restore: m.restore, Log: slog.New(slog.NewTextHandler(w, nil))}
		w.do(func() { w.pods++; m.pod = fmt.Sprint("daemon-", w.pods); d.Pod = m.pod })
		var running sync.WaitGroup
		running.Go(func() {
			if err := w.run(ctx, m, d); err != nil {
				d.Log.Error(err.Error())
			}
			w.do(func() { m.ready = false })
		})
		m.stop = func() { cancel(); running.Wait() }
	}
}

func (w *world) run(ctx context.Context, m *machine, d *Daemon) error {
	found := func(context.Context) (err error) {
		w.do(func() {
			if m.dies {
				err = errors.New("killed")
				return
			}
			w.founded++
			m.colony = pin{byte(w.founded)}
		})
		return err
	}
	join := func(_ context.Context, j api.Join) (err error) {
		err = errors.New("not joined")
		token, _ := cluster.ParseToken(j.Token)
		w.do(func() {
			for i, other := range w.nodes {
				if j.Address == net.JoinHostPort(fmt.Sprint("2001:db8::", i), "7268") && other.ready && other.colony == token.Pin && w.tokens[j.Token] {
					m.colony, err = other.colony, nil
				}
			}
			if !w.tokens[j.Token] && strings.HasPrefix(j.Address, "[2001:db8::0]") { // the others fail otherwise
				err = honeyant.E("cluster.Join", honeyant.Permission, "", nil)
			}
		})
		return err
	}
	if m.colony == (pin{}) {
		if err := d.Enter(ctx, "7268", found, join); err != nil {
			return err
		}
	}
	member := Member{Daemon: d, Pin: m.colony, Call: func(_ context.Context, method string, params, result any) error {
		w.do(func() {
			if list, ok := result.(*[]api.TokenStatus); ok {
				for text, valid := range w.tokens {
					if token, _ := cluster.ParseToken(text); valid {
						*list = append(*list, api.TokenStatus{Name: token.Name()})
					}
				}
				return
			}
			if method == "token.revoke" {
				w.tokens[params.(api.RevokeRequest).Token] = false
				return
			}
			token := cluster.NewToken(m.colony).String()
			w.tokens[token], result.(*api.Join).Token = true, token
		})
		return nil
	}}
	if err := member.Check(ctx); err != nil {
		return err
	}
	w.do(func() { m.ready = true })
	return member.Keep(ctx)
}

func (w *world) wipe(machines ...*machine) {
	for _, m := range machines {
		m.stop()
		w.do(func() { m.dir, m.colony = w.t.TempDir(), pin{} })
	}
}

// expect lets three minutes pass. Then so many colonies were ever founded, so many daemons serve
// the last one, and the log has a text.
func (w *world) expect(founded, serving int, text string) {
	w.t.Helper()
	_ = wait.For(w.t.Context(), 3*time.Minute)
	w.mu.Lock()
	defer w.mu.Unlock()
	ready := slices.DeleteFunc(slices.Clone(w.nodes), func(m *machine) bool { return !m.ready })
	if w.founded != founded || len(ready) != serving || slices.ContainsFunc(ready, func(m *machine) bool { return m.colony != pin{byte(founded)} }) {
		w.t.Fatalf("%d colonies and %d daemons, want %d and %d of the last", w.founded, len(ready), founded, serving)
	}
	if !strings.Contains(w.log.String(), text) {
		w.t.Fatalf("the log lacks %q", text)
	}
}

func TestAllStartAtOnce(t *testing.T) {
	for seed := range uint64(20) {
		nodes := 1 + int(seed%5)
		simulate(t, seed, nodes, func(w *world) {
			w.start(w.nodes...)
			for range seed / 5 * 3 { // pods are replaced meanwhile
				_ = wait.For(w.t.Context(), time.Duration(w.roll(2000))*time.Millisecond)
				w.start(w.nodes[w.roll(nodes)])
			}
			w.expect(1, nodes, "")
		})
	}
}

func TestTheFoundingWaitsForEveryNode(t *testing.T) {
	simulate(t, 1, 3, func(w *world) {
		w.start(w.nodes[:2]...)
		w.expect(0, 0, "does not have all its pods")
		w.do(func() { w.nodes[2].pod = "late" })
		w.expect(0, 0, "may have a colony: late")
		w.start(w.nodes[2])
		w.expect(1, 3, "")
	})
}

func TestTwoPodsOfOneNodeCountOnce(t *testing.T) {
	simulate(t, 1, 2, func(w *world) {
		empty, member := w.nodes[0], w.nodes[1]
		member.colony = pin{9}
		w.start(empty)
		w.expect(0, 0, "does not have all its pods")
		empty.stop()
		w.do(func() { empty.failed = empty.pod })
		w.start(empty)
		w.expect(0, 0, "")
	})
}

func TestADaemonThatComesBackEmptyJoins(t *testing.T) {
	for _, secretLost := range []bool{false, true} {
		for empty := range 3 { // one of them has founded the colony
			simulate(t, 1, 3, func(w *world) {
				w.start(w.nodes...)
				w.expect(1, 3, "")
				for _, m := range w.nodes {
					m.stop()
				}
				if secretLost {
					w.do(func() { w.set(secretData{}) })
				}
				w.wipe(w.nodes[empty])
				w.start(w.nodes[empty])
				w.expect(1, 0, "")
				w.start(w.nodes...)
				w.expect(1, 3, "")
			})
		}
	}
}

func TestOnlyTheOperatorBeginsAnew(t *testing.T) {
	simulate(t, 1, 3, func(w *world) {
		w.start(w.nodes...)
		w.expect(1, 3, "")
		w.wipe(w.nodes...)
		w.start(w.nodes...)
		w.expect(1, 0, "none of its daemons is ready")
		w.do(func() { w.set(secretData{}) })
		w.expect(2, 3, "")

		w.nodes[0].stop()
		w.do(func() { w.nodes[0].colony = pin{1} }) // its old disk is back
		w.start(w.nodes[0])
		w.expect(2, 2, "belongs to another colony")

		// Members start without the API server. The stranger stops when it can read the Secret.
		w.do(func() { w.down = true })
		w.start(w.nodes...)
		_ = wait.For(w.t.Context(), time.Minute)
		w.do(func() {
			if w.down = false; slices.ContainsFunc(w.nodes, func(m *machine) bool { return !m.ready }) {
				w.t.Error("a member waits for the API server")
			}
		})
		w.expect(2, 2, "")

		// A wrong token in the Secret stops no daemon that has seen the right one.
		w.do(func() { w.set(secretData{Token: []byte(cluster.NewToken(pin{9}).String())}) })
		w.expect(2, 2, "")
	})
}

func TestAClaimLastsAsLongAsTheFoundersDisk(t *testing.T) {
	simulate(t, 1, 3, func(w *world) {
		dirs := map[*machine]string{}
		for _, m := range w.nodes {
			m.dies, dirs[m] = true, m.dir
		}
		w.start(w.nodes...)
		w.expect(0, 0, "killed")
		w.wipe(w.nodes...)
		for _, m := range w.nodes {
			m.dies = false
		}
		w.start(w.nodes...)
		w.expect(0, 0, "another daemon founds the colony")
		for m, dir := range dirs {
			m.dir = dir
		}
		w.start(w.nodes...)
		w.expect(1, 3, "")
	})
}

func TestMembersRenewTheSecret(t *testing.T) {
	simulate(t, 1, 3, func(w *world) {
		w.start(w.nodes...)
		w.expect(1, 3, "")
		w.do(func() {
			w.tokens[string(w.data.Token)], w.refuse = false, true
			w.set(secretData{})
		})
		w.expect(1, 3, "refused")
		w.do(func() { w.refuse = false })
		w.expect(1, 3, "")
		w.do(func() {
			for token, valid := range w.tokens {
				if valid != (token == string(w.data.Token)) {
					w.t.Errorf("valid is %v for a token; only the Secret's may be", valid)
				}
			}
			if len(w.data.Token) == 0 {
				w.t.Error("the Secret has no token")
			}
		})
	})
}

func TestABadTokenStoresNothing(t *testing.T) {
	simulate(t, 1, 1, func(w *world) {
		cut := cluster.NewToken(pin{1}).String()[:60]
		w.tokens[cut], w.data.Token = false, []byte(cut)
		w.start(w.nodes...)
		w.expect(0, 0, "the Secret colony has a bad token")
		if left, err := os.ReadDir(w.nodes[0].dir); len(left) > 0 || err != nil {
			w.t.Errorf("stored %v; %v", left, err)
		}
	})
}

func TestARevokedTokenIsReplaced(t *testing.T) {
	simulate(t, 1, 3, func(w *world) {
		w.start(w.nodes...)
		w.expect(1, 3, "")
		w.do(func() { w.tokens[string(w.data.Token)] = false })
		w.wipe(w.nodes[2])
		w.start(w.nodes[2])
		w.expect(1, 3, "")
	})
}

func TestANodeSaysThatItWaitsForARevokedToken(t *testing.T) {
	simulate(t, 1, 3, func(w *world) {
		w.start(w.nodes...)
		w.expect(1, 3, "")
		w.do(func() { w.tokens[string(w.data.Token)], w.refuse = false, true })
		w.wipe(w.nodes[2])
		w.start(w.nodes[2])
		w.expect(1, 2, "refuses the token in the Secret colony: it was revoked")
		w.do(func() { w.refuse = false })
		w.expect(1, 3, "")
	})
}

func TestANodeThatOnlyMountsFoundsNothing(t *testing.T) {
	simulate(t, 1, 3, func(w *world) {
		for _, m := range w.nodes {
			m.mountOnly = true
		}
		w.start(w.nodes...)
		w.expect(0, 0, storeLabel)
		w.nodes[1].mountOnly = false
		w.start(w.nodes[1])
		w.expect(1, 3, "")
	})
}

func TestDaemonsWaitForARestoreAndJoinIt(t *testing.T) {
	simulate(t, 1, 3, func(w *world) {
		for _, m := range w.nodes {
			m.restore = true
		}
		w.start(w.nodes...)
		w.expect(0, 0, "waits for a restore")
		w.nodes[1].stop()
		w.do(func() { w.founded, w.nodes[1].colony = 1, pin{1} })
		w.start(w.nodes[1])
		w.expect(1, 3, "")
	})
}
