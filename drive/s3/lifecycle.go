package s3

import (
	"crypto/rand"
	"encoding/json"
	"fmt"
	"io/fs"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"syscall"
	"time"
	"unicode/utf8"

	xml "github.com/minio/xxml"
	"github.com/rclone/gofakes3"
)

const (
	maxRules  = 1000
	maxRuleID = 255 // characters
	day       = 24 * time.Hour
)

// lifecycle is a bucket's rules. They are stored with short names, since an attribute has 64 KiB.
type lifecycle []rule

type rule struct {
	ID         string      `json:"id"`
	Prefix     *string     `json:"p,omitempty"` // the form before Filter
	Filter     *filter     `json:"f,omitempty"`
	Status     string      `json:"s"`
	Expiration *expiration `json:"e,omitempty"`
	Abort      *abortion   `json:"a,omitempty" xml:"AbortIncompleteMultipartUpload"`
	extra
}

type filter struct {
	Prefix *string `json:"p,omitempty"`
	And    *filter `json:"and,omitempty"`
	extra
}

type expiration struct {
	Days                      *int32 `json:"d,omitempty"`
	ExpiredObjectDeleteMarker *bool  `json:"m,omitempty"` // some clients always send false
	extra
}

type abortion struct {
	DaysAfterInitiation int32 `json:"d"`
	extra
}

// extra is what else an element has. To ignore it might delete more than the client wants.
type extra struct {
	Unknown []xml.Name `json:"-" xml:",any"`
	Text    string     `json:"-" xml:",chardata"`
}

type lifecycleConfiguration struct {
	Rules lifecycle `xml:"Rule"`
	extra
}

func unsupportedRule(what string) error {
	return refuse(gofakes3.ErrNotImplemented, "%s is not supported. A rule may have a prefix, Expiration by Days, and AbortIncompleteMultipartUpload.", what)
}

func (e extra) check() error {
	if len(e.Unknown) > 0 {
		return unsupportedRule(e.Unknown[0].Local)
	}
	if strings.TrimSpace(e.Text) != "" {
		return refuse(gofakes3.ErrMalformedXML, "The rules have text where an element belongs.")
	}
	return nil
}

// prefixes returns those that the rule names. A valid rule has one at most.
func (r rule) prefixes() []*string {
	all := []*string{r.Prefix}
	for f := r.Filter; f != nil; f = f.And {
		all = append(all, f.Prefix)
	}
	return slices.DeleteFunc(all, func(p *string) bool { return p == nil })
}

func (r rule) prefix() string {
	if all := r.prefixes(); len(all) > 0 {
		return *all[0]
	}
	return ""
}

// objectDays and uploadDays are 0 if the rule does not end that kind of thing.
func objectDays(r rule) int32 {
	if r.Status != "Enabled" || r.Expiration == nil || r.Expiration.Days == nil {
		return 0
	}
	return *r.Expiration.Days
}

func uploadDays(r rule) int32 {
	if r.Status != "Enabled" || r.Abort == nil {
		return 0
	}
	return r.Abort.DaysAfterInitiation
}

func (r rule) check() error {
	parts, days := []extra{r.extra}, []int32{}
	for f := r.Filter; f != nil; f = f.And {
		parts = append(parts, f.extra)
	}
	if e := r.Expiration; e != nil {
		if parts = append(parts, e.extra); e.Days != nil {
			days = append(days, *e.Days)
		}
		if e.ExpiredObjectDeleteMarker != nil && *e.ExpiredObjectDeleteMarker {
			return unsupportedRule("ExpiredObjectDeleteMarker")
		}
	}
	if r.Abort != nil {
		parts, days = append(parts, r.Abort.extra), append(days, r.Abort.DaysAfterInitiation)
	}
	for _, e := range parts {
		if err := e.check(); err != nil {
			return err
		}
	}
	switch {
	case r.Status != "Enabled" && r.Status != "Disabled":
		return refuse(gofakes3.ErrMalformedXML, "A rule's Status is Enabled or Disabled.")
	case len(r.prefixes()) > 1, r.Prefix != nil && r.Filter != nil:
		return refuse(gofakes3.ErrMalformedXML, "A rule has either a Prefix, or a Filter with one Prefix.")
	case utf8.RuneCountInString(r.ID) > maxRuleID, len(r.prefix()) > gofakes3.KeySizeLimit:
		return refuse(gofakes3.ErrInvalidArgument, "A rule's ID may have %d characters, and its prefix 1,024 bytes.", maxRuleID)
	case len(days) == 0:
		return refuse(gofakes3.ErrInvalidRequest, "A rule needs Expiration with Days, or AbortIncompleteMultipartUpload.")
	case slices.Min(days) < 1:
		return refuse(gofakes3.ErrInvalidArgument, "A rule's days must be 1 or more.")
	}
	return nil
}

// arrival is the time from which an object's days count. cp -p and mv bring an old mtime along, but
// never a ctime.
func arrival(info fs.FileInfo) time.Time {
	changed := time.Unix(info.Sys().(*syscall.Stat_t).Ctim.Unix())
	if changed.After(info.ModTime()) {
		return changed
	}
	return info.ModTime()
}

