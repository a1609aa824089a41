// This file lists the kinds of files that sites are made of. Any other kind is private.

package private

import (
	"io"
	"path"
	"slices"
	"strings"

	"github.com/honeyant/honeyant/internal/lazyregexp"
)

// settingsSize bounds the search for a password in a file of settings.
const settingsSize = 32 << 10

var (
	// assets are served by their name alone.
	assets = set(`.html .htm .xhtml .shtml .css .js .mjs .cjs .map .wasm .xsl .webmanifest .rss .atom .ics
		.png .apng .jpg .jpeg .jfif .gif .webp .avif .jxl .heic .bmp .tif .tiff .svg .svgz .ico .cur
		.woff .woff2 .ttf .ttc .otf .eot
		.mp3 .m4a .aac .ogg .oga .opus .flac .wav .mid .mp4 .m4v .m4s .mov .webm .ogv .mkv .avi .mpg .mpeg
		.m3u8 .mpd .vtt .srt .glb .gltf .usdz .ktx2 .hdr .lottie .riv .geojson .topojson .pmtiles .pdf .epub
		.rsc .unityweb .bcmap .pagefind .pf_meta .pf_index .pf_fragment .pf_filter
		.pfb .xslt .weba .ttml .obj .mtl .stl .fbx .ply .drc .splat .basis .ktx .dds .exr .glsl .frag .vert .wgsl .mvt`)
	documents = set(".txt .doc .docx .odt .rtf .ppt .pptx .odp")
	// fetched are loaded by scripts in the browser, but PHP keeps its own data in them.
	fetched = set(".json .md")
	// translations are those of PDF.js, which Nextcloud and many plugins have.
	translations = set(".ftl .properties")
	// encodings are the endings of precompressed copies.
	encodings = set(".gz .br .zst")

	// knownNames are asked for by browsers, crawlers and front ends.
	knownNames = lazyregexp.New(`^(((.*[-_.])?sitemap.*|feed|rss|atom|browserconfig|opensearch|bingsiteauth)\.xml|` +
		`(manifest|feed|page-data|_payload|__data)\.json|apple-app-site-association|assetmanifest\.bin|objects\.inv)$`)
	// builtData is what the programs of a static site load. These extensions also stand for
	// firmware, databases and git's bundles, so each counts only where its tools put it.
	builtData = lazyregexp.New(`(^|/)(` +
		`(assets|static|build|models?|scenes?|gltf)/(.*/)?[^/]+\.(bin|data|mem|pck|pbf)|` + // glTF, Unity, maps
		`(scene|group\d+-shard\d+of\d+)\.bin|index\.(pck|data)|` + // glTF, TensorFlow.js, Godot, Emscripten
		`streamingassets/.+\.(bundle|hash|bank)|_framework/.+\.(dll|dat|blat|webcil)|assets/notices)$`) // Unity, Blazor, Flutter
	// toolNames are read by package managers, compilers and hosts.
	toolNames = lazyregexp.New(`^((package|package-lock|npm-shrinkwrap|composer|bower|deno|[jt]sconfig|angular|nx|turbo|lerna|` +
		`firebase|vercel|wrangler|appsettings|local\.settings|sftp|sftp-config|cypress|renovate|terraform)(\..*)?\.json|` +
		`requirements.*\.txt|cmakelists\.txt)$`)
	secretNames = lazyregexp.New(`(^|[-_./])(credentials?|secrets?|passwords|passwd|service[-_]?account(key)?|api[-_]?keys?|adminsdk)([-_./]|$)|` +
		`(^|/)(password|token|keys?)\.[a-z]+$`)
	settingsNames = lazyregexp.New(`(^|[-_./])(config|conf|configuration|settings|env|environment|database|db|parameters|production|local)([-_./]|$)`)
	password      = lazyregexp.New(`(?i)(pass|password|passwd|pwd|secret|token|(private|secret|access)_?key)"?\s*[:=]\s*"?[^"\s,{}\[]|://[^/\s:"]+:[^/\s@"]+@`)

	assetFolders       = set("assets static build dist js scripts css fonts media themes wp-content wp-includes _next _nuxt")
	translationFolders = set("locales locale i18n l10n lang langs languages translations")

	// pageStart matches a page, a feed or a sitemap, after any declarations and comments.
	pageStart = lazyregexp.New(`(?is)^(\x{FEFF}|\s|<\?xml.*?\?>|<!--.*?-->)*<(!doctype html|html|rss|feed|rdf:rdf|urlset|sitemapindex|opensearchdescription)[\s>]`)
)

func hasFolder(p string, folders map[string]bool) bool {
	return slices.ContainsFunc(strings.Split(path.Dir(p), "/"), func(name string) bool { return folders[name] })
}

// decoded returns a path in lower case, and without the ending of a precompressed copy.
func decoded(p string) (plain string, wasEncoded bool) {
	p = strings.ToLower(p)
	if ext := path.Ext(p); encodings[ext] {
		return strings.TrimSuffix(p, ext), true
	}
	return p, false
}

// isAsset needs no look at the file. Translations have names such as auth.json.
func isAsset(p string) bool {
	p, _ = decoded(p)
	ext := path.Ext(p)
	return assets[ext] || ext == ".json" && hasFolder(p, translationFolders)
}

// isContent judges a file that is no asset. Without f, it is false wherever the bytes would decide.
func isContent(p string, f io.ReaderAt, runsPHP bool) (bool, error) {
	p, wasEncoded := decoded(p)
	if wasEncoded {
		f = nil
	}
	name, ext := path.Base(p), path.Ext(p)
	switch {
	case knownNames.MatchString(name), strings.Contains("/"+p, "/.well-known/"):
		return true, nil
	case toolNames.MatchString(name), secretNames.MatchString(p) && ext != ".md" && ext != ".xml" && ext != "":
		return false, nil
	case !runsPHP && builtData.MatchString(p), translations[ext] && hasFolder(p, translationFolders):
		return true, nil
	case fetched[ext] && runsPHP && !hasFolder(p, assetFolders):
		return false, nil
	case (ext == ".json" || ext == ".txt") && settingsNames.MatchString(p):
		return headIs(f, settingsSize, func(head []byte) bool { return !password.Match(head) })
	case fetched[ext], documents[ext]:
		return true, nil
	case ext == ".xml":
		return headIs(f, headSize, pageStart.Match)
	case ext == "":
		return headIs(f, headSize, isPageOrPicture)
	case ext == ".env":
		return headIs(f, headSize, func(head []byte) bool { return hasPrefix(head, babylonTexture) })
	case ext == ".ts":
		return headIs(f, headSize, isTransportStream)
	}
	return false, nil
}

func headIs(f io.ReaderAt, size int, fits func(head []byte) bool) (bool, error) {
	if f == nil {
		return false, nil
	}
	head, err := readHead(f, size)
	return err == nil && fits(head), err
}

// isPageOrPicture judges a file without an extension. Next.js exports icons and previews so.
func isPageOrPicture(head []byte) bool {
	return pageStart.Match(head) || hasPrefix(head, "\x89PNG\r\n", "\xff\xd8\xff")
}

// isTransportStream tells a segment of a video from TypeScript.
func isTransportStream(head []byte) bool {
	const packet, sync = 188, 0x47
	return len(head) > 2*packet && head[0] == sync && head[packet] == sync && head[2*packet] == sync
}
