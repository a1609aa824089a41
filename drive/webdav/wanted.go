package webdav

import (
	"encoding/xml"
	"strings"
)

// wanted looks into a PROPFIND for what it asks for: what clients have set lies in an attribute of
// each file, and a colony takes its time to read a hundred thousand of them.
func (t *tree) wanted(text []byte) {
	var asks struct {
		Prop struct {
			Names []struct{ XMLName xml.Name } `xml:",any"`
		} `xml:"DAV: prop"`
	}
	if len(text) > 0 && xml.Unmarshal(text, &asks) != nil {
		return // package webdav says so
	}
	t.everything = len(asks.Prop.Names) == 0
	t.liveOnly = !t.everything
	for _, one := range asks.Prop.Names {
		t.liveOnly = t.liveOnly && live(one.XMLName)
	}
}

// live reports whether a property is the server's, so that no client can have set it.
func live(name xml.Name) bool {
	switch name.Space {
	case davSpace:
		switch name.Local {
		case "creationdate", "displayname", "getcontentlanguage", "getcontentlength", "getcontenttype", "getetag", "getlastmodified", "lockdiscovery", "resourcetype", "supportedlock",
			spaceFree, spaceUsed:
			return true
		}
	case windowsSpace:
		return strings.HasPrefix(name.Local, "Win32")
	case "http://owncloud.org/ns": // rclone asks for these of everybody
		return name.Local == "checksums" || name.Local == "permissions"
	}
	return false
}
