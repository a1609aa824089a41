package access

import (
	"strings"
	"testing"
)

func TestHashesAreToldFromWords(t *testing.T) {
	for want, names := range map[bool]string{
		true: `assets/index-B3xk91Qa.js a/cart-D_x-kQab.js chunks/BxkQaPdf.js index-Cabcdefg.css main.3f2a9b1c.chunk.js
			app-0123456789abcdef0123.js 48210937.css font.a1b2c3d4.woff2 chunk-5JQ2XKAB.js logo-DiwrgTda.svg`,
		false: `app.js Calendar.js myScript.js tracking.js jquery-3.7.1.min.js bootstrap5.css tracker-20240101.js admin-settings.js
			index-B3xk91Qa.js.map page-B3xk91Qa.html report-3f2a9b1c.pdf keys-3f2a9b1c.json 3f2a9b1c/app.js`,
	} {
		for name := range strings.FieldsSeq(names) {
			if IsHashedAsset(name) != want {
				t.Errorf("%s: want %v", name, want)
			}
		}
	}
}
