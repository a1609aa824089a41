// This file scales a picture down and turns it upright by its EXIF orientation. A thumbnail keeps
// no metadata except the colour profile.

package thumbnails

import (
	"encoding/binary"
	"image"
	"image/color"
)

// pixels is a decoded picture. Its colours are premultiplied.
type pixels struct {
	bounds image.Rectangle
	at     func(x, y int) color.RGBA64
}

func opaque(r, g, b uint8) color.RGBA64 {
	return color.RGBA64{R: uint16(r) * 0x101, G: uint16(g) * 0x101, B: uint16(b) * 0x101, A: 0xffff}
}

func clamp(v int) uint8 { return uint8(min(max(v, 0), 255)) }

// shrink returns the square in the middle of a picture, upright, on white and never enlarged.
func shrink(p pixels, orientation int) *image.RGBA {
	from := min(p.bounds.Dx(), p.bounds.Dy())
	to := min(from, side)
	corner := p.bounds.Min.Add(image.Pt((p.bounds.Dx()-from)/2, (p.bounds.Dy()-from)/2))
	out := image.NewRGBA(image.Rect(0, 0, to, to))
	for y := range to {
		for x := range to {
			area := image.Rect(x*from/to, y*from/to, (x+1)*from/to, (y+1)*from/to)
			at := orient(x, y, image.Pt(to-1, to-1), orientation)
			out.SetRGBA(at.X, at.Y, p.average(area.Add(corner)))
		}
	}
	return out
}

// shrinkWhole returns all of a picture for a preview. It divides by a whole number, since means of
// unequal areas make lines jagged.
func shrinkWhole(p pixels, orientation int) *image.RGBA {
	by := divideUp(max(p.bounds.Dx(), p.bounds.Dy()), previewMost)
	last := p.bounds.Size().Sub(image.Pt(1, 1)).Div(by)
	corner := orient(0, 0, last, orientation).Add(orient(last.X, last.Y, last, orientation))
	out := image.NewRGBA(image.Rect(0, 0, corner.X+1, corner.Y+1))
	for y := range last.Y + 1 {
		for x := range last.X + 1 {
			area := image.Rect(x*by, y*by, (x+1)*by, (y+1)*by).Add(p.bounds.Min)
			at := orient(x, y, last, orientation)
			out.SetRGBA(at.X, at.Y, p.average(area.Intersect(p.bounds)))
		}
	}
	return out
}

func (p pixels) average(area image.Rectangle) color.RGBA {
	var r, g, b int
	for y := area.Min.Y; y < area.Max.Y; y++ {
		for x := area.Min.X; x < area.Max.X; x++ {
			c := p.at(x, y)
			white := 0xffff - int(c.A)
			r += int(c.R) + white
			g += int(c.G) + white
			b += int(c.B) + white
		}
	}
	n := area.Dx() * area.Dy() * 0x101
	return color.RGBA{R: clamp(r / n), G: clamp(g / n), B: clamp(b / n), A: 0xff}
}

// orient returns where a stored pixel is shown. last is the stored picture's last pixel.
func orient(x, y int, last image.Point, orientation int) image.Point {
	switch orientation {
	case 2:
		return image.Pt(last.X-x, y)
	case 3:
		return image.Pt(last.X-x, last.Y-y)
	case 4:
		return image.Pt(x, last.Y-y)
	case 5:
		return image.Pt(y, x)
	case 6:
		return image.Pt(last.Y-y, x)
	case 7:
		return image.Pt(last.Y-y, last.X-x)
	case 8:
		return image.Pt(y, last.X-x)
	}
	return image.Pt(x, y)
}

// orientationOf returns the orientation in the first directory of EXIF data, or 0.
func orientationOf(tiff []byte) int {
	const headerSize, entrySize, tag = 8, 12, 0x0112
	if len(tiff) < headerSize {
		return 0
	}
	order := binary.ByteOrder(binary.BigEndian)
	if tiff[0] == 'I' {
		order = binary.LittleEndian
	}
	at := int64(order.Uint32(tiff[4:]))
	if at+2 > int64(len(tiff)) {
		return 0
	}
	count, entries := int(order.Uint16(tiff[at:])), tiff[at+2:]
	for i := range min(count, len(entries)/entrySize) {
		if entry := entries[i*entrySize:]; order.Uint16(entry) == tag {
			return int(order.Uint16(entry[8:]))
		}
	}
	return 0
}
