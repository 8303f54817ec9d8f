api 21 DeleteRecords 0-2 flexible 2+

request
  Topics []DeleteRecordsTopic 0+                              # one entry a topic
    Name string 0+                                            # the topic
    Partitions []DeleteRecordsPartition 0+                    # one entry a partition
      PartitionIndex int32 0+                                 # the partition, from 0
      Offset int64 0+                                         # the first offset to keep, -1 for the high watermark
  TimeoutMs int32 0+                                          # how long the broker may take, in ms

response
  ThrottleTimeMs int32 0+                                     # how long the client is to wait before its next request, in ms, because of a quota
  Topics []DeleteRecordsTopicResult 0+                        # one entry a topic
    Name string 0+                                            # the topic
    Partitions []DeleteRecordsPartitionResult 0+              # one entry a partition
      PartitionIndex int32 0+                                 # the partition, from 0
      LowWatermark int64 0+                                   # the first offset that is left, -1 on an error
      ErrorCode error 0+                                      # what went wrong, 0 for nothing
