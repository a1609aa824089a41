package release

import (
	"maps"
	"testing"
)

func nextBuild(id string, more files) files {
	all := files{"web/.next/BUILD_ID": id, "web/.next/server/app/index.html": "page " + id}
	maps.Copy(all, more)
	return all
}

func TestRenderedPagesGoWithTheirBuild(t *testing.T) {
	r := newRig(t)
	r.Roles.Data = []string{"web/.next/server/kept"}
	r.deploy(nextBuild("1", nil))
	own := files{"web/.next/cache/image": "small", "web/server/upload": "photo", "web/.next/server/kept/a": "data"}
	r.write(own)
	r.write(files{
		"web/.next/server/app/index.html":       "page 1, rendered again",
		"web/.next/server/app/post.html":        "post 1",
		"web/.next/server/route-cache/a/b.html": "page 1",
		"web/.next/server/route-cache/empty":    "",
	})

	r.deploy(nextBuild("1", files{"readme": "the same build"}))
	if _, err := r.Dir.Stat("web/.next/server/app/post.html"); err != nil {
		t.Errorf("the same build has lost its page: %v", err)
	}

	r.deploy(nextBuild("2", nil))
	r.has(nextBuild("2", own))
}

func TestALinkInThePlaceOfRenderedPagesIsNotFollowed(t *testing.T) {
	r := newRig(t)
	r.deploy(files{".next/BUILD_ID": "1"})
	r.write(files{"uploads/a": "photo", ".next/server": "->../uploads"})
	r.deploy(files{".next/BUILD_ID": "2"})
	r.has(files{".next/BUILD_ID": "2", "uploads/a": "photo", ".next/server": "->../uploads"})
}

func TestALinkAboveRenderedPagesIsKept(t *testing.T) {
	r := newRig(t)
	r.write(files{".next": "->/var/elsewhere"})
	r.deploy(files{".next/BUILD_ID": "1"}, ".next")
	r.has(files{".next": "->/var/elsewhere"})
}

func TestTheApplicationsOwnBuildKeepsItsPages(t *testing.T) {
	r := newRig(t)
	r.deploy(files{".next/BUILD_ID": "1"})
	own := files{".next/BUILD_ID": "its own", ".next/server/page": "its own"}
	r.write(own)
	r.deploy(files{".next/BUILD_ID": "2"}, ".next/BUILD_ID")
	r.has(own)
	r.deploy(files{})
	r.has(own)
}
