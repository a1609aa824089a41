package s3

// boto3 and version 1 of the AWS CLI presign URLs with signature version 2 unless they are told
// otherwise. That signature covers only a list of parameters. So a URL is accepted only if it
// covers all that selects the operation, the object and S3's own headers. It cannot cover the host,
// so the URL is refused wherever it could have been meant for another site.

import (
	"crypto/hmac"
	"crypto/sha1"
	"io"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/rclone/gofakes3"
	"golang.org/x/net/http/httpguts"

	"github.com/honeyant/honeyant/drive/access"
	"github.com/honeyant/honeyant/drive/users"
)

var (
	// Clients look for these words, and change to version 4.
	errVersion2 = refuse(gofakes3.ErrInvalidRequest, "The authorization mechanism you have provided is not supported. Please use AWS4-HMAC-SHA256.")

	errListV2 = refuse(gofakes3.ErrInvalidRequest, "Signature version 2 does not cover a list's prefix, so this URL would show all keys. "+
		"Please use AWS4-HMAC-SHA256; in boto3: Config(signature_version='s3v4').")
	errLifeV2 = refuse(gofakes3.ErrInvalidRequest, "A presigned URL may be valid for 7 days at most.")
	errSiteV2 = refuse(gofakes3.ErrInvalidRequest, "Signature version 2 does not cover the host, and this key can reach a bucket of this name at another site. "+
		"Please use AWS4-HMAC-SHA256; in boto3: Config(signature_version='s3v4').")
	errUnknownID = &failure{http.StatusForbidden, "InvalidAccessKeyId", "There is no such key."}
)

// maxLifeV2 is counted from now, since the URL does not tell when it was made. It allows for a
// signer whose clock is ahead.
const maxLifeV2 = 7*24*time.Hour + 15*time.Minute

// lists are the operations that parameters outside the signature narrow.
var lists = []string{"GET /", "GET bucket", "GET bucket versions", "GET bucket uploads"}

// verifyV2 returns the key that has presigned the request.
func (q *request) verifyV2() (users.Key, error) {
	expires, err := strconv.ParseInt(q.query.Get("Expires"), 10, 64)
	signature := q.query.Get("Signature")
	switch {
	case err != nil || signature == "":
		return users.Key{}, denied("A presigned URL needs AWSAccessKeyId, Signature, and Expires in seconds since 1970.")
	case q.r.Header.Get("Authorization") != "":
		return users.Key{}, refuse(gofakes3.ErrInvalidArgument, "A presigned URL must come without the header Authorization.")
	case slices.Contains(lists, q.operation()):
		return users.Key{}, errListV2
	}
	key, err := q.users.S3Key(q.query.Get("AWSAccessKeyId"))
	if err != nil {
		return users.Key{}, err
	}
	if key.Secret == "" {
		return users.Key{}, errUnknownID
	}
	right := slices.ContainsFunc(q.signedTextsV2(), func(text string) bool { return signedV2(key.Secret, text, signature) })
	err = q.countGuess(key, signature, right)
	switch {
	case err != nil:
		return users.Key{}, err
	case !right:
		return users.Key{}, &failure{http.StatusForbidden, wrongSignature, "The request is not the one that was signed. Check the secret, the method and the headers."}
	case time.Now().Unix() > expires:
		return users.Key{}, denied("Request has expired")
	case time.Now().Add(maxLifeV2).Unix() < expires:
		return users.Key{}, errLifeV2
	}
	return key, q.checkSiteV2(key)
}

// checkSiteV2 refuses a URL that would also work at a site with other files.
func (q *request) checkSiteV2(key users.Key) error {
	elsewhere, err := access.BucketElsewhere(q.dir.Path(), key, q.bucket, q.operation() == "PUT bucket")
	if err != nil {
		return unavailable(err)
	}
	if elsewhere {
		return errSiteV2
	}
	return nil
}

func signedV2(secret, text, signature string) bool {
	mac := hmac.New(sha1.New, []byte(secret))
	io.WriteString(mac, text)
	return hmac.Equal([]byte(signature), []byte(encodeSum(mac)))
}

// signedTextsV2 returns what the signer may have signed. As with version 4, a URL that was signed
// without a Content-Type takes any: browsers add one to each upload.
func (q *request) signedTextsV2() (texts []string) {
	headers, clear := amzHeadersV2(q.r.Header, q.query)
	resource, single := q.resourceV2()
	if !clear || !single {
		return nil
	}
	for _, contentType := range []string{q.r.Header.Get("Content-Type"), ""} {
		lines := []string{q.r.Method, q.r.Header.Get("Content-Md5"), contentType, q.query.Get("Expires"), headers + resource}
		texts = append(texts, strings.Join(lines, "\n"))
	}
	return texts
}

// amzHeadersV2 returns a line for each of S3's headers. Those in the query replace the request's.
// It reports false if other headers could give the same lines.
func amzHeadersV2(sent http.Header, query url.Values) (lines string, clear bool) {
	all := map[string][]string{}
	for _, source := range []map[string][]string{sent, query} {
		seen := map[string]bool{}
		for name, values := range source {
			name = strings.ToLower(name)
			if !strings.HasPrefix(name, "x-amz-") {
				continue
			}
			if seen[name] || len(values) != 1 || !httpguts.ValidHeaderFieldName(name) || !httpguts.ValidHeaderFieldValue(values[0]) {
				return "", false
			}
			seen[name], all[name] = true, values
		}
	}
	for _, name := range slices.Sorted(maps.Keys(all)) {
		lines += name + ":" + strings.TrimSpace(all[name][0]) + "\n"
	}
	return lines, true
}

// resourceV2 returns the path from the bucket on, and the signed parameters. It reports false if
// one of them is repeated, or could have swallowed the next: values are signed unescaped.
func (q *request) resourceV2() (resource string, single bool) {
	resource = q.r.URL.EscapedPath()
	switch {
	case q.key == "":
		resource = "/" + url.PathEscape(q.bucket) + "/"
	case q.r.URL.Path == "/"+q.key: // the bucket is in the host name
		resource = "/" + url.PathEscape(q.bucket) + resource
	}
	separator := "?"
	for _, name := range slices.Sorted(maps.Keys(q.query)) {
		if !slices.Contains(subresources, name) && !strings.HasPrefix(name, "response-") {
			continue
		}
		values := q.query[name]
		if len(values) != 1 || strings.ContainsAny(name, "=&") || strings.Contains(values[0], "&response-") {
			return "", false
		}
		resource += separator + name
		if values[0] != "" || strings.HasPrefix(name, "response-") {
			resource += "=" + values[0]
		}
		separator = "&"
	}
	return resource, true
}
