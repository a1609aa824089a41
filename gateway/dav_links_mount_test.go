package gateway_test

import (
	"context"
	"encoding/json"
	"errors"
	"net/url"
	"os"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"github.com/honeyant/honeyant/api/links"
	"github.com/honeyant/honeyant/drive/users"
)

// keepLinksAcrossSaves needs a colony: only that knows a save by rename.
func (o office) keepLinksAcrossSaves() {
	s := newSharer(o.T, o.house)
	const name, temp = "team/shared", "team/shared.tmp"
	write := func(name, content string) error { return os.WriteFile(s.at(name), []byte(content), 0o644) }
	rename := func(from, to string) error { return os.Rename(s.at(from), s.at(to)) }
	save := func(content string) error { return errors.Join(write(temp, content), rename(temp, name)) }
	expect := func(l links.Link, answer string, want links.State) {
		o.Helper()
		s.want(answer, "GET", l.URL(), "")
		got, err := s.store.States(o.Context(), o.machine.Mount, []links.Link{l})
		if err != nil || got[0] != want {
			o.Errorf("the link is %v, %v; want %s", got, err, want)
		}
	}
	check(o, errors.Join(save("first"), save("second")))
	l := s.add(name, links.Request{User: anna})
	check(o, write(name, "in place"))
	expect(l, "200 in place", links.Working)
	check(o, errors.Join(save("renamed"), save("renamed twice")))
	expect(l, "200 renamed twice", links.Working)
	o.want("204", anna, "PUT", "/"+name, "by WebDAV")
	expect(l, "200 by WebDAV", links.Working)
	o.want("201", anna, "PUT", "/"+temp, "by MOVE")
	o.want("204", anna, "MOVE", "/"+temp, "", "Destination", "/"+name)
	expect(l, "200 by MOVE", links.Working)
	o.want("200", anna, "POST", "/"+name+"?drive=upload&size=4&offset=0&time=1&replace", "page", "X-Drive", "1")
	expect(l, "200 page", links.Working)
	sftpDoor(o.dialSFTP(o.T, anna)).write(name)
	content, err := os.ReadFile(s.at(name))
	if err != nil || string(content) == "page" {
		o.Fatalf("SFTP has not saved: %q, %v", content, err)
	}
	expect(l, "200 "+string(content), links.Working)
	o.want("201", anna, "PUT", "/"+temp, "by COPY")
	o.want("204", anna, "COPY", "/"+temp, "", "Destination", "/"+name)
	expect(l, "200 by COPY", links.Working)
	o.saveByS3(name, func(content string) { expect(l, "200 "+content, links.Working) })
	o.restoreVersion(name, func(content string) { expect(l, "200 "+content, links.Working) })

	check(o, rename(name, name+"~"))
	expect(l, "404", links.Gone)
	check(o, errors.Join(save("another"), save("another")))
	expect(l, "404", links.Replaced)
	check(o, errors.Join(os.Remove(s.at(name)), rename(name+"~", name)))
	expect(l, "200", links.Working)

	const gone = "team/deleted"
	check(o, write(gone, "first"))
	l = s.add(gone, links.Request{User: anna})
	check(o, errors.Join(write(temp, "second"), rename(temp, gone), os.Remove(s.at(gone))))
	o.want("200", anna, "POST", "/?drive=restore&id="+o.await(anna, gone), "", "X-Drive", "1")
	o.holds(gone, "second")
	expect(l, "404", links.Replaced)

	const folder = "team/album"
	o.want("200", anna, "POST", "/"+folder+"/f?drive=upload&size=3&offset=0&time=1", "old", "X-Drive", "1")
	l = s.add(folder, links.Request{User: anna})
	o.want("204", anna, "DELETE", "/"+folder, "")
	o.want("200", anna, "POST", "/?drive=restore&id="+o.await(anna, folder), "", "X-Drive", "1")
	expect(l, "404", links.Replaced)
}

// saveByS3 replaces a file in each of S3's ways, and calls saved with its content.
func (o office) saveByS3(name string, saved func(content string)) {
	const id, secret = "ANNASKEY", "secret"
	check(o, users.SetS3Key(o.users, anna, id, secret))
	c := s3.New(s3.Options{
		BaseEndpoint: new("http://" + o.drive), UsePathStyle: true, Region: "us-east-1",
		Credentials: aws.CredentialsProviderFunc(func(context.Context) (aws.Credentials, error) {
			return aws.Credentials{AccessKeyID: id, SecretAccessKey: secret}, nil
		}),
		RequestChecksumCalculation: aws.RequestChecksumCalculationWhenRequired,
	})
	ctx := o.Context()
	bucket, key, _ := strings.Cut(name, "/")
	_, err := c.PutObject(ctx, &s3.PutObjectInput{Bucket: &bucket, Key: &key, Body: strings.NewReader("by S3")})
	check(o, err)
	saved("by S3")

	check(o, os.WriteFile(o.top+"/"+name+".source", []byte("copied by S3"), 0o644))
	_, err = c.CopyObject(ctx, &s3.CopyObjectInput{Bucket: &bucket, Key: &key, CopySource: new(name + ".source")})
	check(o, err)
	saved("copied by S3")

	upload, err := c.CreateMultipartUpload(ctx, &s3.CreateMultipartUploadInput{Bucket: &bucket, Key: &key})
	check(o, err)
	first := new(int32(1))
	part, err := c.UploadPart(ctx, &s3.UploadPartInput{Bucket: &bucket, Key: &key, UploadId: upload.UploadId, PartNumber: first, Body: strings.NewReader("in parts")})
	check(o, err)
	parts := &types.CompletedMultipartUpload{Parts: []types.CompletedPart{{PartNumber: first, ETag: part.ETag}}}
	_, err = c.CompleteMultipartUpload(ctx, &s3.CompleteMultipartUploadInput{Bucket: &bucket, Key: &key, UploadId: upload.UploadId, MultipartUpload: parts})
	check(o, err)
	saved("in parts")
}

// restoreVersion replaces a file with an earlier state, and calls saved with its content.
func (o office) restoreVersion(name string, saved func(content string)) {
	const content = "the state that is restored"
	o.want("204", anna, "PUT", "/"+name, content)
	o.want("204", anna, "PUT", "/"+name, "a mistake")
	id := ""
	o.machine.Colony.Until(time.Minute, "the earlier version", func() bool {
		var list struct {
			Entries []struct {
				Version string
				Size    int
			}
		}
		check(o, json.Unmarshal([]byte(o.want("200", anna, "GET", "/"+name+"?drive=versions", "")), &list))
		for _, v := range list.Entries {
			if v.Size == len(content) {
				id = v.Version
			}
		}
		return id != ""
	})
	o.want("200", anna, "POST", "/"+name+"?drive=revert&version="+url.QueryEscape(id), "")
	saved(content)
}
