package s3

import (
	"cmp"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/rclone/gofakes3"
)

// The limits are those of Amazon's S3.
const (
	maxObjectTags = 10
	maxBucketTags = 50
	maxTagKey     = 128 // characters
	maxTagValue   = 256
)

const taggingHeader = "X-Amz-Tagging"

type tag struct {
	Key   string `json:"k"`
	Value string `json:"v"`
}

type tagging struct {
	Set struct {
		Tags []tag `xml:"Tag"`
	} `xml:"TagSet"`
}

func taggingOf(tags []tag) (t tagging) {
	t.Set.Tags = tags
	return t
}

var taggingDocument = document{"Tagging", maxSetting, maxBucketTags}

// checkTags also sorts them.
func checkTags(tags []tag, limit int) error {
	if len(tags) > limit {
		return refuse(gofakes3.ErrInvalidTag, "There may be %d tags.", limit)
	}
	slices.SortFunc(tags, func(a, b tag) int { return cmp.Compare(a.Key, b.Key) })
	fits := func(text string, limit int) bool {
		return utf8.ValidString(text) && utf8.RuneCountInString(text) <= limit && !strings.ContainsFunc(text, unicode.IsControl)
	}
	for i, t := range tags {
		if t.Key == "" || i > 0 && t.Key == tags[i-1].Key || !fits(t.Key, maxTagKey) || !fits(t.Value, maxTagValue) {
			return refuse(gofakes3.ErrInvalidTag, "Each tag needs a key of its own with 1 to %d characters, and a value with up to %d.", maxTagKey, maxTagValue)
		}
	}
	return nil
}

// parseTags reads the header X-Amz-Tagging.
func parseTags(header string) (tags []tag, err error) {
	values, err := url.ParseQuery(header)
	if err != nil {
		return nil, refuse(gofakes3.ErrInvalidArgument, "Write tags as KEY=VALUE&KEY=VALUE, URL-encoded.")
	}
	for key, all := range values {
		for _, value := range all {
			tags = append(tags, tag{key, value})
		}
	}
	return tags, checkTags(tags, maxObjectTags)
}

func (q *request) receiveTags(limit int) ([]tag, error) {
	var t tagging
	if err := q.decode(taggingDocument, &t); err != nil {
		return nil, err
	}
	return t.Set.Tags, checkTags(t.Set.Tags, limit)
}

func (c *call) getObjectTags() error {
	o, err := c.object(c.key)
	if err != nil {
		return err
	}
	return c.reply("Tagging", taggingOf(o.Tags))
}

func (c *call) putObjectTags() error {
	tags, err := c.receiveTags(maxObjectTags)
	if err != nil {
		return err
	}
	return c.amend(func(r *record) { r.Tags = tags }, http.StatusOK)
}

func (c *call) deleteObjectTags() error {
	return c.amend(func(r *record) { r.Tags = nil }, http.StatusNoContent)
}

func (c *call) getBucketTags() error {
	var tags []tag
	if err := tagsSetting.load(c.root, &tags); err != nil {
		return err
	}
	if len(tags) == 0 {
		return refuse(gofakes3.ErrNoSuchTagSet, "The bucket has no tags.")
	}
	return c.reply("Tagging", taggingOf(tags))
}

func (c *call) putBucketTags() error {
	tags, err := c.receiveTags(maxBucketTags)
	if err != nil {
		return err
	}
	return c.set(tagsSetting, tags, http.StatusNoContent)
}
