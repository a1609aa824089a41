package minio

import (
	"bytes"
	"context"
	"crypto/md5"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"encoding/xml"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
)

const requestDeadline = time.Minute

var web = &http.Client{
	Timeout: requestDeadline, Transport: &http.Transport{DisableCompression: true},
	CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
}

// server is one of the two, with what it has last handed out.
type server struct{ address, upload, token string }

// request makes one from a line, as testdata/requests.txt explains it.
func (s *server) request(line string) *http.Request {
	line = strings.NewReplacer("$upload", s.upload, "$token", url.QueryEscape(s.token)).Replace(line)
	line, body, _ := strings.Cut(line, " < ")
	body = strings.ReplaceAll(body, "$5MiB", strings.Repeat("h", 5<<20))
	fields := strings.Split(line, " | ")
	method, target, _ := strings.Cut(fields[0], " ")
	r := must(http.NewRequest(method, "http://"+s.address+target, strings.NewReader(body)))
	if strings.HasPrefix(body, "<") {
		sum := md5.Sum([]byte(body))
		r.Header.Set("Content-Md5", base64.StdEncoding.EncodeToString(sum[:]))
	}
	for _, field := range fields[1:] {
		if name, value, ok := strings.Cut(field, ": "); ok {
			r.Header.Set(name, value)
		}
	}
	key := aws.Credentials{AccessKeyID: accessKey, SecretAccessKey: secretKey}
	signer := v4.NewSigner(func(o *v4.SignerOptions) { o.DisableURIPathEscaping = true })
	at := time.Now()
	switch {
	case slices.Contains(fields, "anonymous"):
		return r
	case slices.Contains(fields, "wrong secret"):
		key.SecretAccessKey = "wrong"
	case slices.Contains(fields, "unknown key"):
		key.AccessKeyID = "otto"
	case slices.Contains(fields, "yesterday"):
		at = at.Add(-24 * time.Hour)
	}
	if slices.Contains(fields, "presigned") {
		r.URL.RawQuery += "&X-Amz-Expires=3600"
		link, _, err := signer.PresignHTTP(context.Background(), key, r, "UNSIGNED-PAYLOAD", "s3", "us-east-1", at)
		r.URL = must(url.Parse(must(link, err)))
		return r
	}
	const hash = "X-Amz-Content-Sha256"
	if r.Header.Get(hash) == "" {
		r.Header.Set(hash, fmt.Sprintf("%x", sha256.Sum256([]byte(body))))
	}
	must(0, signer.SignHTTP(context.Background(), key, r, r.Header.Get(hash), "s3", "us-east-1", at))
	return r
}

// answer has the fields "status", "header NAME", "body", and "element PATH" for XML.
type answer map[string]string

func (s *server) ask(line string) answer {
	resp := must(web.Do(s.request(line)))
	defer resp.Body.Close()
	body := must(io.ReadAll(resp.Body))
	a := answer{"status": fmt.Sprint(resp.StatusCode)}
	for name, values := range resp.Header {
		a["header "+name] = s.mask(name, strings.Join(values, ", "))
	}
	var document any
	switch {
	case bytes.HasPrefix(body, []byte("<")):
		delete(a, "header Content-Length")
		s.flatten(a, body, strings.Contains(line, "encoding-type=url"))
	case resp.StatusCode >= http.StatusBadRequest:
		delete(a, "header Content-Length") // of the message that HEAD leaves out
	case json.Unmarshal(body, &document) == nil:
		delete(a, "header Content-Length")
		a["body"] = string(must(json.Marshal(document)))
	case len(body) > 100:
		a["body"] = fmt.Sprintf("%x", sha256.Sum256(body))
	default:
		a["body"] = string(body)
	}
	return a
}

// flatten adds the elements of a document. Of an error only the code counts. Clients read an empty
// element like a missing one, and an escaped key the same with "+" or "%20".
func (s *server) flatten(a answer, body []byte, escaped bool) {
	var path []string
	decoder := xml.NewDecoder(bytes.NewReader(body))
	for {
		token, err := decoder.Token()
		if err == io.EOF {
			return
		}
		switch token := must(token, err).(type) {
		case xml.StartElement:
			path = append(path, token.Name.Local)
		case xml.EndElement:
			path = path[:len(path)-1]
		case xml.CharData:
			switch name := strings.Join(path, "/"); {
			case name == "Error/Code":
				a["status"] += " " + string(token)
			case escaped && (strings.HasSuffix(name, "/Key") || strings.HasSuffix(name, "/Prefix")):
				a["element "+name] += must(url.QueryUnescape(string(token))) + ";"
			case len(path) > 0 && path[0] != "Error" && path[len(path)-1] != "Message":
				a["element "+name] += s.mask(path[len(path)-1], string(token)) + ";"
			}
		}
	}
}

// mask replaces the values that no two servers share.
func (s *server) mask(name, value string) string {
	_, notHTTP := http.ParseTime(value)
	_, notXML := time.Parse(time.RFC3339, value)
	switch {
	case name != "Expires" && (notHTTP == nil || notXML == nil):
		return "TIME"
	case name == "UploadId":
		s.upload = value
		return "ID"
	case name == "NextContinuationToken":
		s.token = value
		return "ID"
	case slices.Contains([]string{"X-Amz-Request-Id", "ContinuationToken", "NextUploadIdMarker"}, name):
		return "ID"
	}
	return strings.ReplaceAll(value, s.address, "HOST")
}
