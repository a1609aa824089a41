package spec

import "cmp"

// Label returns the machine's name, or its ID if it has none.
func (m Machine) Label() string { return cmp.Or(m.Name, m.ID) }

// SiteReport returns what the machine says of one of the colony's sites, or nil.
func (m Machine) SiteReport(key string) *SiteReport {
	if g := m.Report.Gateway; g != nil {
		for i, r := range g.Sites {
			if !r.Local && SiteKey(r.Name) == key {
				return &g.Sites[i]
			}
		}
	}
	return nil
}
