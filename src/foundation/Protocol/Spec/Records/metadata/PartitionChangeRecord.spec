record 5 PartitionChangeRecord 0-2 flexible 0+
  PartitionId int32 0+ = -1                                   # the partition, from 0
  TopicId uuid 0+                                             # the topic's id
  Isr []int32 0+ null 0+ tag 0 0+ = null                      # the replicas in sync, null for no change
  Leader int32 0+ tag 1 0+ = -2                               # the broker that leads, -1 for none, -2 for no change
  Replicas []int32 0+ null 0+ tag 2 0+ = null                 # all replicas, the preferred leader first; null for no change
  RemovingReplicas []int32 0+ null 0+ tag 3 0+ = null         # the replicas that a reassignment removes, null for no change
  AddingReplicas []int32 0+ null 0+ tag 4 0+ = null           # the replicas that a reassignment adds, null for no change
  LeaderRecoveryState int8 0+ tag 5 0+ = -1                   # 0 recovered, 1 recovering after an unclean election, -1 no change
  Directories []uuid 1+ null 1+ tag 8 1+ = null               # the log directory of each replica, in their order; null for no change
  EligibleLeaderReplicas []int32 2+ null 2+ tag 6 2+ = null   # replicas out of sync that lack nothing committed, null for no change (KIP-966)
  LastKnownElr []int32 2+ null 2+ tag 7 2+ = null             # the last replicas that might have led, null for no change (KIP-966)
