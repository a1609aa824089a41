package s3

import (
	"cmp"
	"crypto/hmac"
	"encoding/base64"
	"encoding/hex"
	"io"
	"math"
	"mime"
	"mime/multipart"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/rclone/gofakes3"
	"golang.org/x/net/http/httpguts"
)

// form is an upload by a browser: fields, of which one is a signed policy, and then the file.
type form struct {
	fields map[string]string // by lower-case name
	file   io.Reader
}

func malformedForm(why string) error { return refuse(gofakes3.ErrMalformedPOSTRequest, "%s", why) }

// readForm reads up to the file. As in Amazon's S3, what follows the file is ignored.
func readForm(contentType string, body io.Reader) (*form, error) {
	kind, parameters, _ := mime.ParseMediaType(contentType)
	if kind != "multipart/form-data" {
		return nil, malformedForm("A POST to a bucket must be multipart/form-data.")
	}
	limited := &io.LimitedReader{R: body, N: maxSetting}
	parts, f := multipart.NewReader(limited, parameters["boundary"]), &form{fields: map[string]string{}}
	for {
		var value []byte
		part, err := parts.NextPart()
		if err == nil && !strings.EqualFold(part.FormName(), "file") {
			value, err = io.ReadAll(part)
		}
		switch {
		case limited.N == 0:
			return nil, &failure{http.StatusBadRequest, "MaxPostPreDataLengthExceededError", "The fields before the file may have 16 KiB."}
		case err != nil:
			return nil, malformedForm("The form is damaged, or has no field named file.")
		}
		name := strings.ToLower(part.FormName())
		if _, twice := f.fields[name]; twice {
			return nil, malformedForm("The form has a field twice.")
		}
		if name == "file" {
			limited.N, f.file = math.MaxInt64, part
			f.fields["key"] = strings.Replace(f.fields["key"], "${filename}", part.FileName(), 1)
			return f, nil
		}
		f.fields[name] = string(value)
	}
}

// signer returns the ID of the key that the form names, and a test of its secret. Version 2 is
// accepted here: boto3 signs forms so unless told otherwise, and it covers the same policy.
func (f *form) signer() (id string, signedWith func(secret string) bool, err error) {
	policy, v4, v2 := f.fields["policy"], f.fields["x-amz-signature"], f.fields["signature"]
	id, scope, _ := strings.Cut(f.fields["x-amz-credential"], "/")
	switch {
	case policy+v4+v2 == "":
		return "", nil, errAnonymous
	case policy != "" && v4 != "" && f.fields["x-amz-algorithm"] == "AWS4-HMAC-SHA256" && strings.HasSuffix(scope, "/s3/aws4_request"):
		return id, func(secret string) bool {
			return hmac.Equal([]byte(v4), []byte(hex.EncodeToString(sign(signingKey(secret, scope), policy))))
		}, nil
	case policy != "" && v2 != "":
		return f.fields["awsaccesskeyid"], func(secret string) bool { return signedV2(secret, policy, v2) }, nil
	}
	return "", nil, refuse(gofakes3.ErrInvalidArgument, "A form needs policy, x-amz-algorithm, x-amz-credential and x-amz-signature.")
}

// openForm turns a form into the request that would put its file.
func (q *request) openForm() error {
	f, err := readForm(q.r.Header.Get("Content-Type"), q.r.Body)
	if err != nil {
		return err
	}
	id, signedWith, err := f.signer()
	if err != nil {
		return err
	}
	key, err := q.users.S3Key(id)
	switch {
	case err != nil:
		return err
	case key.Secret == "":
		return errUnknownID
	}
	right := signedWith(key.Secret)
	err = q.countGuess(key, f.fields["x-amz-signature"]+"\x00"+f.fields["signature"], right)
	switch {
	case err != nil:
		return err
	case !right:
		return &failure{http.StatusForbidden, wrongSignature, "The policy is not the one that was signed."}
	case f.fields["key"] == "":
		return refuse(gofakes3.ErrInvalidArgument, "The form needs a field named key before the file.")
	}
	q.login, q.form, q.key, f.fields["bucket"] = key, f, f.fields["key"], q.bucket
	text, err := base64.StdEncoding.DecodeString(f.fields["policy"])
	if err != nil {
		return errFormPolicy
	}
	size, err := checkForm(text, f.fields, time.Now())
	if err != nil {
		return err
	}
	size.Reader = f.file
	q.r.Body, q.r.ContentLength = io.NopCloser(size), -1
	q.r.Header, err = f.headers()
	return err
}

// headers returns those that the fields stand for.
func (f *form) headers() (http.Header, error) {
	h := http.Header{}
	for name, value := range f.fields {
		name = http.CanonicalHeaderKey(name)
		switch {
		case name == "Acl":
			h.Set(aclHeader, value)
		case name == "Tagging":
			var t tagging
			if err := taggingDocument.parse([]byte(value), &t); err != nil {
				return nil, err
			}
			tags := url.Values{}
			for _, one := range t.Set.Tags {
				tags.Add(one.Key, one.Value)
			}
			h.Set(taggingHeader, tags.Encode())
		case !httpguts.ValidHeaderFieldName(name) || name != "Key" && name != "Policy" && !httpguts.ValidHeaderFieldValue(value):
			return nil, malformedForm("A field has a line break or another character that headers cannot have.")
		case strings.HasPrefix(name, "X-Amz-"), strings.HasPrefix(name, "If-"), name == "Content-Md5", slices.Contains(contentHeaders, name):
			h.Set(name, value)
		}
	}
	h.Set("X-Amz-Content-Sha256", "UNSIGNED-PAYLOAD")
	return h, nil
}

func (c *call) postObject() error {
	r, err := c.putBody()
	if err != nil {
		return err
	}
	target := cmp.Or(c.form.fields["success_action_redirect"], c.form.fields["redirect"])
	if to, err := url.Parse(target); err == nil && (to.Scheme == "https" || to.Scheme == "http") {
		said := "bucket=" + url.QueryEscape(c.bucket) + "&key=" + url.QueryEscape(c.key) + "&etag=" + url.QueryEscape(r.ETag)
		to.RawQuery = strings.TrimPrefix(to.RawQuery+"&"+said, "&")
		c.w.Header().Set("Location", to.String())
		return c.done(http.StatusSeeOther)
	}
	location := c.address(strings.TrimSuffix(c.r.URL.Path, "/") + "/" + c.key)
	c.w.Header().Set("Location", location)
	switch status, _ := strconv.Atoi(c.form.fields["success_action_status"]); status {
	case http.StatusCreated:
		c.send(status, "PostResponse", struct{ Location, Bucket, Key, ETag string }{location, c.bucket, c.key, r.ETag})
		return nil
	case http.StatusOK:
		return c.done(status)
	}
	return c.done(http.StatusNoContent)
}
