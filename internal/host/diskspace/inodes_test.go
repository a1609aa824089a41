package diskspace

import "testing"

func TestUnknownIsNeverShort(t *testing.T) {
	for _, path := range []string{"/proc", t.TempDir() + "/absent"} {
		if c := Of(path); c != (Count{}) || c.Exhausted() || c.Share() != 0 {
			t.Errorf("%s: %+v", path, c)
		}
	}
	dir := t.TempDir()
	if c, own := Fullest("/proc", dir, dir+"/absent"), Of(dir); c.Path != own.Path {
		t.Errorf("got %+v, want %+v", c, own)
	}
	if c := (Count{Total: 1000, Free: 3}); !c.Exhausted() || c.Share() < 0.99 {
		t.Errorf("%+v", c)
	}
}
