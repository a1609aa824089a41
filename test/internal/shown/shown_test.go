package shown

import "testing"

func TestOnlyFiguresAndDotsMayDiffer(t *testing.T) {
	runs := Runs("```console\n$ a\nSent 2 files, 3 KiB to ...\n...\nDone.\nweb2# b\n```\n")
	if len(runs) != 2 || runs[1].Machine != 2 {
		t.Fatalf("%+v", runs)
	}
	for printed, want := range map[string]string{
		"Sent 12 files,\n 1.5 MiB to x\nmore\nDone.": "",
		"Sent 2 links, 3 KiB to x\nDone.":            "Sent 2 files, 3 KiB to ",
		"Done.\nSent 2 files, 3 KiB to x":            "Done.",
	} {
		if got := runs[0].Missing(printed); got != want {
			t.Errorf("%q lacks %q, want %q", printed, got, want)
		}
	}
}
