package s3

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"strings"
	"testing"

	sdk "github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"github.com/honeyant/honeyant/drive/access"
)

func sum(algorithm, text string) string {
	h := checksums[headerOf(algorithm)]()
	io.WriteString(h, text)
	return encodeSum(h)
}

func TestChecksumsOfMultipartObjects(t *testing.T) {
	s, ctx, key, parts := serve(t), t.Context(), new("a"), []string{"honey", "comb"}
	for _, algorithm := range []string{"CRC32", "CRC32C", "CRC64NVME", "SHA256"} {
		header, sums := headerOf(algorithm), ""
		for _, p := range parts {
			sums += string(must(base64.StdEncoding.DecodeString(sum(algorithm, p))))
		}
		ofSums, ofBytes := sum(algorithm, sums), sum(algorithm, "honeycomb")
		cases := [][3]string{ // the type at the start, the checksum at the end, what is kept
			{"", ofSums, ofSums + "-2"}, // as minio-go does
			{composite, ofSums + "-2", ofSums + "-2"},
			{composite, "", ofSums + "-2"},
			{composite, ofBytes, "BadDigest"},
			{"", ofSums + "-3", "BadDigest"},
		}
		if algorithm != "SHA256" {
			cases = append(cases, [][3]string{{"", ofBytes, ofBytes}, {fullObject, "", ofBytes}, {fullObject, ofSums, "BadDigest"}}...)
		}
		for _, c := range cases {
			id := must(s.CreateMultipartUpload(ctx, &sdk.CreateMultipartUploadInput{
				Bucket: bucket, Key: key, ChecksumAlgorithm: types.ChecksumAlgorithm(algorithm), ChecksumType: types.ChecksumType(c[0]),
			})).UploadId
			list := ""
			for i, p := range parts { // the SDK gives a CRC32, whatever the upload has
				out := must(s.UploadPart(ctx, &sdk.UploadPartInput{Bucket: bucket, Key: key, UploadId: id, PartNumber: new(int32(i + 1)), Body: strings.NewReader(p)}))
				list += fmt.Sprintf("<Part><PartNumber>%d</PartNumber><ETag>%s</ETag><ChecksumCRC32>%s</ChecksumCRC32></Part>", i+1, *out.ETag, *out.ChecksumCRC32)
			}
			complete := func(list, size string) string {
				headers := []string{"X-Amz-Mp-Object-Size", size}
				if c[1] != "" {
					headers = append(headers, header, c[1])
				}
				return s.signed("POST /pot/a?uploadId="+*id, "<CompleteMultipartUpload>"+list+"</CompleteMultipartUpload>", headers...)
			}
			s.same(complete(strings.Replace(list, sum("CRC32", "comb"), sum("CRC32", "tomb"), 1), "9"), "InvalidPart")
			if c[2] != "BadDigest" {
				s.same(complete(list, "8"), "InvalidRequest")
			}
			if got := complete(list, "9"); !strings.Contains(got, c[2]) {
				t.Errorf("%s %q: %s", algorithm, c, got)
			}
		}
		s.same(s.get("a", sdk.GetObjectInput{ChecksumMode: "ENABLED"}), "honeycomb")
		s.same(s.get("a", sdk.GetObjectInput{ChecksumMode: "ENABLED", PartNumber: new(int32(2))}), "comb")
	}
	s.same(s.get("a", sdk.GetObjectInput{PartNumber: new(int32(3))}), "InvalidPartNumber")
	a := must(s.GetObjectAttributes(ctx, &sdk.GetObjectAttributesInput{Bucket: bucket, Key: key, ObjectAttributes: types.ObjectAttributes("").Values()}))
	s.same(fmt.Sprint(*a.ObjectSize, *a.ObjectParts.TotalPartsCount, a.Checksum.ChecksumType, *a.ObjectParts.Parts[1].ChecksumSHA256), fmt.Sprint(9, 2, composite, sum("SHA256", "comb")))
}

func TestManyPartsFitTheRecord(t *testing.T) {
	s := serve(t)
	s.write("a", "")
	for step, want := range []int{maxParts, 0} { // of one size, or each of its own
		var r record
		for i := range maxParts {
			r.Parts = append(r.Parts, part{Size: int64(1 + step*i), Sum: sum("CRC32", "")})
			r.Size += int64(1 + step*i)
		}
		f := must(os.Open(s.path("a")))
		defer f.Close()
		must(0, r.write(f))
		var stored record
		must(0, json.Unmarshal(must(attribute(f, "", access.S3Record)), &stored))
		s.same(fmt.Sprint(len(stored.parts())), fmt.Sprint(want))
	}
}

func FuzzJoinedCRC(f *testing.F) {
	f.Add("honey", strings.Repeat("comb", 1000))
	f.Add("", "")
	f.Fuzz(func(t *testing.T, a, b string) {
		for header := range polynomials {
			name := algorithmOf(header)
			parts := []part{{Size: int64(len(a)), Sum: sum(name, a)}, {Size: int64(len(b)), Sum: sum(name, b)}}
			if _, err := (wholeSum{header, fullObject, sum(name, a+b)}).verify(parts); err != nil {
				t.Error(err)
			}
		}
	})
}
