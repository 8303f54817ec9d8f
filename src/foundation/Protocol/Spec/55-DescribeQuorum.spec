api 55 DescribeQuorum 0-2 flexible 0+

request
  Topics []TopicData 0+                                       # one entry a topic: only the metadata topic is asked for
    TopicName string 0+                                       # the topic
    Partitions []PartitionData 0+                             # one entry a partition
      PartitionIndex int32 0+                                 # the partition, from 0

response
  struct ReplicaState 0+                                      # how far one node has come
    ReplicaId int32 0+                                        # the node
    ReplicaDirectoryId uuid 2+                                # the log directory of the replica, all zero where unknown
    LogEndOffset int64 0+                                     # the end of the node's log, exclusive; -1 where unknown
    LastFetchTimestamp int64 1+ = -1 ignorable                # when the node last fetched, UTC ms since 1970; -1 where unknown
    LastCaughtUpTimestamp int64 1+ = -1 ignorable             # when the node last had all the leader had, UTC ms since 1970; -1 where unknown
  ErrorCode error 0+                                          # what went wrong, 0 for nothing
  ErrorMessage string 2+ null 2+ ignorable                    # the same in words, null where the code says it all
  Topics []TopicData 0+                                       # one entry a topic: only the metadata topic is asked for
    TopicName string 0+                                       # the topic
    Partitions []PartitionData 0+                             # one entry a partition
      PartitionIndex int32 0+                                 # the partition, from 0
      ErrorCode error 0+                                      # what went wrong, 0 for nothing
      ErrorMessage string 2+ null 2+ ignorable                # the same in words, null where the code says it all
      LeaderId int32 0+                                       # the broker that leads
      LeaderEpoch int32 0+                                    # the leader epoch
      HighWatermark int64 0+                                  # the end of what all in-sync replicas hold, exclusive
      CurrentVoters []ReplicaState 0+                         # the nodes that vote
      Observers []ReplicaState 0+                             # the nodes that only follow
  Nodes []Node 2+                                             # where to reach the nodes named above
    NodeId int32 2+                                           # the broker
    Listeners []Listener 2+                                   # one entry a listener
      Name string 2+                                          # the listener
      Host string 2+                                          # the host name or address
      Port uint16 2+                                          # the port
