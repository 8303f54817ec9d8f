// The console's tests and the mirrors' tests each run one after another, and mostly wait. Two more threads serve all
// others meanwhile.
[assembly: CollectionBehavior(MaxParallelThreads = 4)]
