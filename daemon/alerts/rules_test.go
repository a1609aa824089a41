package alerts_test

import (
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/capacity/advice"
	"github.com/honeyant/honeyant/daemon/alerts"
)

var now = time.Date(2026, 12, 11, 12, 0, 0, 0, time.UTC)

const gb = 1_000_000_000

// colony is one of three machines at which nothing is wrong.
func colony() *alerts.Snapshot {
	s := &alerts.Snapshot{Now: now, Chunks: alerts.Chunks{Known: true}, Voters: alerts.Voters{MayLose: 1}, Backup: alerts.Backup{Made: now.Add(-time.Hour)},
		Rates: advice.Rates{"USD": {Currency: "USD", USD: 1}, "JPY": {Currency: "JPY", USD: 0.01}}}
	for i, name := range []string{"ada", "bob", "eve"} {
		id := honeyant.NodeID(i + 1)
		s.Machines = append(s.Machines, alerts.Machine{ID: id, Name: name, State: honeyant.NodeUp, Facts: &alerts.Facts{},
			Stores: []honeyant.Store{{ID: honeyant.StoreID(id), Node: id, State: honeyant.StoreActive, Capacity: 20 * gb, Used: 10 * gb, Available: 9 * gb}},
			Habits: alerts.Habits{Since: now.AddDate(0, -2, 0), Store: half(), Disk: half()}})
	}
	return s
}

func half() alerts.Fill { return alerts.Fill{Used: 10 * gb, Free: 10 * gb} }

// filled is a place of 100 GB that takes in so much an hour, as seen for so long.
func filled(used int64, anHour float64, watched time.Duration) alerts.Fill {
	return alerts.Fill{Used: used * gb, Free: (100 - used) * gb, Pace: anHour * gb / 3600, Watched: watched}
}

func usd(amount float64) alerts.Plan {
	return alerts.Plan{Name: "some/plan", Monthly: advice.Money{Amount: amount, Currency: "USD"}, Traffic: 1000 * gb}
}

