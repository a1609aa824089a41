package s3

import (
	"encoding/json"
	"io"
	"net/http"
	"slices"
	"strings"

	"github.com/rclone/gofakes3"
)

// policy is the part of S3's language that lets anybody read. The rest is refused: a Deny or a
// condition must not be lost.
type policy struct {
	Version, ID string
	Statement   list[statement]
}

type statement struct {
	Sid, Effect      string
	Principal        any
	Action, Resource list[string]
	Condition        map[string]map[string]list[string]
}

// list is a JSON array, or its only element.
type list[T any] []T

func (l *list[T]) UnmarshalJSON(text []byte) error {
	if text[0] != '[' {
		text = slices.Concat([]byte("["), text, []byte("]"))
	}
	return strictJSON(string(text), (*[]T)(l))
}

func strictJSON(text string, v any) error {
	decoder := json.NewDecoder(strings.NewReader(text))
	decoder.DisallowUnknownFields()
	return decoder.Decode(v)
}

const (
	arn = "arn:aws:s3:::"

	getObject   = "s3:GetObject"
	listBucket  = "s3:ListBucket"
	getLocation = "s3:GetBucketLocation"
)

var errPolicy = refuse(gofakes3.ErrNotImplemented, `A policy may only allow the principal "*" %s, %s and %s, with conditions on s3:prefix.`, getObject, listBucket, getLocation)

func malformedPolicy(why string) error {
	return &failure{http.StatusBadRequest, "MalformedPolicy", why}
}

func parsePolicy(text, bucket string) (p policy, err error) {
	if !json.Valid([]byte(text)) {
		return p, malformedPolicy("The policy is not JSON.")
	}
	if strictJSON(text, &p) != nil || strings.Contains(text, "${") {
		return policy{}, errPolicy
	}
	for _, s := range p.Statement {
		if !s.supported() {
			return policy{}, errPolicy
		}
		for _, resource := range s.Resource {
			if name, _, _ := strings.Cut(resource, "/"); !wildcard(name, arn+bucket) {
				return policy{}, malformedPolicy("A resource is not in this bucket.")
			}
		}
	}
	return p, nil
}

func (s statement) supported() bool {
	for operator, tests := range s.Condition {
		if operator != "StringEquals" && operator != "StringLike" || len(tests) != 1 || tests["s3:prefix"] == nil {
			return false
		}
	}
	for _, action := range s.Action {
		if !slices.Contains([]string{getObject, getObject + "Version", listBucket, getLocation}, action) {
			return false
		}
	}
	who, _ := json.Marshal(s.Principal)
	return s.Effect == "Allow" && slices.Contains([]string{`"*"`, `{"AWS":"*"}`, `{"AWS":["*"]}`}, string(who))
}

// allows judges an action on "BUCKET" or "BUCKET/KEY". prefix is that of a list.
func (p policy) allows(action, resource, prefix string) bool {
	return slices.ContainsFunc(p.Statement, func(s statement) bool {
		for operator, tests := range s.Condition {
			holds := func(value string) bool { return value == prefix || operator == "StringLike" && wildcard(value, prefix) }
			if action != listBucket || !slices.ContainsFunc(tests["s3:prefix"], holds) {
				return false
			}
		}
		return slices.Contains(s.Action, action) && slices.ContainsFunc(s.Resource, func(r string) bool { return wildcard(r, arn+resource) })
	})
}

// wildcard matches text against a pattern with * and ?. It goes back to the last star only.
func wildcard(pattern, text string) bool {
	want, have := []rune(pattern), []rune(text)
	w, star, resume := 0, -1, 0
	for h := 0; h < len(have); {
		switch {
		case w < len(want) && want[w] == '*':
			w, star, resume = w+1, w, h
		case w < len(want) && (want[w] == '?' || want[w] == have[h]):
			w, h = w+1, h+1
		case star >= 0:
			resume++
			w, h = star+1, resume
		default:
			return false
		}
	}
	return strings.Trim(string(want[w:]), "*") == ""
}

// policy returns the bucket's. One that was written for another name allows nothing.
func (s requesterRole) policy() (policy, error) {
	var text string
	err := policySetting.load(s.root, &text)
	p, _ := parsePolicy(text, s.name)
	return p, err
}

func (c *call) getPolicy() error {
	var text string
	if err := policySetting.load(c.root, &text); err != nil {
		return err
	}
	if text == "" {
		return refuse(gofakes3.ErrNoSuchBucketPolicy, "The bucket has no policy.")
	}
	c.Pause()
	c.w.Header().Set("Content-Type", "application/json")
	io.WriteString(c.w, text) // fails if the client is gone
	return nil
}

func (c *call) putPolicy() error {
	text, err := c.text(maxSetting)
	if err == nil {
		_, err = parsePolicy(string(text), c.bucket)
	}
	if err != nil {
		return err
	}
	return c.set(policySetting, string(text), http.StatusNoContent)
}

func (c *call) getPolicyStatus() error {
	p, err := c.policy()
	if err != nil {
		return err
	}
	return c.reply("PolicyStatus", struct{ IsPublic bool }{c.publisher != "" || len(p.Statement) > 0})
}
