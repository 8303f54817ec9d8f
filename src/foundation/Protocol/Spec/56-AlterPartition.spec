api 56 AlterPartition 2-3 flexible 0+

request
  BrokerId int32 0+                                           # the broker
  BrokerEpoch int64 0+ = -1                                   # the epoch of the broker's incarnation: the metadata offset of its registration
  Topics []TopicData 0+                                       # one entry a topic
    TopicId uuid 2+ ignorable                                 # the topic's id
    Partitions []PartitionData 0+                             # one entry a partition
      PartitionIndex int32 0+                                 # the partition, from 0
      LeaderEpoch int32 0+                                    # the leader epoch
      NewIsr []int32 0-2                                      # the replicas in sync from now on
      NewIsrWithEpochs []BrokerState 3+                       # the replicas in sync from now on, with their broker epochs
        BrokerId int32 3+                                     # the broker
        BrokerEpoch int64 3+ = -1                             # the epoch of the replica's incarnation, -1 where it is not checked
      LeaderRecoveryState int8 1+ = 0                         # 0 recovered, 1 recovering after an unclean election
      PartitionEpoch int32 0+                                 # how often the partition has changed; who knows an older count is refused

response
  ThrottleTimeMs int32 0+                                     # how long the client is to wait before its next request, in ms, because of a quota
  ErrorCode error 0+                                          # what went wrong, 0 for nothing
  Topics []TopicData 0+                                       # one entry a topic
    TopicId uuid 2+ ignorable                                 # the topic's id
    Partitions []PartitionData 0+                             # one entry a partition
      PartitionIndex int32 0+                                 # the partition, from 0
      ErrorCode error 0+                                      # what went wrong, 0 for nothing
      LeaderId int32 0+                                       # the broker that leads
      LeaderEpoch int32 0+                                    # the leader epoch
      Isr []int32 0+                                          # the replicas in sync
      LeaderRecoveryState int8 1+ = 0 ignorable               # 0 recovered, 1 recovering after an unclean election
      PartitionEpoch int32 0+                                 # how often the partition has changed; who knows an older count is refused
