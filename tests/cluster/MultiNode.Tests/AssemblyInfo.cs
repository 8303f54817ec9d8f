// Clusters mostly wait for elections, gossip and failure detectors, so more tests run at once than a small machine has
// cores.
[assembly: CollectionBehavior(MaxParallelThreads = 4)]
