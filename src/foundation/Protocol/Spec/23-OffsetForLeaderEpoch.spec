api 23 OffsetForLeaderEpoch 2-4 flexible 4+

request
  ReplicaId int32 3+ = -2 ignorable                           # the follower that asks, -1 for a client, -2 for a client that only looks
  Topics []OffsetForLeaderTopic 0+                            # one entry a topic
    Topic string 0+                                           # the topic
    Partitions []OffsetForLeaderPartition 0+                  # one entry a partition
      Partition int32 0+                                      # the partition, from 0
      CurrentLeaderEpoch int32 2+ = -1 ignorable  # the leader epoch that the client knows, -1 where it does not; an older or newer one is refused (KIP-320)
      LeaderEpoch int32 0+                                    # the leader epoch whose end is wanted

response
  ThrottleTimeMs int32 2+ ignorable                           # how long the client is to wait before its next request, in ms, because of a quota
  Topics []OffsetForLeaderTopicResult 0+                      # one entry a topic
    Topic string 0+                                           # the topic
    Partitions []EpochEndOffset 0+                            # one entry a partition
      ErrorCode error 0+                                      # what went wrong, 0 for nothing
      Partition int32 0+                                      # the partition, from 0
      LeaderEpoch int32 1+ = -1 ignorable                     # the largest epoch held that is not above the one asked for, -1 for none
      EndOffset int64 0+ = -1                                 # where that epoch ends, exclusive; -1 where unknown
