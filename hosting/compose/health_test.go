package compose

import (
	"fmt"
	"net"
	"net/http"
	"testing"
	"time"
)

func TestAnIgnoredCheckHoldsNoReleaseUp(t *testing.T) {
	h := &Health{IgnoresChecks: true}
	var found Condition
	for _, status := range []string{"starting", "unhealthy"} {
		h.judge(&found, Container{}, containerState{Status: "running", Health: struct{ Status string }{status}})
	}
	if found.Warming || len(found.Faults) > 0 {
		t.Errorf("%+v", found)
	}
	h.judge(&found, Container{}, containerState{Status: "exited", ExitCode: 1, FinishedAt: time.Now()})
	if len(found.Faults) != 1 {
		t.Errorf("after a crash: %+v", found)
	}
}

func TestEachContainerCounts(t *testing.T) {
	t.Chdir(t.TempDir()) // a socket's path must be short
	l, err := net.Listen("unix", "s")
	must(t, err)
	t.Cleanup(func() { l.Close() })
	t.Setenv("DOCKER_HOST", "unix://s")
	now := time.Now()
	ended := func(code int, ago time.Duration) string {
		return fmt.Sprintf(`"Status": "exited", "ExitCode": %d, "FinishedAt": %q`, code, now.Add(-ago).Format(time.RFC3339))
	}
	const running = `"Status": "running"`
	cases := []struct {
		state, code string
		exits       []int // seconds ago
		want        string
	}{
		{running, "", nil, "{[] false}"},
		{ended(0, 0), "0", []int{0}, "{[] false}"},
		{ended(137, 2*time.Hour), "", nil, "{[] false}"},
		{ended(1, 0), "1", []int{0}, "{[{worker has ended with code 1 false}] false}"},
		{running, "0", []int{3, 2, 1}, "{[] false}"},
		{running, "1", []int{1}, "{[] true}"},
		{running, "2", []int{3, 2, 1}, "{[{worker keeps crashing, with code 2 false}] false}"},
		{running, "2", []int{190, 130, 70}, "{[{worker keeps crashing, with code 2 false}] false}"},
		{running, "2", []int{63, 62, 60}, "{[] false}"},
		{`"Status": "restarting", "ExitCode": 2`, "2", []int{63, 62, 60}, "{[{worker keeps crashing, with code 2 false}] false}"},
		{running + `, "Health": {"Status": "starting"}`, "", nil, "{[] true}"},
		{running + `, "Health": {"Status": "unhealthy"}`, "", nil, "{[{worker fails its health check true}] false}"},
	}
	next := make(chan int, 1)
	go http.Serve(l, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		i := <-next
		next <- i
		switch r.URL.Path {
		case "/containers/json":
			fmt.Fprintf(w, `[{"Id": "a", "Labels": {%q: "/app", "com.docker.compose.service": "worker"}}]`, dirLabel)
		case "/containers/a/json":
			fmt.Fprintf(w, `{"State": {%s}}`, cases[i].state)
		case "/events":
			for _, ago := range cases[i].exits {
				at := now.Add(-time.Duration(ago) * time.Second)
				fmt.Fprintf(w, `{"timeNano": %d, "Actor": {"ID": "a", "Attributes": {"exitCode": %q}}}`, at.UnixNano(), cases[i].code)
			}
		}
	}))
	for i, c := range cases {
		next <- i
		found, err := Project{Dir: "/app"}.Health(now.Add(-time.Hour)).Look(t.Context())
		if got := fmt.Sprint(found); got != c.want || err != nil {
			t.Errorf("%s, exits with %q %v s ago: %s, %v", c.state, c.code, c.exits, got, err)
		}
		<-next
	}
}

func TestTheCrashOfARemovedContainerIsNamed(t *testing.T) {
	t.Chdir(t.TempDir()) // a socket's path must be short
	l, err := net.Listen("unix", "s")
	must(t, err)
	t.Cleanup(func() { l.Close() })
	t.Setenv("DOCKER_HOST", "unix://s")
	go http.Serve(l, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		for _, exit := range [][2]string{{"/well", "1"}, {"/ill", "3"}, {"/well", "0"}} {
			fmt.Fprintf(w, `{"Actor": {"Attributes": {%q: %q, "exitCode": %q, "com.docker.compose.service": "web"}}}`, dirLabel, exit[0], exit[1])
		}
	}))
	for dir, want := range map[string]string{"/ill": "its container web exited with code 3", "/well": "", "/other": ""} {
		if got := (Project{Dir: dir}).LastCrash(t.Context(), time.Now()); got != want {
			t.Errorf("%s: %q, want %q", dir, got, want)
		}
	}
}
