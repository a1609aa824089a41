// This file counts a process's reads and writes, whether by calls or through mapped files.

package proc

// Traffic returns the bytes that p has read, written or holds in memory; 0 if that is unknown.
func (p Process) Traffic() int64 {
	f := Fields(read(p.path("io")))
	if f == "" {
		return 0
	}
	resident, _ := p.Resident()
	return resident + int64(f.Number("rchar", 10)+f.Number("wchar", 10))
}
