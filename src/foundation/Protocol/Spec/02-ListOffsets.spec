api 2 ListOffsets 1-11 flexible 6+

request
  ReplicaId int32 0+                                          # the follower that asks, -1 for a client
  IsolationLevel int8 2+                                      # 0 reads what is committed to the log, 1 what is committed by transactions
  Topics []ListOffsetsTopic 0+                                # one entry a topic
    Name string 0+                                            # the topic
    Partitions []ListOffsetsPartition 0+                      # one entry a partition
      PartitionIndex int32 0+                                 # the partition, from 0
      CurrentLeaderEpoch int32 4+ = -1 ignorable  # the leader epoch that the client knows, -1 where it does not; an older or newer one is refused (KIP-320)
      Timestamp int64 0+  # UTC ms since 1970; -1 the end, -2 the start, -3 the record with the largest timestamp, -4 the local start, -5 the end of the remote log
  TimeoutMs int32 10+ ignorable                               # how long the broker may take, in ms

response
  ThrottleTimeMs int32 2+ ignorable                           # how long the client is to wait before its next request, in ms, because of a quota
  Topics []ListOffsetsTopicResponse 0+                        # one entry a topic
    Name string 0+                                            # the topic
    Partitions []ListOffsetsPartitionResponse 0+              # one entry a partition
      PartitionIndex int32 0+                                 # the partition, from 0
      ErrorCode error 0+                                      # what went wrong, 0 for nothing
      Timestamp int64 1+ = -1                                 # the timestamp of the record found, UTC ms since 1970; -1 for none
      Offset int64 1+ = -1                                    # the offset found, -1 for none
      LeaderEpoch int32 4+ = -1                               # the leader epoch of the record found, -1 where unknown
