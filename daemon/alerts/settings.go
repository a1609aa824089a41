package alerts

import (
	"cmp"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/capacity/advice"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/internal/human"
	"github.com/honeyant/honeyant/internal/parse"
)

// Settings are what a person wants to be told of, and when. The zero value is the default.
type Settings struct {
	Budget    advice.Money    `json:"budget,omitzero"`         // of all machines in a month; zero: no budget
	Disk      float64         `json:"disk,omitempty"`          // share in use from which a disk is nearly full; 0: DefaultDisk
	Idle      time.Duration   `json:"idle_ns,omitempty"`       // 0: DefaultIdle; negative: idle machines are nobody's concern
	Traffic   int64           `json:"traffic_bytes,omitempty"` // that a machine may send in a month; 0: what its plan includes
	Plans     map[string]Plan `json:"plans,omitempty"`         // by node ID, and by AllNodes
	Reminders []Reminder      `json:"reminders,omitempty"`
	LastID    int             `json:"last_reminder,omitempty"`
}

// Defaults of Settings.
const (
	DefaultDisk = 0.9
	DefaultIdle = 3 * 24 * time.Hour
)

// AllNodes stands in Settings.Plans for every machine that has no plan of its own there.
const AllNodes = "all"

// Reminder is a date that a person wants to hear of.
type Reminder struct {
	ID   int       `json:"id"`
	At   time.Time `json:"at"`
	Text string    `json:"text"`
	Made time.Time `json:"made"`
}

// Ways are where messages go. They hold passwords.
type Ways struct {
	Webhook string `json:"webhook,omitempty"` // gets JSON
	Ntfy    string `json:"ntfy,omitempty"`    // gets text and headers
	Mail    string `json:"mail,omitempty"`    // smtp://user:password@host:port/?to=ADDRESS
	Ping    string `json:"ping,omitempty"`    // gets no messages but a call each minute: who misses it speaks for a dead colony
}

const pingWay = "ping"

// WayNames lists the ways that there are.
func WayNames() []string { return []string{"webhook", "ntfy", "mail", pingWay} }

// names are the ways of messages that are set, in order.
func (w Ways) names() (names []string) {
	for _, name := range WayNames() {
		if w.of(name) != "" && name != pingWay {
			names = append(names, name)
		}
	}
	return names
}

func (w Ways) of(name string) string {
	switch name {
	case "webhook":
		return w.Webhook
	case "ntfy":
		return w.Ntfy
	case "mail":
		return w.Mail
	case pingWay:
		return w.Ping
	}
	return ""
}

// place returns the part of an address that is no secret.
func place(address string) string {
	u, err := url.Parse(address)
	if err != nil {
		return ""
	}
	return u.Host
}

// Words lists what Set understands.
const Words = "budget, disk, idle, traffic, webhook, ntfy, mail and ping"

// Set changes one thing, said as NAME=VALUE; off takes an address or a limit away. Errors: Invalid,
// in plain words.
func (s *Settings) Set(w *Ways, word string) error {
	name, value, ok := strings.Cut(word, "=")
	refuse := func(err error) error { return honeyant.E("alerts.Set", honeyant.Invalid, name, err) }
	if !ok {
		return honeyant.E("alerts.Set", honeyant.Invalid, word, errors.New("expected NAME=VALUE, such as budget=3000JPY"))
	}
	if value == "" { // a shell variable that was never set looks like this
		return refuse(fmt.Errorf("the value is empty; to switch it off, use %s=off", name))
	}
	off := value == "off"
	var err error
	switch name {
	case "budget":
		s.Budget = advice.Money{}
		if !off {
			s.Budget, err = ParseMoney(value)
		}
	case "disk":
		s.Disk = 0
		if !off {
			s.Disk, err = parsePercent(value)
		}
	case "idle":
		s.Idle = -1
		if !off {
			s.Idle, err = config.ParseDuration(value)
			if err == nil && s.Idle < time.Hour {
				err = errors.New("the minimum is one hour; use idle=3d or idle=off, for example")
			}
		}
	case "traffic":
		s.Traffic = 0
		if !off {
			s.Traffic, err = config.ParseSize(value)
		}
	case "webhook":
		w.Webhook, err = parseWeb(value, off)
		if host := place(w.Webhook); err == nil && (host == "ntfy.sh" || strings.HasPrefix(host, "ntfy.")) {
			err = fmt.Errorf("this is an ntfy address; use ntfy=%s", value)
		}
	case "ntfy":
		w.Ntfy, err = parseWeb(value, off)
	case "ping":
		w.Ping, err = parseWeb(value, off)
	case "mail":
		w.Mail = ""
		if !off {
			w.Mail = value
			_, err = parseMail(value)
		}
	default:
		err = fmt.Errorf("there is no such setting; there are %s", Words)
	}
	if err != nil {
		return refuse(err)
	}
	return nil
}

