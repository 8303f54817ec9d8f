record 3 PartitionRecord 0-2 flexible 0+
  PartitionId int32 0+ = -1                                   # the partition, from 0
  TopicId uuid 0+                                             # the topic's id
  Replicas []int32 0+                                         # the brokers that hold the partition, the preferred leader first
  Isr []int32 0+                                              # those of them that are in sync
  RemovingReplicas []int32 0+                                 # the replicas that a reassignment removes
  AddingReplicas []int32 0+                                   # the replicas that a reassignment adds
  Leader int32 0+ = -1                                        # the broker that leads, -1 for none
  LeaderRecoveryState int8 0+ tag 0 0+ = 0                    # 0 recovered, 1 recovering after an unclean election
  LeaderEpoch int32 0+ = -1                                   # the leader epoch, -1 where unknown
  PartitionEpoch int32 0+ = -1                                # how often the partition has changed; who knows an older count is refused
  Directories []uuid 1+                                       # the log directory of each replica, in their order
  EligibleLeaderReplicas []int32 2+ null 2+ tag 1 2+ = null   # replicas out of sync that lack nothing committed, null for none (KIP-966)
  LastKnownElr []int32 2+ null 2+ tag 2 2+ = null             # the last replicas that might have led, null for none (KIP-966)
