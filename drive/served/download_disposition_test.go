package served

import (
	"mime"
	"testing"
)

func TestAStrictParserReadsTheExactName(t *testing.T) {
	for _, name := range []string{"plain", "Café", "蜜 蟻", `say "hi"`, `"Best" of`, "100%41", `a"; b=c`, "a\r\nX: b\\c", "a+b~c"} {
		header := Disposition("attachment", name)
		_, parameters, err := mime.ParseMediaType(header)
		if err != nil || len(parameters) != 1 || parameters["filename"] != name {
			t.Errorf("%s: %q, %v", header, parameters, err)
		}
	}
}
