record 1006 MirrorTopicProgress 0 flexible 0+
  SourceLeaderEpoch int32 0+ = -1                             # the topic's highest leader epoch at the source, -1 if unknown
  FirstPartitionCount int32 0+ = -1                           # its partitions before the source added some, -1 if it has not
  RewindPoint GroupPosition 0+ null 0+ = null                 # for a repartition topic: a safe position of its application; null if none is saved
    SwitchedAtMs int64 0+ = -1                                # the topic's SwitchedAtMs when the position was saved
    Inputs []InputOffset 0+                                   # one entry a partition that the application reads
      Topic string 0+                                         # the topic
      Partition int32 0+                                      # the partition, from 0
      Offset int64 0+                                         # the next offset to read
  SkippingGroup string 0+ null 0+ = null                      # for a repartition topic: the group that lacks results of purged records; null for none
  PausedQueries []string 0+                                   # the queries that write the topic, and are paused at the source
  CutoverId uuid 0+                                           # the last cutover, shared by the topics that are cut over together
  CutoverTimeoutMs int32 0+                                   # how long that cutover waits for the last records
  SwitchedAtMs int64 0+ = -1                                  # when the topic last began to take writes, in ms since 1970; -1 for never
  ForcedCutoverId uuid 0+                                     # the cutover that ForcedEnds belong to
  ForcedEnds []PartitionEnd 0+                                # the ends before it aborted the open transactions, by partition
    EndOffset int64 0+                                        # the log end offset
    StableOffset int64 0+                                     # the last stable offset
  DeliveryChecks []DeliveryCheck 0+                           # one entry a schedule topic whose deliveries a forced cutover may have cut
    ScheduleTopicId uuid 0+                                   # the schedule topic
    SinceMs int64 0+ = -1                                     # from when deliveries are to be checked, in ms since 1970; -1 once they are
    UncheckedCount int32 0+                                   # how many deliveries could not be checked
  FailoverId uuid 0+                                          # the newest failover, zero once the topic follows again
  CompletedFailoverId uuid 0+                                 # the newest failover for which connectors and queries were started
  FailoverReport []Remark 0+ null 0+ = null                   # on one of the topics: what that failover has started, and what not; null on the others
    Subject string 0+                                         # the connector or query
    Text string 0+                                            # what became of it
    IsWarning bool 0+                                         # whether an operator must act
  Supersession int8 0+                                        # a Supersession
  FailbackSwitchedAtMs int64 0+ = -1                          # the SwitchedAtMs of the last cutover whose failback has passed its checks
  FailbackCheckpoints []int64 0+                              # up to where both logs match, by partition
  SetAsideEpoch int32 0+ = -1                                 # the topic's epoch in which the source's records may be set aside, -1 for none
  PendingForks []Fork 0+                                      # the forks that the source gets once it is truncated
    Id int64 0+                                               # when it was made, in seconds since 1970
    StartOffsets []int64 0+                                   # the first offset that may differ, by partition
