package feature

// LazyNames is the level of the policy names=lazy.
const LazyNames = 6