// What is wrong in a colony, what of it is found, and what a person reads of it.
func TestJudge(t *testing.T) {
	type snapshot = alerts.Snapshot
	type settings = alerts.Settings
	for _, tc := range []struct {
		name     string
		change   func(s *snapshot, set *settings)
		standing []string
		want     string // keys with their stages
		says     string // of the first
	}{
		{name: "nothing", change: func(*snapshot, *settings) {}},
		{name: "down", want: "node/n2 1, steal/n2 keep, idle/n2 keep, store/n2 keep, disk/n2 keep, chunks/short shown, metadata/spare keep",
			change: func(s *snapshot, _ *settings) { s.Machines[1].State = honeyant.NodeDown; s.Chunks.Short = 500 },
			says:   "n2 (bob) is down."},
		{name: "down, and nobody to spare", want: "node/n2 1, steal/n2 keep, idle/n2 keep, store/n2 keep, disk/n2 keep, metadata/spare keep",
			change: func(s *snapshot, _ *settings) { s.Machines[1].State, s.Voters.MayLose = honeyant.NodeDown, 0 },
			says:   "If another machine that keeps the metadata fails"},
		{name: "down, and only it stores", want: "node/n2 1, steal/n2 keep, idle/n2 keep, store/n2 keep, disk/n2 keep, metadata/spare keep",
			change: func(s *snapshot, _ *settings) {
				s.Machines[1].State, s.Machines[0].Stores, s.Machines[2].Stores = honeyant.NodeDown, nil, nil
			},
			says: "stored only there cannot be read until it is back"},
		{name: "out, and its chunks are copied", want: "node/n2 2, steal/n2 keep, idle/n2 keep, store/n2 keep, disk/n2 keep, chunks/short 0, metadata/spare keep",
			change: func(s *snapshot, _ *settings) {
				s.Machines[1].State, s.Chunks.Short, s.Chunks.ETA = honeyant.NodeOut, 500, 12*time.Minute
			}, says: "copied again"},
		{name: "removed", standing: []string{"node/n4", "disk/n4"}, want: "node/n4 drop, disk/n4 drop", change: func(*snapshot, *settings) {}},
		{name: "lost", want: "chunks/lost 0", change: func(s *snapshot, _ *settings) { s.Chunks.Lost = 1 }, says: "All copies of 1 chunk are damaged or gone."},
		{name: "not counted yet", want: "chunks/lost keep, chunks/short keep", change: func(s *snapshot, _ *settings) { s.Chunks = alerts.Chunks{Lost: 1} }},
		{name: "store fails", want: "failing/s3/n3 0", change: func(s *snapshot, _ *settings) { s.Machines[2].Stores[0].State = honeyant.StoreFailing }, says: "n3 (eve)"},
		{name: "no spare voter", want: "metadata/spare 0", change: func(s *snapshot, _ *settings) { s.Voters.MayLose = 0 }, says: "no spare machine"},
		{name: "two machines, no mirror", want: "metadata/spare 0", says: "one machine only",
			change: func(s *snapshot, _ *settings) {
				s.Machines, s.Voters = s.Machines[:2], alerts.Voters{Alone: "No mirror."}
			}},
		{name: "two machines", change: func(s *snapshot, _ *settings) { s.Machines, s.Voters = s.Machines[:2], alerts.Voters{} }},
		{name: "backup shrunk", want: "backup/shrunk 0", change: func(s *snapshot, _ *settings) { s.Backup.Alarm = "It holds less than half." }, says: "It holds less than half."},
		{name: "backup without room", want: "backup/shrunk 0", change: func(s *snapshot, _ *settings) { s.Backup.Alarm = "The stores have no room for a backup." }, says: "Delete files or add a store"},
		{name: "backup late", want: "backup/late 0", change: func(s *snapshot, _ *settings) { s.Backup.Late, s.Backup.Made = "No room.", now.Add(-50*time.Hour) }, says: "is 2 days old"},

		{name: "other programs fill a disk", want: "disk/n1 2", change: func(s *snapshot, _ *settings) { s.Machines[0].Habits.Disk = filled(92, 4, 5*time.Hour) },
			says: "The disk of n1 (ada) is 92 % full.\n7.5 GiB are left. At the pace of the last 5 hours it is full in 2 hours, on 11 December at 14:00."},
		{name: "a full disk", want: "disk/n1 3", change: func(s *snapshot, _ *settings) { s.Machines[0].Habits.Disk = filled(99, 0, 0) }},
		{name: "no room at all", want: "disks/all 4", says: "The colony is full.", change: func(s *snapshot, _ *settings) {
			s.Room = alerts.FreeSpace{Known: true, Capacity: 40 * gb, Open: 3, Roomy: 0, Copies: 2}
		}},
		{name: "hardly any room, which a store has told of before", standing: []string{"store/n1"}, want: "store/n1 keep, disks/all 2", says: "1.0 GiB of 37 GiB are left.", change: func(s *snapshot, _ *settings) {
			s.Room = alerts.FreeSpace{Known: true, Capacity: 40 * gb, Available: 1 << 30, Open: 3, Roomy: 3, Copies: 2}
			s.Machines[0].Habits.Store = filled(97, 0, 0)
		}},
		{name: "soon fewer copies", want: "copies/soon shown", says: "Only 1 machine has room.", change: func(s *snapshot, _ *settings) {
			s.Room = alerts.FreeSpace{Known: true, Capacity: 40 * gb, Available: 20 * gb, Open: 3, Roomy: 1, Copies: 2, Uneven: true}
		}},
		{name: "a directory is full", want: "room/photos 0, copies/ shown", says: "There is no room for more of the files in /photos.", change: func(s *snapshot, _ *settings) {
			s.Trees = []alerts.Tree{{Path: "/photos", Files: "the files in /photos", Full: true}, {Path: "/", Files: "all other files", Warning: "There is one copy only."}}
		}},
		{name: "no snapshot", want: "snapshot/late 0", says: "no room for it", change: func(s *snapshot, _ *settings) { s.Kept = "no room for it" }},
		{name: "just below the limit", change: func(s *snapshot, _ *settings) { s.Machines[0].Habits.Disk = filled(89, 0, 0) }},
		{name: "just below, after it was passed", standing: []string{"disk/n1"}, want: "disk/n1 2", change: func(s *snapshot, _ *settings) { s.Machines[0].Habits.Disk = filled(89, 0, 0) }},
		{name: "a limit of one's own", want: "disk/n1 2", change: func(s *snapshot, set *settings) { s.Machines[0].Habits.Disk, set.Disk = filled(82, 0, 0), 0.8 }},
		{name: "one store fills", want: "store/n1 2", says: "The store of n1 (ada) is 92 % full.", change: func(s *snapshot, _ *settings) { s.Machines[0].Habits.Store = filled(92, 0, 0) }},
		{name: "all stores fill", want: "disks/all 2", says: "The colony is 90 % full.", change: func(s *snapshot, _ *settings) {
			for i := range s.Machines { // and with them the disks that they are on
				s.Machines[i].Habits.Store, s.Machines[i].Habits.Disk = filled(91-int64(i), 0, 0), filled(92, 0, 0)
			}
		}},
		{name: "all stores fill, and a disk was full before", standing: []string{"disk/n1"}, want: "disk/n1 2, disks/all 2", change: func(s *snapshot, _ *settings) {
			for i := range s.Machines {
				s.Machines[i].Habits.Store, s.Machines[i].Habits.Disk = filled(91, 0, 0), filled(92, 0, 0)
			}
		}},
		{name: "a colony of one", want: "store/n1 2", change: func(s *snapshot, _ *settings) {
			s.Machines = s.Machines[:1]
			s.Machines[0].Habits.Store = filled(92, 0, 0)
		}},
		{name: "full in five days", want: "disks/all 1", says: "The colony will be full on 16 December.", change: func(s *snapshot, _ *settings) {
			for i := range s.Machines {
				s.Machines[i].Habits.Store = filled(60, 40.0/120, 14*time.Hour)
			}
		}},
		{name: "full in five days, and with it the disks", want: "disks/all 1", change: func(s *snapshot, _ *settings) {
			for i := range s.Machines {
				s.Machines[i].Habits.Store, s.Machines[i].Habits.Disk = filled(60, 40.0/120, 14*time.Hour), filled(70, 40.0/120, 14*time.Hour)
			}
		}},
		{name: "one large copy is no trend", change: func(s *snapshot, _ *settings) { s.Machines[0].Habits.Disk = filled(60, 30, time.Hour) }},

		{name: "throttled", want: "steal/n1 0", change: func(s *snapshot, _ *settings) { s.Machines[0].Habits.Stolen = 0.6 }, says: "withholds 60 % of the processor time"},
		{name: "a noisy neighbour", change: func(s *snapshot, _ *settings) { s.Machines[0].Habits.Stolen = 0.12 }},
		{name: "still throttled", standing: []string{"steal/n1"}, want: "steal/n1 0", change: func(s *snapshot, _ *settings) { s.Machines[0].Habits.Stolen = 0.12 }},

		{name: "idle and empty", want: "idle/n3 0", says: "n3 (eve) has been idle for 3 days, and has cost $0.497 meanwhile.",
			change: func(s *snapshot, set *settings) {
				s.Machines[2].Stores[0].Used, s.Machines[2].Habits.Idle = 1000, 74*time.Hour
				set.SetPlan("n3", usd(5))
			}},
		{name: "idle, but it stores", change: func(s *snapshot, _ *settings) { s.Machines[2].Habits.Idle = 74 * time.Hour }},
		{name: "meant to be idle", change: func(s *snapshot, set *settings) {
			s.Machines[2].Stores, s.Machines[2].Habits.Idle, set.Idle = nil, 74*time.Hour, -1
		}},

		{name: "idle machines and money are nobody's concern any more", standing: []string{"idle/n3", "budget/2026-12"}, want: "idle/n3 drop, budget/2026-12 drop",
			change: func(s *snapshot, set *settings) { set.Idle = -1 }},

		{name: "traffic nearly used up", want: "traffic/n1/2026-12 1", says: "n1 (ada) has sent 850 GB this month: 85 % of what some/plan includes.",
			change: func(s *snapshot, set *settings) { s.Machines[0].Habits.Sent = 850 * gb; set.SetPlan("all", usd(5)) }},
		{name: "traffic where both directions count", want: "traffic/n1/2026-12 2", says: "n1 (ada) has sent and received 1.1 TB this month: 110 % of what some/plan includes.",
			change: func(s *snapshot, set *settings) {
				plan := usd(5)
				plan.Incoming = true
				s.Machines[0].Habits.Sent, s.Machines[0].Habits.Received = 600*gb, 500*gb
				set.SetPlan("all", plan)
			}},
		{name: "traffic beyond a limit", want: "traffic/n1/2026-12 2", says: "your limit",
			change: func(s *snapshot, set *settings) { s.Machines[0].Habits.Sent, set.Traffic = 60*gb, 50*gb }},

		{name: "within the budget", change: func(_ *snapshot, set *settings) {
			set.SetPlan("all", usd(5))
			set.Budget = advice.Money{Amount: 1500, Currency: "JPY"}
		}},
		{name: "over the budget soon", want: "budget/2026-12 1", says: "the budget is spent on 19 December.",
			change: func(_ *snapshot, set *settings) {
				set.SetPlan("all", usd(5))
				set.Budget = advice.Money{Amount: 900, Currency: "JPY"}
			}},
		{name: "over the budget from next month on", want: "budget/2026-12 1", says: "The machines cost ¥1,500 a month: more than the budget of ¥1,200.",
			change: func(s *snapshot, set *settings) {
				for i := range s.Machines {
					s.Machines[i].Habits.Since = now
				}
				set.SetPlan("all", usd(5))
				set.Budget = advice.Money{Amount: 1200, Currency: "JPY"}
			}},
		{name: "budget spent", want: "budget/2026-12 2", says: "have cost $5.08 already: more than the budget of $5.00",
			change: func(_ *snapshot, set *settings) {
				set.SetPlan("all", usd(5))
				set.Budget = advice.Money{Amount: 5, Currency: "USD"}
			}},
		{name: "a machine that was removed has cost something", want: "budget/2026-12 1", says: "This month's machines will cost $25.12: more than the budget of $16.00",
			change: func(s *snapshot, set *settings) {
				s.Former = []alerts.Former{{Name: "n4", Plan: usd(30), From: now.AddDate(0, -1, 0), Until: now.Add(-time.Hour)}}
				set.SetPlan("all", usd(5))
				set.Budget = advice.Money{Amount: 16, Currency: "USD"}
			}},
		{name: "last month's alerts", standing: []string{"budget/2026-11", "traffic/n1/2026-11"}, want: "budget/2026-11 drop, traffic/n1/2026-11 drop", change: func(*snapshot, *settings) {}},

		{name: "a week before a date", want: "reminder/1 1", says: "In 6 days (2026-12-17 09:00): tax filing", change: remind(now.AddDate(0, 0, 6).Add(-3*time.Hour), now.AddDate(0, -1, 0))},
		{name: "set less than a week before", change: remind(now.AddDate(0, 0, 6), now.Add(-time.Hour))},
		{name: "the date", want: "reminder/1 2", says: "Now due", change: remind(now.Add(-time.Minute), now.Add(-time.Hour))},
		{name: "the day after", standing: []string{"reminder/1"}, want: "reminder/1 drop", change: remind(now.Add(-25*time.Hour), now.AddDate(0, -1, 0))},
	} {
		t.Run(tc.name, func(t *testing.T) {
			s, set := colony(), &alerts.Settings{}
			tc.change(s, set)
			var got, text []string
			for _, f := range alerts.Judge(s, set, tc.standing) {
				state := string(rune('0' + f.Stage))
				if f.Shown {
					state = "shown"
				} else if f.Keep {
					state = "keep"
				} else if f.Drop {
					state = "drop"
				}
				if got = append(got, f.Key+" "+state); !f.Keep && !f.Drop {
					text = append(text, f.Title, f.Cause, f.Do)
					if f.Title == "" || !f.Shown && (f.Cause == "" || f.Do == "") {
						t.Errorf("%+v does not say what is the matter, why, or what to do", f)
					}
				}
			}
			if keys := strings.Join(got, ", "); keys != tc.want {
				t.Errorf("found %q, want %q", keys, tc.want)
			}
			if all := strings.Join(text, "\n"); !strings.Contains(all, tc.says) {
				t.Errorf("it does not say %q but\n%s", tc.says, all)
			}
		})
	}
}

func remind(at, made time.Time) func(*alerts.Snapshot, *alerts.Settings) {
	return func(_ *alerts.Snapshot, set *alerts.Settings) {
		set.Reminders = []alerts.Reminder{{ID: 1, At: at, Text: "tax filing", Made: made}}
	}
}
