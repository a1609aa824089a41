package docker

import (
	"os"
	"os/exec"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/volumes"
)

func pass(d time.Duration) { <-time.After(d) }

func TestEachSignAloneKeepsAVolume(t *testing.T) {
	for sign, set := range map[string]func(r *rig, on bool){
		"a second use with the same ID, as of docker cp": func(r *rig, on bool) {
			r.ask(map[bool]string{true: "Mount", false: "Unmount"}[on], use("a"), "")
		},
		"a mount":      func(r *rig, on bool) { r.bound = volumes.UseBy("a mount", on) },
		"an open file": func(r *rig, on bool) { r.opened = volumes.UseBy("a process", on) },
	} {
		run(t, func(r *rig) {
			r.ask("Mount", use("a"), "")
			set(r, true)
			r.restart("first boot")
			r.ask("Unmount", use("a"), "")
			r.owned(true, "with "+sign)
			set(r, false) // a reader does not keep it
			r.owned(false, "after "+sign)
		})
	}
}

func TestACountWithoutUnmountLapses(t *testing.T) {
	for name, c := range map[string]struct {
		seen, dies, restart bool
		after               time.Duration
	}{
		"the engine lives":                    {seen: true, after: lapseAfter},
		"the engine dies":                     {seen: true, dies: true},
		"it dies before the container shows":  {dies: true, after: orphanLapseAfter},
		"it has given up on a stopped daemon": {seen: true, restart: true},
		"a restart during a slow start":       {restart: true, after: lapseAfter},
	} {
		engine := exec.Command("sleep", "600")
		if err := engine.Start(); err != nil {
			t.Fatal(err)
		}
		end := func() { _, _ = engine.Process.Kill(), engine.Wait() }
		run(t, func(r *rig) {
			r.engine = engine.Process.Pid
			r.ask("Mount", use("a"), "")
			if c.seen {
				r.bound = container
				pass(2 * lapseAfter)
				r.owned(true, name+", with the container")
				r.bound = volumes.Use{}
			}
			if c.dies {
				end()
			}
			if c.restart {
				r.restart("first boot")
			}
			if c.after > 0 {
				r.owned(true, name+", at once")
				pass(c.after - time.Second)
				r.owned(true, name+", a second early")
				pass(time.Second)
			}
			if r.owned(false, name); r.entered {
				t.Errorf("%s: the machine is still a user", name)
			}
		})
		end()
	}
}

func TestANewEngineDoesNotInheritCounts(t *testing.T) {
	run(t, func(r *rig) {
		r.ask("Mount", use("a"), "")
		_ = r.d.notes.change("data", func(n *note) { n.Engine, n.Seen = "1@an earlier start", true })
		r.engine = os.Getpid()
		r.ask("Mount", use("a"), "")
		r.ask("Unmount", use("a"), "")
		r.owned(false, "after the new engine's container")
	})
}

func TestASharedVolumeIsEntered(t *testing.T) {
	run(t, func(r *rig) {
		r.volume.Shared = true
		r.ask("Mount", use("a"), "")
		r.ask("Mount", use("a"), "")
		r.entered = false // as in a colony that was upgraded from level 3
		r.restart("first boot")
		r.d.sweep(r.t.Context())
		if r.ask("Unmount", use("a"), ""); !r.entered || r.d.counted("data").Need != volumes.Presence {
			t.Errorf("with one use left: entered %v, %+v", r.entered, r.d.counted("data"))
		}
		if r.ask("Unmount", use("a"), ""); r.entered {
			t.Error("the machine stays a user")
		}
	})
}

func TestAContainerOfTheReleasedProgramIsEntered(t *testing.T) {
	run(t, func(r *rig) {
		const old = `{"boot":"first boot","mount":"/srv/colony","volumes":{"data":{}}}`
		if err := os.WriteFile(r.d.notes.path, []byte(old), 0o600); err != nil {
			t.Fatal(err)
		}
		r.restart("first boot")
		r.volume.Shared, r.bound = true, container
		if r.d.sweep(r.t.Context()); !r.entered {
			t.Error("the colony does not know of it")
		}
		r.bound = volumes.Use{}
		if r.ask("Unmount", use("a"), ""); r.entered {
			t.Error("the machine stays a user")
		}
	})
}

// A daemon in a PID namespace of its own sees neither the engine nor its containers.
func TestTheCountOfAnInvisibleEngineStays(t *testing.T) {
	run(t, func(r *rig) {
		r.ask("Mount", use("a"), "")
		pass(2 * lapseAfter)
		r.owned(true, "without an Unmount")
	})
}

func TestARefusedRemovalEndsSoon(t *testing.T) {
	run(t, func(r *rig) {
		r.refusal = busy("it is in use on there")
		began := time.Now()
		if r.ask("Remove", use(""), "in use on there"); time.Since(began) != endPatience {
			t.Errorf("it took %v", time.Since(began))
		}
	})
}

func TestClaimsDoNotShow(t *testing.T) {
	run(t, func(r *rig) {
		r.refusal = honeyant.Corrupt // nobody may get that far
		for name, shown := range map[string]int{"pvc-backup": 1, "pvc-0c7e31b2-5d4f-4a86-9b1e-7f20d3a6c948": 0} {
			r.volume.Name = name
			if all := r.ask("List", "{}", "").Volumes; len(all) != shown {
				t.Errorf("%s is listed %d times", name, len(all))
			}
			if shown == 0 {
				r.ask("Remove", `{"Name":"`+name+`"}`, "use kubectl")
				r.ask("Create", `{"Name":"`+name+`"}`, "use kubectl")
				r.ask("Get", `{"Name":"`+name+`"}`, "") // or the engine would make a local one
			}
		}
	})
}
