// This file decodes a JPEG at n/8 of its size, by the inverse DCT of each block's lowest n by n
// coefficients. It holds one block at a time, so it cannot read progressive files.

package thumbnails

import (
	"math"
	"sync"
)

// eighths is the size of the decoded picture.
func (j *jpegReader) eighths() int { return 1 + j.extra }

type dctTables struct {
	zigzag [64]struct{ u, v int } // the frequencies of a scan's coefficients
	waves  [9][8][8]float32       // by n, sample and frequency
}

var tables = sync.OnceValue(func() *dctTables {
	t, k := new(dctTables), 0
	for sum := range 15 {
		for i := max(0, sum-7); i <= min(sum, 7); i++ {
			u, v := i, sum-i
			if sum%2 == 1 {
				u, v = v, u
			}
			t.zigzag[k].u, t.zigzag[k].v = u, v
			k++
		}
	}
	for n := range t.waves {
		for x := range n {
			t.waves[n][x][0] = math.Sqrt2 / 4
			for u := 1; u < n; u++ {
				t.waves[n][x][u] = float32(math.Cos(float64((2*x+1)*u)*math.Pi/float64(2*n)) / 2)
			}
		}
	}
	return t
})

// readDetail reads the other 63 coefficients of the block at a column and row, and stores it.
func (b *bitReader) readDetail(p *scanned, column, row int) {
	t, n := tables(), b.eighths()
	waves := &t.waves[n]
	var lines [8][8]float32 // by vertical frequency and sample
	add := func(k, value int) {
		if at := t.zigzag[k]; at.u < n && at.v < n {
			for x := range n {
				lines[at.v][x] += float32(value*b.steps[p.quantizer][k]) * waves[x][at.u]
			}
		}
	}
	add(0, p.last)
	for k := 1; k < 64; k++ {
		symbol := b.symbol(p.ac)
		zeros, size := symbol>>4, symbol&15
		if size == 0 && zeros != 15 {
			break
		}
		k += zeros
		add(min(k, 63), b.signed(size))
	}
	for y := range n {
		samples := p.means[((row*n+y)*b.across*p.h+column)*n:]
		for x := range n {
			sum := float32(128.5)
			for v := range n {
				sum += lines[v][x] * waves[y][v]
			}
			samples[x] = clamp(int(sum))
		}
	}
}
