api 61 DescribeProducers 0-0 flexible 0+

request
  Topics []TopicRequest 0+                                    # one entry a topic
    Name string 0+                                            # the topic
    PartitionIndexes []int32 0+                               # the partitions, from 0

response
  ThrottleTimeMs int32 0+                                     # how long the client is to wait before its next request, in ms, because of a quota
  Topics []TopicResponse 0+                                   # one entry a topic
    Name string 0+                                            # the topic
    Partitions []PartitionResponse 0+                         # one entry a partition
      PartitionIndex int32 0+                                 # the partition, from 0
      ErrorCode error 0+                                      # what went wrong, 0 for nothing
      ErrorMessage string 0+ null 0+ = null                   # the same in words, null where the code says it all
      ActiveProducers []ProducerState 0+                      # the producers that the partition remembers
        ProducerId int64 0+                                   # the idempotent producer
        ProducerEpoch int32 0+                                # its epoch; a higher one fences lower ones
        LastSequence int32 0+ = -1                            # the sequence of its last record, -1 for none
        LastTimestamp int64 0+ = -1                           # the largest timestamp of its last batch, UTC ms since 1970; -1 for none
        CoordinatorEpoch int32 0+                             # the epoch of the coordinator that wrote the producer's last marker, -1 for none
        CurrentTxnStartOffset int64 0+ = -1                   # the first offset of its open transaction, -1 for none