func parseWeb(text string, off bool) (string, error) {
	if off {
		return "", nil
	}
	u, err := url.Parse(text)
	if err != nil || u.Host == "" || u.Scheme != "https" && u.Scheme != "http" {
		return "", errors.New("the address must begin with https://")
	}
	return text, nil
}

func parsePercent(text string) (float64, error) {
	number, isPercent := strings.CutSuffix(parse.Fold(text), "%")
	v, err := parse.Number(number, parse.Point)
	if isPercent || v > 1 {
		v /= 100
	}
	if err != nil || !(v >= 0.1 && v <= 0.99) {
		return 0, errors.New("expected a percentage from 10% to 99%")
	}
	return v, nil
}

// ParseMoney reads 3000JPY, "20 EUR", ¥3,000 or 5,49€. The error says what to write.
func ParseMoney(text string) (advice.Money, error) {
	amount, code, err := parse.Money(text, "", 0)
	if errors.As(err, new(*parse.Ambiguous)) {
		return advice.Money{}, err
	}
	if err != nil || !(amount > 0 && amount < 1e12) || code == "" {
		return advice.Money{}, errors.New("expected an amount and its currency, such as 3000JPY or 5.49EUR")
	}
	return advice.Money{Amount: amount, Currency: code}, nil
}

func (s *Settings) disk() float64 {
	return cmp.Or(s.Disk, DefaultDisk)
}

func (s *Settings) idle() time.Duration {
	return cmp.Or(s.Idle, DefaultIdle)
}

// Limits tells in words from when on something is told.
func (s *Settings) Limits() []string {
	idle, traffic := "no alerts for idle machines", "traffic as the plans include"
	if s.idle() > 0 {
		idle = "machines idle for " + human.About(s.idle())
	}
	if s.Traffic > 0 {
		traffic = "traffic of " + human.Billed(s.Traffic) + " per machine and month"
	}
	return []string{"disks " + percent(s.disk()) + " full", idle, traffic}
}

// plan returns what a machine costs: as a person said, or as it was recognised.
func (s *Settings) plan(m *Machine) Plan {
	if p, ok := s.Plans[m.ID.String()]; ok {
		return p
	}
	if p, ok := s.Plans[AllNodes]; ok {
		return p
	}
	return m.Plan
}

// SetPlan says what a machine, or AllNodes, costs; the zero Plan forgets it.
func (s *Settings) SetPlan(node string, p Plan) {
	if s.Plans == nil {
		s.Plans = map[string]Plan{}
	}
	s.Plans[node] = p
	if !p.known() {
		delete(s.Plans, node)
	}
}

// Limits of reminders, which share a setting of 64 KiB with the rest.
const (
	mostReminders = 100
	longestText   = 300
)

// Remind adds a reminder and returns it with its number. Errors: Invalid.
func (s *Settings) Remind(at time.Time, text string, now time.Time) (Reminder, error) {
	const op = "alerts.Remind"
	text = strings.Join(strings.FieldsFunc(text, func(r rune) bool { return unicode.IsSpace(r) || unicode.IsControl(r) }), " ")
	switch {
	case text == "" || len(text) > longestText:
		return Reminder{}, honeyant.E(op, honeyant.Invalid, "", fmt.Errorf("the reminder must have 1 to %d characters", longestText))
	case !at.After(now):
		return Reminder{}, honeyant.E(op, honeyant.Invalid, at.Format(minuteFormat), errors.New("that has passed"))
	case len(s.Reminders) >= mostReminders:
		return Reminder{}, honeyant.E(op, honeyant.TooLarge, "", fmt.Errorf("the limit is %d reminders; remove one with honeyant alerts rm NUMBER", mostReminders))
	}
	s.LastID++
	r := Reminder{ID: s.LastID, At: at, Text: text, Made: now}
	s.Reminders = append(s.Reminders, r)
	slices.SortStableFunc(s.Reminders, func(a, b Reminder) int { return a.At.Compare(b.At) })
	return r, nil
}

// Forget takes a reminder away. Errors: NotExist.
func (s *Settings) Forget(id int) error {
	i := slices.IndexFunc(s.Reminders, func(r Reminder) bool { return r.ID == id })
	if i < 0 {
		return honeyant.E("alerts.Forget", honeyant.NotExist, strconv.Itoa(id), errors.New("no such reminder; honeyant alerts lists them"))
	}
	s.Reminders = slices.Delete(s.Reminders, i, i+1)
	return nil
}
