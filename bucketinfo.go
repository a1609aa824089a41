// This file describes a bucket for those who do not need the S3 client.

package honeyant

import (
	"fmt"
	"io"
	"log/slog"
	"net/url"
	"strings"
)

// BucketLocation names a bucket, or the part of it under a prefix.
type BucketLocation struct {
	Bucket   string `json:"bucket"`
	Prefix   string `json:"prefix,omitempty"`   // empty, or ends with a slash
	Endpoint string `json:"endpoint,omitempty"` // empty for Amazon S3
	Region   string `json:"region,omitempty"`
}

// Host returns the endpoint's host name, without a port.
func (l BucketLocation) Host() string {
	if u, err := url.Parse(l.Endpoint); err == nil && u.Host != "" {
		return u.Hostname()
	}
	return "s3.amazonaws.com"
}

// String returns s3://BUCKET/PREFIX.
func (l BucketLocation) String() string {
	return strings.TrimSuffix("s3://"+l.Bucket+"/"+l.Prefix, "/")
}

// BucketCredentials sign requests. The zero value sends them unsigned, for public buckets. Printing
// or logging them shows no key; JSON does.
type BucketCredentials struct {
	AccessKey    string `json:"access_key,omitempty"`
	SecretKey    string `json:"secret_key,omitempty"`
	SessionToken string `json:"session_token,omitempty"`
}

// HiddenCredential is printed in place of a key.
const HiddenCredential = "(credentials)"

// Format implements fmt.Formatter.
func (BucketCredentials) Format(f fmt.State, _ rune) { io.WriteString(f, HiddenCredential) }

// LogValue implements slog.LogValuer.
func (BucketCredentials) LogValue() slog.Value { return slog.StringValue(HiddenCredential) }

// BucketUsage counts what providers charge for. Retries count too.
type BucketUsage struct {
	Writes     int64 `json:"writes"` // PUT and LIST, the expensive class
	Reads      int64 `json:"reads"`  // GET and HEAD
	Deletes    int64 `json:"deletes"`
	Uploaded   int64 `json:"uploaded_bytes"`
	Downloaded int64 `json:"downloaded_bytes"`
}

// Plus returns the sum of u and v.
func (u BucketUsage) Plus(v BucketUsage) BucketUsage {
	return BucketUsage{u.Writes + v.Writes, u.Reads + v.Reads, u.Deletes + v.Deletes, u.Uploaded + v.Uploaded, u.Downloaded + v.Downloaded}
}