// after adds days to a time, and rounds up to the next midnight UTC.
func after(t time.Time, days int32) time.Time {
	return t.UTC().Truncate(day).AddDate(0, 0, int(days)+1)
}

// end returns when an object or upload of this age ends, and by which rule. The earliest wins. id
// is "" if no rule applies.
func (l lifecycle) end(days func(rule) int32, key string, made time.Time) (at time.Time, id string) {
	for _, r := range l {
		if n := days(r); n > 0 && strings.HasPrefix(key, r.prefix()) && (id == "" || after(made, n).Before(at)) {
			at, id = after(made, n), r.ID
		}
	}
	return at, id
}

// enters reports whether objects may expire below the key of a directory.
func (l lifecycle) enters(dir string) bool {
	return slices.ContainsFunc(l, func(r rule) bool {
		return objectDays(r) > 0 && (strings.HasPrefix(dir, r.prefix()) || strings.HasPrefix(r.prefix(), dir))
	})
}

// parseRules fails at what a later version may add, which could narrow a rule.
func parseRules(text []byte) (l lifecycle, err error) {
	if text == nil {
		return nil, nil
	}
	if err := strictJSON(string(text), &l); err != nil {
		return nil, fmt.Errorf("the bucket's lifecycle rules cannot be read; put them again: %w", err)
	}
	return l, nil
}

func (b bucketDir) rules() (lifecycle, error) {
	text, err := lifecycleSetting.text(b.root)
	if err != nil {
		return nil, err
	}
	return parseRules(text)
}

// tellExpiry announces when the request's object ends.
func (c *call) tellExpiry(h http.Header, arrived time.Time) {
	rules, _ := c.rules() // the request does not depend on them
	if at, id := rules.end(objectDays, c.key, arrived); id != "" {
		h.Set("X-Amz-Expiration", fmt.Sprintf(`expiry-date="%s", rule-id="%s"`, at.Format(http.TimeFormat), url.PathEscape(id)))
	}
}

// tellAbort announces when an unfinished upload ends.
func (c *call) tellAbort(m manifest) {
	rules, _ := c.rules() // the request does not depend on them
	if at, id := rules.end(uploadDays, m.Key, m.Began); id != "" {
		c.w.Header().Set("X-Amz-Abort-Date", at.Format(http.TimeFormat))
		c.w.Header().Set("X-Amz-Abort-Rule-Id", id)
	}
}

// transitionSize concerns only transitions. Terraform sends it, and waits to read its default back.
const transitionSize = "Transition-Default-Minimum-Object-Size"

func (c *call) getLifecycle() error {
	rules, err := c.rules()
	if err != nil {
		return err
	}
	if len(rules) == 0 {
		return refuse(gofakes3.ErrNoSuchLifecycleConfiguration, "The bucket has no lifecycle rules.")
	}
	c.w.Header().Set("X-Amz-"+transitionSize, "all_storage_classes_128K")
	return c.reply("LifecycleConfiguration", lifecycleConfiguration{Rules: rules})
}

func (c *call) putLifecycle() error {
	var config lifecycleConfiguration
	if err := c.decode(document{"LifecycleConfiguration", hugeBody, maxRules}, &config); err != nil {
		return err
	}
	if err := config.check(); err != nil {
		return err
	}
	if len(config.Rules) == 0 {
		return refuse(gofakes3.ErrMalformedXML, "The request names no rule. To remove all, delete the configuration.")
	}
	for i, r := range config.Rules {
		if err := r.check(); err != nil {
			return err
		}
		if r.ID == "" {
			config.Rules[i].ID = rand.Text()
		} else if slices.ContainsFunc(config.Rules[:i], func(o rule) bool { return o.ID == r.ID }) {
			return refuse(gofakes3.ErrInvalidArgument, "Two rules have the ID %q.", r.ID)
		}
	}
	text, err := json.Marshal(config.Rules)
	if err != nil {
		return err
	}
	// Made here, since the sweep might make it just as the client deletes the bucket.
	f, planErr := c.openPlan(true) // if that fails, the sweep tries, and reports
	if planErr == nil {
		defer f.Close()
	}
	err = lifecycleSetting.save(c.root, json.RawMessage(text))
	if err == nil && planErr == nil { // only now: save has checked the user's rights
		err = c.writeReceipt(f, text)
	}
	if err != nil {
		return err
	}
	c.wakeExpiry()
	return c.done(http.StatusOK)
}

// deleteLifecycle removes the receipt too, so that nobody can set the same rules again on a mount.
func (c *call) deleteLifecycle() error {
	if err := lifecycleSetting.save(c.root, nil); err != nil {
		return err
	}
	f, planErr := c.openPlan(false)
	if planErr == nil {
		defer f.Close()
		if err := c.writeReceipt(f, nil); err != nil {
			return err
		}
	}
	return c.done(http.StatusNoContent)
}
