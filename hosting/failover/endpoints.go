// This file declares the daemon's methods that take or return this package's types.

package failover

import (
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/internal/endpoint"
)

// Other releases call the methods by these names, so they never change.
const (
	ServiceActivityMethod endpoint.Method[endpoint.None, Activity] = "service.activity"
	ServiceAttendMethod   endpoint.Method[Report, Order]           = "service.attend"
	ServiceEndedMethod    endpoint.Method[End, int]                = "service.ended"
	ServiceFindMethod     endpoint.Method[api.OwnerRequest, Place] = "service.find"
	ServiceNoteMethod     endpoint.Method[End, int]                = "service.note"
	ServiceReportMethod   endpoint.Method[Report, Order]           = "service.report"
	ServiceStayMethod     endpoint.Method[Stay, endpoint.None]     = "service.stay"
)
