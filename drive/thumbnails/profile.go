// This file copies a picture's colour profile into its thumbnail, since photos in Display P3 look
// dull without it. The profile must be whole, small and for RGB.

package thumbnails

import (
	"bytes"
	"compress/zlib"
	"encoding/binary"
	"io"
	"slices"
)

const (
	maxProfile = 128 << 10

	// profileMark begins each part in a JPEG file. The part's number and their count follow.
	profileMark = "ICC_PROFILE\x00"
	profileHead = len(profileMark) + 2
	profilePart = 0xffff - 2 - profileHead
)

// noteProfile takes the parts that come in their order.
func (j *jpegReader) noteProfile(data []byte) {
	part, ok := bytes.CutPrefix(data, []byte(profileMark))
	if ok && len(part) > 2 && part[0] == j.profileParts+1 && len(j.profile)+len(part) <= maxProfile {
		j.profile = append(j.profile, part[2:]...)
		j.profileParts++
	}
}

// pngProfile unpacks the chunk iCCP: a name, two zeros, and the profile.
func pngProfile(chunk []byte) []byte {
	_, packed, _ := bytes.Cut(chunk, []byte{0, 0})
	r, err := zlib.NewReader(bytes.NewReader(packed))
	if err != nil {
		return nil
	}
	profile, _ := io.ReadAll(io.LimitReader(r, maxProfile)) // withProfile drops a part of one
	return profile
}

// withProfile puts a profile into a JPEG file.
func withProfile(file, profile []byte) []byte {
	const headerSize = 128
	if len(profile) < headerSize || int64(binary.BigEndian.Uint32(profile)) > int64(len(profile)) || string(profile[16:20]) != "RGB " {
		return file
	}
	var segments []byte
	parts := slices.Collect(slices.Chunk(profile, profilePart))
	for i, part := range parts {
		size := binary.BigEndian.AppendUint16(nil, uint16(2+profileHead+len(part)))
		segments = slices.Concat(segments, []byte{0xff, markProfile}, size, []byte(profileMark), []byte{byte(i + 1), byte(len(parts))}, part)
	}
	return slices.Insert(file, 2, segments...)
}
