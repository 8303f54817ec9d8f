api 43 ElectLeaders 0-2 flexible 2+

request
  ElectionType int8 1+  # 0 gives the preferred replica the lead, 1 any replica that is alive, even one out of sync
  TopicPartitions []TopicPartitions 0+ null 0+                # the partitions to elect leaders for, null for all
    Topic string 0+                                           # the topic
    Partitions []int32 0+                                     # the partitions, from 0
  TimeoutMs int32 0+ = 60000                                  # how long the broker may take, in ms

response
  ThrottleTimeMs int32 0+                                     # how long the client is to wait before its next request, in ms, because of a quota
  ErrorCode error 1+                                          # what went wrong, 0 for nothing
  ReplicaElectionResults []ReplicaElectionResult 0+           # one entry a topic; empty where nothing was to be done
    Topic string 0+                                           # the topic
    PartitionResult []PartitionResult 0+                      # one entry a partition
      PartitionId int32 0+                                    # the partition, from 0
      ErrorCode error 0+                                      # what went wrong, 0 for nothing
      ErrorMessage string 0+ null 0+                          # the same in words, null where the code says it all
