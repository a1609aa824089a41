// This file declares the part of a daemon's method that prices need. Package alerts has all of it,
// but the program for a Mac cannot import that.

package costs

import "github.com/honeyant/honeyant/internal/endpoint"

const setPricesMethod endpoint.Method[endpoint.None, setPrices] = "alerts.ls"
